/** Each message is processed, in order within its partition, whoever joins, ends or is away. */
const assert = require("node:assert/strict");
const { spawn } = require("node:child_process");
const { once } = require("node:events");
const { after, before, describe, test } = require("node:test");
const { setImmediate: nextTurn } = require("node:timers/promises");

const { ErrorHandlingService, InvalidMessage, Producer, SettingsError, Unavailable } = require("../dist");
const { queuesOf } = require("../dist/letters");
const { LibrdkafkaReader } = require("../dist/consuming/reader");
const { ofConsumer } = require("../dist/settings");
const { cluster, records } = require("./cluster");
const { registry } = require("./registry");
const { until } = require("./until");

const STREAMS = ["twice", "letters", "slow", "breaker", "packed", "signal", "away", "thrown", "order", "stopped", "stopped-batches", "later", "mutual"];
const READING = { sensor_id: "s", timestamp: 1, value: 2, unit: "celsius", location: null, metadata: null };
/** Keys of four partitions. */
const KEYS = ["a", "d", "c", "f"];

let kafka, schemas, producer;

before(async () => {
  const topics = STREAMS.flatMap((name) => [name, ...queuesOf(name)]);
  [kafka, schemas] = await Promise.all([cluster(...topics, "general", "general.dlq", "queueless"), registry()]);
  for (const name of [...STREAMS, "general", "queueless"]) schemas.subjects[`${name}-value`] = 7;
  producer = new Producer(...where());
});
after(async () => {
  await producer.close();
  await Promise.all([kafka.end(), schemas.close()]);
});

/** The newer protocol of groups, in which nobody waits for others to join. */
const GROUP = { "group.protocol": "consumer" };
const where = (settings = {}) => [
  { "bootstrap.servers": kafka.brokers, log_level: 0, ...GROUP, ...settings },
  { schemaRegistry: { host: schemas.host } },
];
const send = (topic, numbers, settings) =>
  Promise.all(numbers.map((value) => producer.send(topic, { ...READING, value }, { key: KEYS[value % 4], ...settings })));

/** A consumer that notes what it has done. */
function consumer(topic, handle = () => undefined, options = {}) {
  const [settings, registries] = where(options.settings);
  const { settings: _, ...own } = options;
  const service = new ErrorHandlingService(settings, { watch: () => undefined, ...registries, ...own });
  const done = [];
  const ended = service.consume(topic, [topic].flat()[0], async (message) => {
    await handle(message);
    done.push(message.value.value);
  });
  return { done, ended, stop: () => service.stop().then(() => ended) };
}

describe("a consumer", { concurrency: true }, () => {
  for (const topic of ["stopped", "stopped-batches"]) {
    test(`no message is handled or committed after a handler awaits stop: ${topic}`, { timeout: 30_000 }, async () => {
      const numbers = Array.from({ length: 200 }, (_, number) => number);
      await send(topic, numbers, { key: "é" });
      const service = new ErrorHandlingService(...where());
      const handled = [];
      const handle = (given) => {
        handled.push(...[given].flat());
        return handled.length === 10 && nextTurn().then(() => service.stop());
      };

      if (topic === "stopped") await service.consume(topic, topic, handle);
      else await service.consumeBatches(topic, topic, handle, { size: 5, waitMs: 60_000 });
      const next = consumer(topic);
      await until("the rest is done", () => next.done.includes(199));
      await next.stop();

      assert.equal(handled.length, 10);
      assert.deepEqual(handled[0].rawKey, Buffer.from("é"));
      assert.deepEqual(next.done, numbers.slice(10));
    });
  }

  test("the next consumer goes on where the last one ended", async () => {
    await send("twice", [0, 1, 2, 3]);
    const first = consumer("twice");
    await until("all done", () => first.done.length === 4);
    await first.stop();
    await send("twice", [4, 5]);

    const second = consumer("twice");
    await until("the rest done", () => second.done.length === 2);
    await second.stop();

    assert.deepEqual(second.done.sort(), [4, 5]);
  });

  test("what is refused becomes a dead letter with the same bytes and headers", async () => {
    const headers = { b: "1", a: ["2", "3"] };
    await send("letters", [0, 1], { headers });
    const one = consumer("letters", ({ value }) => {
      if (value.value === 1) throw new InvalidMessage("no");
    });
    const queue = "letters.dlq.validation_error";

    const letter = await until("a dead letter", async () => (await records(kafka.brokers, queue))[0]);
    await until("the other message done", () => one.done.length === 1);
    await one.stop();

    const original = (await records(kafka.brokers, "letters")).find(({ key }) => String(key) === KEYS[1]);
    assert.deepEqual([letter.key, letter.value], [original.key, original.value]);
    assert.deepEqual(letter.headers.slice(0, 3), original.headers);
    assert.deepEqual(one.done, [0]);
  });

  test("a handler keeps its message when others join, and the message is done once", async () => {
    await send("slow", [0, 1, 2, 3]);
    const [settings] = where({ debug: "cgrp" });
    const lines = [];
    const done = [];
    const finish = [];
    const join = async (take) => {
      const reader = new LibrdkafkaReader(ofConsumer(settings, "slow"), (_, line) => lines.push(line));
      await reader.start();
      return [reader, reader.run(["slow"], take)];
    };

    const [first, firstEnded] = await join(async ({ partition }) => {
      await new Promise((resolve) => finish.push(resolve));
      done.push(`first ${partition}`);
      return true;
    });
    await until("a handler for each partition", () => finish.length === 4);
    const [second, secondEnded] = await join(async ({ partition }) => {
      done.push(`second ${partition}`);
      return true;
    });
    await until("a group that takes partitions away", () => lines.some((line) => line.includes("delegating incremental revoke")));
    finish.forEach((end) => end());
    await until("a second member with partitions", () => lines.filter((line) => line.includes("incremental assign called")).length > 1);
    await Promise.all([first.stop(), second.stop(), firstEnded, secondEnded]);

    assert.deepEqual(done.sort(), [0, 1, 2, 3].map((partition) => `first ${partition}`));
  });

  test("members join and leave while an outage holds up all messages", async () => {
    await send("breaker", [0, 1, 2, 3]);
    const events = [];
    const failing = () => {
      throw new Unavailable("the database is away");
    };
    const first = consumer("breaker", failing, { breaker: 1, watch: (event) => events.push(event) });
    await until("an outage", () => events.length > 0);

    const second = consumer("breaker");

    await until("some done by the second", () => second.done.length > 0);
    await Promise.all([first.stop(), second.stop()]);
  });

  test("all of Kafka's compressions are read", async () => {
    const codecs = ["gzip", "snappy", "lz4", "zstd"];
    for (const [number, codec] of codecs.entries()) {
      const [settings, options] = where({ "compression.codec": codec });
      const packing = new Producer(settings, options);
      const metadata = { text: "x".repeat(10_000) };
      await packing.send("packed", { ...READING, value: number, metadata }, { key: "k" });
      await packing.close();
    }
    const one = consumer("packed");

    await until("all read", () => one.done.length === codecs.length);
    await one.stop();
    assert.deepEqual(one.done, [0, 1, 2, 3]);
  });

  for (const signal of ["SIGTERM", "SIGINT"]) {
    test(`after ${signal} the message at hand is done, and the process ends by itself`, async () => {
      await send("signal", [0]);
      const program = `const { ErrorHandlingService } = require(${JSON.stringify(require.resolve("../dist"))});
        const [settings, options] = ${JSON.stringify(where())};
        new ErrorHandlingService(settings, options).consume("signal", "${signal}", async () => {
          console.log("begun");
          await new Promise((resolve) => process.once("${signal}", () => setTimeout(resolve, 200)));
          console.log("done");
        });`;
      const process = spawn("node", ["-e", program], { stdio: ["ignore", "pipe", "inherit"] });
      let said = "";
      process.stdout.on("data", (text) => (said += text));
      await until("a message at hand", () => said.includes("begun"));
      process.kill(signal);

      assert.deepEqual(await once(process, "close"), [0, null]);
      assert.match(said, /^begun\ndone\n$/);
    });
  }

  test("brokers that are away are waited for", async (context) => {
    const others = await cluster("away", ...queuesOf("away"));
    context.after(others.end);
    const settings = { "bootstrap.servers": others.brokers };
    const writer = new Producer(...where(settings));
    await writer.send("away", READING, { key: "a" });
    await writer.close();
    await others.halt();
    const one = consumer("away", undefined, { settings });
    const waiting = new Promise((resolve) => setTimeout(resolve, 500, "waits"));

    assert.equal(await Promise.race([one.ended.then(() => "ended"), waiting]), "waits");
    others.goOn();

    await until("done after all", () => one.done.length === 1);
    await one.stop();
  });

  test("without dead letters a consumer ends with the handler's error", async () => {
    await send("thrown", [0]);
    const failing = () => {
      throw new InvalidMessage("no");
    };

    await assert.rejects(consumer("thrown", failing, { enableDLQ: false }).ended, /no/);
  });

  test("letters go to the general queue where it is the only one", async () => {
    await send("general", [0]);
    const one = consumer("general", () => {
      throw new InvalidMessage("no");
    });

    const letter = await until("a dead letter", async () => (await records(kafka.brokers, "general.dlq"))[0]);
    await one.stop();

    const kind = letter.headers.find((header) => "dlq.error.class" in header);
    assert.equal(String(kind["dlq.error.class"]), "validation_error");
  });

  test("a stream without any queue is named with what to do", async () => {
    await assert.rejects(consumer("queueless").ended, /queueless\.dlq.*deadLetters\.queues.*enableDLQ/);
  });

  test("arguments that it does not understand are refused with the right call", async () => {
    const [settings, options] = where();
    const service = new ErrorHandlingService(settings, options);

    assert.throws(() => new ErrorHandlingService(settings, { enableDlq: false }), /no option enableDlq.*enableDLQ/);
    assert.throws(() => new ErrorHandlingService(settings, { enableDLQ: "false" }), /enableDLQ must be a boolean/);
    assert.throws(() => new ErrorHandlingService(settings, { consumer: { sesionTimeout: 1 } }), /no option sesionTimeout/);
    await assert.rejects(service.consume("order", "group", () => undefined, { fromBeginning: false }), /too many/);
    assert.throws(() => new Producer(settings, { host: schemas.host }), /no option host.*schemaRegistry/);
    for (const given of [["order", () => undefined], [{ topic: "order" }, "group", () => undefined], ["order", "group", {}]]) {
      await assert.rejects(service.consume(...given), { name: "TypeError", message: /Call consume\(topics, groupId, handle\)/ });
    }
  });

  test("a topic that is not there is named with what to do", async () => {
    const { ended } = consumer(["order", "odrer"]);

    await assert.rejects(ended, (error) => error instanceof SettingsError && /no topic odrer/.test(error.message));
  });
});

describe("stop", { concurrency: true }, () => {
  test("a stop that its handler does not await still waits for the other handlers", async () => {
    await send("later", [0, 1]);
    const service = new ErrorHandlingService(...where());
    const events = [];
    let stopped;

    await service.consume("later", "later", async () => {
      if (events.push("began") === 2) {
        stopped = service.stop().then(() => events.push("stopped"));
        await until("the other handler has ended", () => events.includes("handled"));
        return;
      }
      await until("the other handler has called stop", () => stopped !== undefined);
      await send("later", [2]);
      events.push("handled");
    });
    await stopped;

    assert.deepEqual(events, ["began", "began", "handled", "stopped"]);
  });

  test("handlers of two services can await each other's stop", { timeout: 30_000 }, async () => {
    await send("mutual", [0]);
    const services = [0, 1].map(() => new ErrorHandlingService(...where()));
    let running = 0;
    const stopOther = (index) => async () => {
      running++;
      await until("both handlers run", () => running === 2);
      await services[1 - index].stop();
    };

    await Promise.all(services.map((service, index) => service.consume("mutual", `mutual-${index}`, stopOther(index))));
  });
});
