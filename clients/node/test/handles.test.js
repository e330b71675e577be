/** Consumer, Producer and the test kit take handles. */
const assert = require("node:assert/strict");
const { mkdirSync, mkdtempDisposableSync, writeFileSync } = require("node:fs");
const { tmpdir } = require("node:os");
const { dirname, join } = require("node:path");
const { test } = require("node:test");

const { Consumer, Producer, StreamHandle } = require("../dist");
const { deliver, FakeProducer, message } = require("../dist/testing");
const { cluster } = require("./cluster");
const { handleOf, LANGUAGES, versionedRegistry } = require("./schemaVersions");
const { until } = require("./until");

const DOORS = handleOf("doors", LANGUAGES.AVRO(["old"], []));
const RAW = handleOf("raw", null, { queues: [] });
const ignore = () => undefined;

test("a consumer gets each stream by its handle, singly and in batches, and runs only once", { timeout: 60_000 }, async (context) => {
  const [{ brokers, end }, registry] = await Promise.all([cluster("doors", "doors.dlq", "raw"), versionedRegistry()]);
  context.after(() => Promise.all([end(), registry.close()]));
  for (const own of [["old"], ["added"]]) registry.register("doors-value", LANGUAGES.AVRO(own, []));
  const options = { kafka: { "bootstrap.servers": brokers, "group.protocol": "consumer", log_level: 0 }, schemaRegistry: { host: registry.host } };
  const producer = new Producer(options.kafka, { schemaRegistry: options.schemaRegistry });
  await Promise.all([
    producer.send("doors", { id: "a", place: null, old: "by name" }, { key: "k" }),
    producer.send(DOORS, { id: "b", place: null, old: "by handle" }, { key: "k" }),
    producer.send("doors", { id: "c", place: null, added: "n" }, { key: "k" }),
    producer.send(RAW, Buffer.of(0, 0, 0, 0, 1)),
  ]).finally(() => producer.close());
  const [singles, batches] = [[], []];
  const consumers = [
    new Consumer([DOORS, RAW], "singles", ({ topic, value }) => void singles.push([topic, value]), { ...options, enableDLQ: false }),
    new Consumer(DOORS, "batches", (messages) => void batches.push(messages.map(({ value }) => ({ ...value }))), { ...options, batchSize: 3, batchWaitMs: 30_000 }),
  ];
  assert.equal(consumers[0].health().alive, false);

  const running = consumers.map((consumer) => consumer.run());
  try {
    await until("all messages", () => singles.length === 4 && batches.length === 1);
    assert.equal(consumers[0].health().alive, true);
  } finally {
    await Promise.all([...consumers.map((consumer) => consumer.stop()), ...running]);
  }

  const doors = [["a", "by name"], ["b", "by handle"], ["c", ""]].map(([id, old]) => ({ id, place: null, old }));
  assert.deepEqual(batches, [doors]);
  assert.deepEqual(singles.filter(([topic]) => topic === "raw"), [["raw", Buffer.of(0, 0, 0, 0, 1)]]);
  await assert.rejects(consumers[0].run(), /SettingsError.*once/);
});

test("a consumer names all faults of its arguments when it is created", () => {
  assert.throws(() => new Consumer([], "", ignore, { batchSize: 0, attempts: 0 }), /SettingsError.*topic.*group.*batchSize.*attempts/);
  assert.throws(() => new Consumer(DOORS, "g", ignore, { batchWaitMs: 1 }), /SettingsError.*batchSize/);
  assert.throws(() => new Consumer(DOORS, "g", ignore, { size: 1 }), /TypeError.*size.*new Consumer/);
  assert.throws(() => new Consumer(DOORS.definition, "g", ignore), /TypeError.*handle/);
  assert.throws(() => new StreamHandle("doors"), /TypeError.*messaging generate/);
});

for (const [language, schemaOf] of Object.entries(LANGUAGES)) {
  test(`the test kit needs no catalogue for a handle in ${language}`, async () => {
    const handle = handleOf("doors", schemaOf(["old"], ["floor"]));
    const producer = new FakeProducer();
    const value = { id: "a", place: { floor: "1" } };

    await deliver((given) => producer.send(handle, given.value, { key: given.key }), [message(value, { topic: handle, key: "k" })]);

    const [read] = await producer.messages(handle);
    assert.deepEqual([read.topic, read.key, structuredClone(read.value)], ["doors", "k", language === "JSON" ? value : { ...value, old: "" }]);
    await assert.rejects(producer.send(handle, { ...value, olt: "" }), /InvalidMessage.*olt/);
    assert.throws(() => message({ ...value, olt: "" }, { topic: handle }), /InvalidMessage.*olt/);
    await assert.rejects(producer.send("doors", value), /SettingsError.*catalogue/);
  });
}

test("FakeProducer refuses what the brokers of a handle's topic would", async () => {
  const settings = { "cleanup.policy": "compact", "max.message.bytes": "200", "message.timestamp.before.max.ms": "60000" };
  const handle = handleOf("raw", null, { settings, partitions: 2 });
  const producer = new FakeProducer();

  await producer.send(handle, Buffer.of(1), { key: "k", partition: 1 });

  await assert.rejects(producer.send(handle, Buffer.of(1)), /compacted/);
  await assert.rejects(producer.send(handle, Buffer.alloc(200), { key: "k" }), /max.message.bytes/);
  await assert.rejects(producer.send(handle, Buffer.of(1), { key: "k", partition: 2 }), /partition 2/);
  await assert.rejects(producer.send(handle, Buffer.of(1), { key: "k", timestamp: 1 }), /timestamp/);
  await assert.rejects(producer.send(handle, {}, { key: "k" }), /InvalidMessage.*plain/);
  assert.deepEqual((await producer.messages(handle)).map(({ value }) => value), [Buffer.of(1)]);
});

const RECORDED = {
  avsc: ['{"type": "record", "name": "Door", "fields": [{"name": "old", "type": "string"}]}', '{"type": "record", "name": "Door", "fields": []}'],
  json: ['{"properties": {"old": {"$ref": "text.json"}}, "x-shared-types": {"text.json": {"maxLength": 1}}}', '{"additionalProperties": false}'],
  proto: [
    'syntax = "proto3"; import "text.proto"; message Other { Text text = 1; } message Door { string old = 1; }\n\n//// import text.proto\n//|syntax = "proto3";\n//|message Text {}\n\n//// message Door\n',
    'syntax = "proto3"; message Door { reserved 1; }',
  ],
};

for (const [suffix, [recorded, present]] of Object.entries(RECORDED)) {
  test(`FakeProducer writes by a recorded version of a .${suffix} file`, async () => {
    using folder = mkdtempDisposableSync(join(tmpdir(), "catalogue-"));
    const files = { "streams.yaml": `streams: { doors: { key: string, value: door.${suffix} } }`, [`door.${suffix}`]: present, [`history/doors-value/1.${suffix}`]: recorded };
    for (const [file, text] of Object.entries(files)) {
      mkdirSync(dirname(join(folder.path, file)), { recursive: true });
      writeFileSync(join(folder.path, file), text);
    }
    const producer = new FakeProducer(folder.path);

    await producer.send("doors", { old: "o" });

    assert.deepEqual((await producer.messages("doors")).map(({ value }) => ({ ...value })), [{ old: "o" }]);
    await assert.rejects(producer.send("doors", { olt: "o" }), /InvalidMessage.*olt/);
  });
}
