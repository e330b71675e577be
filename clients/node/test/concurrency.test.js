/** With `concurrency`, a slow or failing message holds up only its own key. */
const assert = require("node:assert/strict");
const { after, before, describe, test } = require("node:test");
const { setTimeout: takeTime } = require("node:timers/promises");

const { ErrorHandlingService, Producer, SettingsError, Unavailable, Unprocessable } = require("../dist");
const { queuesOf } = require("../dist/letters");
const librdkafka = require("../dist/librdkafka");
const { readNote } = require("../dist/byKey/progressNote");
const { cluster, records } = require("./cluster");
const { until } = require("./until");

const TOPICS = ["limit", "stop", "note", "rebalance", "overload", "dead", "many", "busy", "letters", "crash", "unbroken", "full", "self"];
const range = (length) => Array.from({ length }, (_, number) => number);
const sorted = (numbers) => numbers.toSorted((left, right) => left - right);
const unavailable = () => Promise.reject(new Unavailable("the device is down"));

let kafka, producer;

const settings = () => ({ "bootstrap.servers": kafka.brokers, log_level: 0, "group.protocol": "consumer" });

before(async () => {
  kafka = await cluster(...TOPICS.flatMap((topic) => [topic, ...queuesOf(topic)]));
  producer = new Producer(settings());
});
after(async () => {
  await producer.close();
  await kafka.end();
});

/** Sends numbers, by default all to one partition. */
function send(topic, numbers, keyOf, partitionOf = () => 0) {
  const sendOne = (number) => producer.sendBytes(topic, String(number), String(keyOf(number)), {}, { partition: partitionOf(number) });
  return Promise.all(numbers.map(sendOne));
}

/** Starts a consumer of numbers, in the group that is named after its topic. */
function consume(t, topic, handle = () => undefined, options = {}) {
  const events = [];
  const done = [];
  const service = new ErrorHandlingService(settings(), { plain: true, concurrency: 64, watch: (event) => events.push(event), ...options });
  const ended = service.consume(topic, topic, (message) => {
    const number = Number(message.value);
    const work = handle(number, message);
    return work instanceof Promise ? work.then(() => void done.push(number)) : void done.push(number);
  });
  t.after(() => service.stop());
  return { done, events, ended, service, stop: () => service.stop().then(() => ended) };
}

/** Returns a function that reads the group's commit in partition 0. */
async function commitReader(t, topic) {
  const consumer = librdkafka.createClient("KafkaConsumer", { ...settings(), "group.id": topic });
  await librdkafka.start(consumer, {}, () => undefined, assert.fail);
  t.after(() => librdkafka.stop(consumer));
  return async () => (await librdkafka.commitsOf(consumer, [{ topic, partition: 0 }], 20_000))[0];
}

describe("a consumer with concurrency", { concurrency: 4 }, () => {
  test("limits the calls over all partitions, and keeps each key in order", async (t) => {
    await send("limit", range(400), (number) => number % 40, (number) => number % 4);
    const running = new Set();
    let most = 0;
    const handle = async (number) => {
      assert.ok(!running.has(number % 40));
      most = Math.max(most, running.add(number % 40).size);
      await takeTime(number % 7);
      running.delete(number % 40);
    };

    const { done, events } = consume(t, "limit", handle, { concurrency: 8 });
    await until("all are done", () => done.length === 400);

    assert.equal(most, 8);
    assert.deepEqual(events, []);
    for (const key of range(40)) assert.deepEqual(done.filter((number) => number % 40 === key), range(10).map((turn) => turn * 40 + key));
  });

  test("holds up only a waiting key, and repeats nothing after a clean stop", async (t) => {
    await send("stop", range(200), (number) => number % 10);
    const first = consume(t, "stop", (number) => number === 13 && unavailable(), { concurrency: 1 });
    await until("the other keys are done", () => first.done.length === 181);
    await first.stop();

    const second = consume(t, "stop");
    await until("the waiting key is done", () => second.done.includes(193));
    await second.stop();

    assert.deepEqual(second.done, range(19).map((turn) => 13 + turn * 10));
    assert.deepEqual(await (await commitReader(t, "stop"))().then(({ offset, metadata }) => [offset, metadata]), [200, undefined]);
  });

  test("commits new notes while its offset stands still, and the last one when it stops", async (t) => {
    const readCommit = await commitReader(t, "note");
    const isNoted = async (doneTo) => {
      const commit = await readCommit();
      return commit?.offset === 0 && readNote(0, commit.metadata).doneTo === doneTo;
    };
    await send("note", range(5), String);
    const { done, stop } = consume(t, "note", (number) => number === 0 && unavailable());
    await until("the first note is committed", () => isNoted(5));

    await send("note", [5, 6], String);
    await until("the next note is committed", () => isNoted(7));
    await send("note", [7], String);
    await until("the last message is done", () => done.includes(7));
    await stop();

    assert.ok(await isNoted(8));
  });

  test("repeats nothing when another member takes partitions over", async (t) => {
    await send("rebalance", range(400), (number) => number % 40, (number) => number % 4);
    const first = consume(t, "rebalance", (number) => number < 4 && unavailable());
    await until("the other keys are done", () => first.done.length === 360);

    const second = consume(t, "rebalance");
    await until("the new member has work", () => second.done.length);
    await first.stop();
    await until("the waiting keys are done", () => range(4).every((key) => second.done.includes(360 + key)));

    assert.deepEqual(sorted([...first.done, ...second.done]), range(400));
  });

  test("slows down for an overloaded service, and makes no dead letter", async (t) => {
    await send("overload", range(1000), String);
    let calls = 0;
    const handle = async () => {
      if (calls >= 8) throw Object.assign(new Error("Service Unavailable"), { response: { status: 503 } });
      calls++;
      await takeTime(10);
      calls--;
    };

    const { done, events } = consume(t, "overload", handle);
    await until("all are done", () => done.length === 1000);

    assert.deepEqual([...new Set(events.map(({ kind }) => kind))], ["waiting"]);
    assert.ok(events.length < 500, `${events.length} calls were refused`);
  });

  test("does not delay light traffic for a few dead devices", async (t) => {
    const { done, events, service } = consume(t, "dead", (number) => number < 4 && unavailable());
    await send("dead", range(4), String);

    await until("twice as many outages in a row as open a breaker", () => events.length >= 10);
    assert.equal(service.health({ stalledAfterMs: 500 }).reason, "");

    await send("dead", [4, 5, 6], String);
    await until("the good messages are done", () => done.length === 3);

    assert.ok(events.every(({ kind }) => kind === "waiting"));
  });

  test("opens at most 370 keys of a partition, without a warning about listeners", async (t) => {
    const warnings = [];
    const noteWarning = (warning) => warnings.push(warning.name);
    process.on("warning", noteWarning);
    t.after(() => process.off("warning", noteWarning));
    await send("many", range(500), String);
    const tried = new Set();
    const handle = (number) => Promise.reject(new Error(`failure ${tried.add(number).size}`));

    const { service, stop } = consume(t, "many", handle, { watch: () => new Promise(() => undefined) });
    await until("the note is full", () => tried.size >= 370);
    await until("the partition stands still", () => /many 0 has finished no/.test(service.health({ stalledAfterMs: 500 }).reason));
    await stop();

    assert.equal(tried.size, 370);
    assert.deepEqual(warnings, []);
  });

  test("writes a dead letter, and goes on with its key", async (t) => {
    await send("letters", range(6), (number) => number % 2);
    const handle = (number) => number < 2 && Promise.reject(number ? new Error("a bug") : new Unprocessable("no such device"));

    const { done } = consume(t, "letters", handle, { attempts: 3, retryDelayMs: 1 });
    await until("the others are done", () => done.length === 4);

    const letters = await records(kafka.brokers, "letters.dlq.processing_error");
    const attempts = letters.map(({ value, headers }) => `${value}: ${Object.assign({}, ...headers)["dlq.attempt"]}`);
    assert.deepEqual(attempts.sort(), ["0: 1", "1: 3"]);
  });

  test("ends with the handler's error if it has no dead letters, and leaves that key unfinished", async (t) => {
    t.mock.method(console, "error", () => undefined);
    await send("crash", range(20), (number) => number % 2);

    const first = consume(t, "crash", (number) => number === 4 && Promise.reject(new Unprocessable("no such device")), { enableDLQ: false });
    await assert.rejects(first.ended, Unprocessable);
    const second = consume(t, "crash");
    await until("the rest is done", () => first.done.length + second.done.length >= 20);

    assert.deepEqual(sorted([...first.done, ...second.done]), range(20));
  });

  test("tries every message during an outage if it has no circuit breaker", async (t) => {
    await send("unbroken", range(50), String);

    const { events } = consume(t, "unbroken", unavailable, { concurrency: 2, enableCircuitBreaker: false });

    await until("each was tried twice", () => range(50).every((offset) => events.filter((event) => event.offset === String(offset)).length > 1));
  });

  test("stops fetching for a busy key that waits, and goes on afterwards", async (t) => {
    await send("full", range(10_001), (number) => number === 10_000);
    let isDown = true;
    const { done, service } = consume(t, "full", (number) => isDown && number === 0 && unavailable());

    await until("the partition is paused", () => /full 0 has finished no/.test(service.health({ stalledAfterMs: 1000 }).reason));
    assert.deepEqual(done, []);
    isDown = false;

    await until("all are done", () => done.length === 10_001);
  });

  test("begins no call after a handler has called stop", async (t) => {
    await send("self", range(50), String);

    const { done, ended, service } = consume(t, "self", (number) => number === 9 && void service.stop(), { concurrency: 4 });
    await ended;

    assert.equal(done.at(-1), 9);
  });
});

test("handlers that never wait leave the event loop its turns", async (t) => {
  await send("busy", range(400), String);
  let inTurn = 0;
  let most = 0;
  const handle = (number) => {
    if (!inTurn++) setImmediate(() => (inTurn = 0));
    most = Math.max(most, inTurn);
    for (const end = performance.now() + 1; performance.now() < end; );
    return number < 200 ? undefined : Promise.resolve();
  };

  const { done } = consume(t, "busy", handle, { concurrency: 4 });
  await until("all are done", () => done.length === 400);

  assert.ok(most <= 25, `${most} calls of 1 ms in one turn`);
});

test("concurrency is refused if it is out of range, or with batches", async () => {
  for (const concurrency of [0, 1001, 1.5, NaN]) {
    assert.throws(() => new ErrorHandlingService(settings(), { concurrency }), { name: "SettingsError", message: /from 1 to 1000/ });
  }
  assert.throws(() => new ErrorHandlingService(settings(), { concurrency: "8" }), { name: "TypeError", message: /must be a number/ });
  await assert.rejects(new ErrorHandlingService(settings(), { concurrency: 8 }).consumeBatches("limit", "g", () => undefined), SettingsError);
});
