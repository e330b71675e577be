/** A service tells a probe whether it is alive, ready and making progress. */
const assert = require("node:assert/strict");
const { after, before, describe, test } = require("node:test");

const { ErrorHandlingService, Producer, SettingsError } = require("../dist");
const { DamageGate } = require("../dist/consuming/damage");
const { Vitals } = require("../dist/consuming/health");
const { JoinState } = require("../dist/consuming/joinState");
const { cluster } = require("./cluster");
const { until } = require("./until");

const WELL = { alive: true, ready: true, progressing: true, reason: "" };
const notAlive = (reason) => ({ alive: false, ready: false, progressing: false, reason });
const statistics = (state, joinState) => `{ "cgrp": { "state": "${state}", "stateage": 5, "join_state": "${joinState}" } }`;

let kafka;

before(async () => (kafka = await cluster("idle", "slow")));
after(() => kafka.end());

const settings = () => ({ "bootstrap.servers": kafka.brokers, log_level: 0, "group.protocol": "consumer" });

function serviceFor(t, options) {
  const service = new ErrorHandlingService(settings(), { plain: true, enableDLQ: false, ...options });
  t.after(() => service.stop());
  return service;
}

describe("health", { concurrency: true }, () => {
  test("follows a consumer from before its start until after its stop", async (t) => {
    const service = serviceFor(t);
    assert.deepEqual(service.health(), notAlive("the consumer has not been started"));

    const ended = service.consume("idle", "life", () => undefined);
    assert.deepEqual(service.health(), { alive: true, ready: false, progressing: false, reason: "the consumer has not joined its group yet" });
    await until("it is ready", () => service.health().ready);
    await until("it is idle", () => service.health({ stalledAfterMs: 0 }).progressing);
    assert.deepEqual(service.health(), WELL);
    void service.stop();
    assert.deepEqual(service.health(), { alive: true, ready: false, progressing: false, reason: "the consumer is stopping" });
    await ended;

    assert.deepEqual(service.health(), notAlive("the consumer was stopped"));
  });

  test("stays ready after its assignment, by librdkafka's statistics", async (t) => {
    const { mock } = t.mock.method(Vitals.prototype, "noteMember");
    const service = serviceFor(t);
    void service.consume("idle", "statistics", () => undefined);

    await until("a consumer has had further signs of its group", () =>
      mock.calls.some((call) => mock.calls.filter((other) => other.this === call.this).length > 2),
    );
  });

  for (const [kind, method, options] of [["plain", "consume"], ["keys", "consume", { concurrency: 4 }], ["batches", "consumeBatches"]]) {
    test(`names a stalled partition, even if another consumer is well: ${kind}`, async (t) => {
      const producer = new Producer(settings());
      await producer.sendBytes("slow", Buffer.from("a"), null, {}, { partition: 2 });
      await producer.close();
      let goOn;
      const blocked = new Promise((resolve) => (goOn = resolve));
      t.after(goOn);
      const service = serviceFor(t, options);
      void service.consume("idle", `idle-${kind}`, () => undefined);
      void service[method]("slow", kind, () => blocked);

      await until("it is stalled", () => /^slow 2 has finished no message for \d+ s$/.test(service.health({ stalledAfterMs: 300 }).reason));

      assert.deepEqual(service.health(), WELL);
      goOn();
      await until("it goes on", () => service.health({ stalledAfterMs: 300 }).progressing);
    });
  }

  test("stays not alive once a consumer has ended with an error", async (t) => {
    t.mock.method(console, "error", () => undefined);
    const service = serviceFor(t);
    void service.consume("idle", "survivor", () => undefined);

    await assert.rejects(service.consume("idle", "", () => undefined), SettingsError);

    assert.deepEqual(service.health(), notAlive("the consumer has ended: groupId must not be empty"));
  });

  test("refuses an argument that it does not understand", (t) => {
    for (const options of [60, { stalledAfter: 60 }, { stalledAfterMs: "60" }]) assert.throws(() => serviceFor(t).health(options), TypeError);
    assert.throws(() => serviceFor(t).health({ stalledAfterMs: NaN }), SettingsError);
  });
});

test("a partition is not progressing without a position, with lag and no records, or in an endless rebalance", (t) => {
  let now = 0;
  t.mock.method(performance, "now", () => now);
  const [place, warnings] = [{ topic: "t", partition: 0 }, []];
  const gate = new DamageGate(place, (_, line) => warnings.push(line));
  const joinState = new JoinState();
  const vitals = new Vitals(2000, 300_000, joinState);
  const reasonAt = (time) => {
    now = time;
    vitals.noteMember();
    vitals.noteTurn([{ place, gate }]);
    gate.warnOfSilence(false);
    return vitals.health(60_000, false).reason;
  };

  assert.equal(reasonAt(5_000), "");
  gate.noteLogEnd("Timed out");
  assert.match(reasonAt(11_000), /^t 0 .*Timed out/);
  reasonAt(70_000);
  assert.deepEqual(warnings.map((line) => /Timed out/.test(line)), [true]);
  gate.admitEnd(7);
  gate.noteLogEnd(7);
  assert.equal(reasonAt(200_000), "");
  gate.noteLogEnd(8);
  assert.match(reasonAt(261_000), /^t 0 /);
  gate.admitEnd(8);
  joinState.note('Group "g" changed join state steady -> init (state up)');
  assert.equal(reasonAt(270_000), "");
  assert.match(reasonAt(330_000), /rejoining/);
});

test("a member is ready through a rebalance, but not long without its coordinator, and dead without its loop", () => {
  let now = 0;
  const vitals = new Vitals(2000, 300_000, new JoinState(), () => now);
  const reasonAt = (time, state, joinState) => {
    now = time;
    vitals.noteStatistics(statistics(state, joinState));
    return vitals.health(60_000, false).reason;
  };
  vitals.noteTurn([]);

  assert.equal(reasonAt(0, "up", "wait-join"), "the consumer has not joined its group yet");
  assert.equal(reasonAt(2000, "up", "steady"), "");
  assert.equal(reasonAt(10_000, "up", "wait-join"), "");
  assert.equal(reasonAt(20_000, "query-coord", "steady"), "");
  assert.equal(reasonAt(30_000, "query-coord", "steady"), "the consumer has not reached its group for 20 s");
  assert.equal(reasonAt(301_000, "up", "steady"), "the consumer has not polled Kafka for 301 s");
});
