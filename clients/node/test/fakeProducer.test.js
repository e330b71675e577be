/** FakeProducer checks messages against a catalogue, and fails as the real producer does. */
const assert = require("node:assert/strict");
const { join } = require("node:path");
const { test } = require("node:test");

const { deliver, FakeProducer, message: testMessage } = require("../dist/testing");

const FOLDER = join(__dirname, "../../../tests/data/three_languages");
const CASES = require(join(FOLDER, "cases.json"));

for (const [topic, { value, defaults }] of Object.entries(CASES)) {
  test(`send to ${topic}, with shared types and a key schema, keeps only what fits`, async () => {
    const producer = new FakeProducer(FOLDER, { inject: (carrier) => (carrier.trace = "1") });
    const changing = structuredClone(value);

    const sending = producer.send(topic, changing);
    changing.place.floor = 3;
    assert.equal(await sending, "0");
    await assert.rejects(producer.send(topic, changing), /InvalidMessage.*floor/);

    assert.deepEqual(producer.sent, [{ topic, key: { id: "a" }, value, headers: { trace: "1" } }]);
    const read = [];
    await deliver((message) => read.push(message.key, message.value), await producer.messages(topic));
    assert.deepEqual(read, [{ id: "a" }, { ...value, ...defaults }]);
  });
}

test("sendBytes that a broker would refuse rejects", async () => {
  const producer = new FakeProducer(FOLDER);

  await assert.rejects(producer.sendBytes("states", Buffer.alloc(1000), "k"), /InvalidMessage.*max.message.bytes/);
  await assert.rejects(producer.sendBytes("states", "x"), /InvalidMessage.*compacted/);
  await assert.rejects(producer.sendBytes("absent", "x"), /SettingsError.*no topic absent.*restore.md#a-topic-was-deleted/);
  assert.deepEqual(producer.sent, []);
});

test("inject that would finish too late is refused", async () => {
  assert.throws(() => new FakeProducer(FOLDER, { inject: async () => undefined }), /TypeError: inject/);
  await assert.rejects(new FakeProducer(FOLDER, { inject: () => Promise.resolve() }).send("doors", CASES.doors.value), /TypeError: inject/);
});

test("a folder without a catalogue is named", () => {
  assert.throws(() => new FakeProducer(__dirname), /SettingsError.*test.streams\.yaml/);
});

test("sending loads no native library", async () => {
  await new FakeProducer(FOLDER).send("doors", CASES.doors.value);

  assert.deepEqual(Object.keys(require.cache).filter((file) => file.endsWith(".node")), []);
});

test("send takes the default timestamp of a test message", async () => {
  const producer = new FakeProducer(FOLDER);
  const [[topic, { value }]] = Object.entries(CASES);
  const { timestamp } = testMessage(value);

  await producer.send(topic, value, { timestamp });

  assert.equal((await producer.messages(topic))[0].timestamp, timestamp);
});
