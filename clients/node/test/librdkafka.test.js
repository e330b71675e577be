/** Calls of the binding that run beside each other. */
const assert = require("node:assert/strict");
const { test } = require("node:test");

const librdkafka = require("../dist/librdkafka");

test("asking why topics are hidden ends, although the consumer is busy in another thread", { timeout: 10_000 }, async () => {
  const settings = { "group.id": "without-brokers" };
  const consumer = librdkafka.createClient("KafkaConsumer", settings);
  await librdkafka.start(consumer, settings, () => undefined, assert.ifError);
  let isBusy = true;
  librdkafka.topicsOf(consumer, 500).catch(() => (isBusy = false));

  while (isBusy) assert.deepEqual(await librdkafka.errorsOf(consumer, ["a"], 50), new Map([["a", undefined]]));

  await librdkafka.stop(consumer);
  assert.deepEqual(await librdkafka.errorsOf(consumer, ["a"], 50), new Map([["a", undefined]]), "also after its end");
});
