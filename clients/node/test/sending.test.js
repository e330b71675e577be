/** What a producer sends while Kafka throttles it or has refused a batch, and how much it keeps for how long. */
const assert = require("node:assert/strict");
const { once } = require("node:events");
const { createServer } = require("node:net");
const { test } = require("node:test");

const { Allowance, CALM_MS, FIRST_BYTES, PAUSE_MS } = require("../dist/sending/allowance");
const { Pending } = require("../dist/sending/pending");
const { guilty } = require("../dist/sending/refusedBatches");
const { Screen } = require("../dist/sending/screen");
const { ofProducer } = require("../dist/settings");
const { BEHIND_MS, LibrdkafkaWriter } = require("../dist/sending/writer");
const { until } = require("./until");

const HOUR = 3_600_000;
const [TOO_LARGE, INVALID_TIMESTAMP, INVALID_RECORD, BLAMELESS] = [10, 32, 87, -138];
const ignore = () => undefined;

const record = ({ key = "k", ahead, size = 0 } = {}) => ({
  topic: "t",
  key: key && Buffer.from(key),
  value: Buffer.alloc(size),
  headers: [],
  timestamp: ahead === undefined ? undefined : Date.now() + ahead,
});
const message = (options) => new Pending(record(options), 0, { resolve: ignore, reject: ignore }, ignore);

/** A writer whose broker never answers. */
async function unanswered(context, settings) {
  const server = createServer((socket) => socket.on("error", ignore).resume()).listen(0, "127.0.0.1");
  await once(server, "listening");
  const writer = new LibrdkafkaWriter(ofProducer({ "bootstrap.servers": `127.0.0.1:${server.address().port}`, ...settings }), ignore);
  context.after(() => writer.close().then(() => server.close()));
  return writer;
}

test("rounds begin after a pause, and grow only when they are full", () => {
  const rounds = new Allowance(240_000, 0);
  assert.deepEqual([rounds.beginRound(100, PAUSE_MS - 1), rounds.beginRound(1e6, 200_000)], [0, 0]);

  assert.equal(rounds.beginRound(100, PAUSE_MS), FIRST_BYTES);
  rounds.noteRound(100);
  assert.equal(rounds.beginRound(100, 6000), FIRST_BYTES);
  rounds.noteRound(FIRST_BYTES);
  rounds.noteThrottle(500, 7000);
  assert.ok(rounds.beginRound(100, 7000) > FIRST_BYTES);
  rounds.noteThrottle(2000, 8000);
  assert.deepEqual([rounds.isOver(1e6), rounds.beginRound(100, 9000), rounds.beginRound(100, 10_000)], [false, 0, FIRST_BYTES]);
  assert.ok(rounds.isOver(10_001 + CALM_MS));
});

test("a message of a refused batch is refused at once only if the reason is known", () => {
  const guiltyOf = (codes, ahead) => {
    const batch = codes.map((code) => ({ message: message({ ahead }), error: { code } }));
    return guilty(batch).map((refused) => batch.indexOf(refused));
  };

  assert.deepEqual([guiltyOf([TOO_LARGE]), guiltyOf([TOO_LARGE, TOO_LARGE]), guiltyOf([BLAMELESS, INVALID_TIMESTAMP], HOUR)], [[0], [], [1]]);
  assert.deepEqual([undefined, HOUR].map((ahead) => guiltyOf([INVALID_RECORD, BLAMELESS, INVALID_RECORD], ahead)), [[0, 2], []]);
});

test("a doubtful message goes alone, between those of its key, and holds up no other key", () => {
  const screen = new Screen();
  const [first, before, old, after] = [{}, {}, { ahead: -HOUR }, {}].map(message);
  const left = [];
  const sendDue = () => screen.sendDue((one, isAlone) => left.push([one, isAlone])) ?? left.splice(0);
  screen.accepted.doubtRecords();
  screen.park(first);
  assert.deepEqual(sendDue(), [[first, true]]);
  first.resolve("0");
  sendDue();
  screen.noteSent(before);
  screen.park(old);

  assert.deepEqual([after, message({ key: "other" })].map((one) => screen.letsPass(one)), [false, true]);
  screen.park(after);
  assert.deepEqual(sendDue(), []);
  before.resolve("1");
  assert.deepEqual(sendDue(), [[old, true]]);
  old.expire(new Error("it may still be written"));
  assert.deepEqual(sendDue(), []);
  old.resolve("2");
  assert.deepEqual(sendDue(), [[after, false]]);
  const others = [{ ahead: -HOUR / 2 }, { ahead: -3 * HOUR }, { ahead: HOUR }, { key: null }];
  assert.deepEqual(others.map((one) => screen.letsPass(message(one))), [true, false, false, false]);
});

test("a timeout counts from send, also for messages that librdkafka has no room for", { timeout: 25_000 }, async (context) => {
  const writer = await unanswered(context, { "queue.buffering.max.messages": 1, "delivery.timeout.ms": 300 });

  const errors = await Promise.all(Array.from({ length: 100 }, () => writer.send(record()).catch(({ name }) => name)));

  assert.deepEqual(new Set(errors), new Set(["Unavailable"]));
});

test("a full queue that does not move refuses further messages at once", async (context) => {
  const writer = await unanswered(context, { "queue.buffering.max.messages": 2, "delivery.timeout.ms": 2 * BEHIND_MS });
  const refusals = [];
  const send = () => writer.send(record(), performance.now() - 2 * BEHIND_MS + 2000).catch((error) => refusals.push(error));

  await until("a refusal", () => send() && refusals.length);

  assert.equal(refusals[0].name, "Unavailable");
  assert.match(refusals[0].message, /not sent/);
});
