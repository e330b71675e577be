/** A consumer goes on while a returned delivery is under way, and loses neither a message nor its order. */
const assert = require("node:assert/strict");
const { test } = require("node:test");
const { setImmediate: nextTurn } = require("node:timers/promises");

const { Consumer, InvalidMessage, Producer, Unavailable } = require("../dist");
const { Breaker } = require("../dist/consuming/breaker");
const { Partition } = require("../dist/consuming/partition");
const { Processor } = require("../dist/consuming/processor");
const { noteDelivery } = require("../dist/deliveries");
const { Pending } = require("../dist/sending/pending");
const { cluster, records } = require("./cluster");
const { until } = require("./until");

const record = (offset) => ({ topic: "t", partition: 0, offset, timestamp: 0, key: null, value: Buffer.from("x"), headers: [] });
const PRODUCER = () => undefined;

/** A partition with so many records, whose handler returns deliveries that the test completes. The first is acknowledged. */
async function forwarder(t, count, result = (send) => send(), options = {}) {
  t.mock.method(performance, "now", () => 1);
  const sent = [];
  const dead = [];
  const handle = ({ offset }) =>
    result((producer = PRODUCER) => {
      const answer = Promise.withResolvers();
      const message = new Pending({ topic: "out", key: null, value: null, headers: [] }, 0, answer, producer);
      noteDelivery(answer.promise, message);
      sent.push({ offset: Number(offset), message });
      return answer.promise;
    });
  const processor = new Processor({
    handle,
    codec: { fetch: () => undefined, value: (_, value) => value },
    breaker: new Breaker(1000),
    letters: { send: async ({ headers }) => dead.push(Number(new Map(headers).get("dlq.source.offset"))) },
    absent: new Set(),
    group: "g",
    attempts: 5,
    delays: [0],
    watch: () => undefined,
    ...options,
  });
  const partition = new Partition({ topic: "t", partition: 0 }, processor.take.bind(processor), () => undefined, { size: 1 });
  const take = async (...offsets) => {
    while (sent.length < offsets.length) await nextTurn();
    await nextTurn();
    const calls = sent.splice(0);
    assert.deepEqual(calls.map(({ offset }) => offset), offsets);
    return calls.map(({ message }) => message);
  };
  const reaches = async (offset) => {
    await nextTurn();
    assert.equal(partition.next, offset);
  };
  partition.add(Array.from({ length: count }, (_, offset) => record(offset)));
  (await take(0))[0].resolve("0");
  return { partition, dead, take, reaches };
}

for (const [name, result] of Object.entries({ alone: undefined, "in an array": (send) => [null, send()] })) {
  test(`the offset stays at the first delivery without an acknowledgement, ${name}`, async (t) => {
    const { take, reaches } = await forwarder(t, 4, result);
    const [first, second, third] = await take(1, 2, 3);

    third.resolve("3");
    first.resolve("1");
    await reaches(2);
    second.resolve("2");

    await reaches(4);
  });
}

test("a failed delivery is repeated alone, and then all that ran ahead", async (t) => {
  const { take, reaches } = await forwarder(t, 4);
  const [first, second, third] = await take(1, 2, 3);

  second.reject(new Unavailable("no answer"));
  assert.deepEqual([first.isBehindGap, second.isBehindGap, third.isBehindGap], [false, false, true]);
  first.resolve("1");
  third.resolve("3");
  const [again] = await take(2);

  await reaches(2);
  again.resolve("4");
  (await take(3))[0].resolve("5");
  await reaches(4);
});

test("a message that is refused for its content becomes a dead letter, and repeats no other", async (t) => {
  const { take, reaches, dead } = await forwarder(t, 3);
  const [first, second] = await take(1, 2);

  first.reject(new InvalidMessage("too large"));
  assert.equal(second.isBehindGap, false);
  second.resolve("1");

  await reaches(3);
  await take();
  assert.deepEqual(dead, [1]);
});

test("without dead letters, such a message holds back the later ones", async (t) => {
  const { partition, take, reaches } = await forwarder(t, 3, undefined, { letters: undefined });
  const [first, second] = await take(1, 2);

  first.reject(new InvalidMessage("too large"));
  assert.equal(second.isBehindGap, true);
  second.reject(new Unavailable("held back"));

  await reaches(1);
  assert.ok(partition.error instanceof InvalidMessage);
});

for (const fails of [false, true]) {
  test(`a partition is given up only after all of its deliveries${fails ? ", also if one fails" : ""}`, async (t) => {
    const { partition, take, reaches } = await forwarder(t, 3);
    const [first, second] = await take(1, 2);

    const left = partition.leave();
    if (fails) first.reject(new Unavailable("no answer"));
    else first.resolve("1");
    assert.equal(await Promise.race([left, nextTurn("waits")]), "waits");
    second.resolve("2");

    await left;
    await reaches(fails ? 1 : 3);
  });
}

const WAITED_FOR = {
  "another promise": (send) => [send(), Promise.resolve()],
  "an async handler": async (send) => send(),
  "another producer": (send) => send(() => undefined),
};
for (const [name, result] of Object.entries(WAITED_FOR)) {
  test(`the next call waits for ${name}`, async (t) => {
    const { take, reaches } = await forwarder(t, 3, result);

    (await take(1))[0].resolve("1");
    (await take(2))[0].resolve("2");

    await reaches(3);
  });
}

for (const tracing of [false, true]) {
  test(`one key is forwarded in order, with many messages under way${tracing ? ", with tracing" : ""}`, async (t) => {
    const count = 3000;
    const kafka = await cluster("in", "out");
    const settings = { "bootstrap.servers": kafka.brokers, log_level: 0 };
    const producer = new Producer(settings, { tracing });
    t.after(() => producer.close().then(kafka.end));
    const numbers = Array.from({ length: count }, (_, number) => String(number));
    await Promise.all(numbers.map((number) => producer.sendBytes("in", number, "one")));
    let [sent, answered, mostUnderWay] = [0, 0, 0];
    const forward = ({ value }) => {
      const delivery = producer.sendBytes("out", value, "one");
      mostUnderWay = Math.max(mostUnderWay, ++sent - answered);
      delivery.then(() => answered++);
      return delivery;
    };

    const consumer = new Consumer("in", "g", forward, { kafka: { ...settings, "group.protocol": "consumer" }, plain: true, enableDLQ: false, tracing });
    const running = consumer.run();
    await until("the last message", () => answered === count);
    await consumer.stop();
    await running;

    assert.deepEqual((await records(kafka.brokers, "out")).map(({ value }) => String(value)), numbers);
    assert.ok(mostUnderWay > 10);
  });
}
