/**
 * A paused partition is read to its end, although librdkafka drops a `resume` that races with one of its own changes.
 * That race is rare, so these tests drop such calls on purpose.
 */
const { once } = require("node:events");
const { after, before, test } = require("node:test");

const { library } = require("../dist/library");
const { LibrdkafkaReader } = require("../dist/consuming/reader");
const { ofConsumer } = require("../dist/settings");
const { LibrdkafkaWriter } = require("../dist/sending/writer");
const { cluster } = require("./cluster");
const { until } = require("./until");

const TOPIC = "backlog";
const PARTITIONS = [0, 1, 2, 3];
/** More records than a partition holds before it is paused. */
const RECORDS = 4_000;
const quiet = () => undefined;
const { prototype } = library().KafkaConsumer;
const { resume } = prototype;

let kafka;

before(async () => {
  kafka = await cluster(TOPIC);
  const writer = new LibrdkafkaWriter({ "bootstrap.servers": kafka.brokers }, quiet);
  const record = { topic: TOPIC, key: null, value: Buffer.from("reading"), headers: [] };
  const send = (partition) => writer.send({ ...record, partition });
  await Promise.all(PARTITIONS.flatMap((partition) => Array.from({ length: RECORDS }, () => send(partition))));
  await writer.close();
});
after(() => kafka.end());

/** Starts a member of a group. It processes nothing until `goOn` is called. */
async function join(t, group) {
  const settings = { "bootstrap.servers": kafka.brokers, "group.protocol": "consumer" };
  const reader = new LibrdkafkaReader(ofConsumer(settings, group), quiet);
  const waiting = new AbortController();
  const started = new Set();
  const finished = new Set();
  await reader.start();
  t.after(() => reader.stop());
  void reader.run([TOPIC], async ({ partition, offset }, gone) => {
    started.add(partition);
    if (!waiting.signal.aborted) await Promise.race([once(waiting.signal, "abort"), once(gone, "abort")]);
    if (gone.aborted) return false;
    if (offset === RECORDS - 1) finished.add(partition);
    return true;
  });
  return { started, finished, goOn: () => waiting.abort(), stop: () => reader.stop() };
}

/** Starts a member, and waits until it has paused all partitions. */
async function fullMember(t, group) {
  const pause = t.mock.method(prototype, "pause");
  const member = await join(t, group);
  const paused = () => new Set(pause.mock.calls.map(({ arguments: [[place]] }) => place.partition));
  await until("all partitions are paused", () => paused().size === PARTITIONS.length);
  return member;
}

async function assertReadToTheEnd(member) {
  member.goOn();
  await until("the last record of each partition", () => member.finished.size === PARTITIONS.length);
}

test("a paused partition that returns after a rebalance is read, although a resume is lost while its fetcher starts", async (t) => {
  let isStarting = false;
  const { incrementalAssign } = prototype;
  t.mock.method(prototype, "incrementalAssign", function (places) {
    isStarting = true;
    queueMicrotask(() => (isStarting = false));
    return incrementalAssign.call(this, places);
  });
  t.mock.method(prototype, "resume", function (places) {
    if (!isStarting) resume.call(this, places);
  });
  const first = await fullMember(t, "returning");

  const second = await join(t, "returning");
  await until("the second member has a partition", () => second.started.size > 0);
  await second.stop();

  await assertReadToTheEnd(first);
});

test("a paused partition is read, although one resume is lost as a rebalance begins", async (t) => {
  const member = await fullMember(t, "staying");
  let isLost = true;
  t.mock.method(prototype, "resume", function (places) {
    if (!isLost) resume.call(this, places);
    isLost = false;
  });

  await assertReadToTheEnd(member);
});
