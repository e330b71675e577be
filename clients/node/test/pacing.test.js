/** The decisions of a paced producer: lanes, turns, and changes of layout. */
const assert = require("node:assert/strict");
const { test } = require("node:test");

const { ANY, LANES, LaneDealer, murmur2, partitionOf } = require("../dist/pacing/layout");
const { Backlog, HOLD_MS, LATE_MS, Schedule } = require("../dist/pacing/schedule");
const { DIRECT, PacedTopic } = require("../dist/pacing/topic");
const { mayPace } = require("../dist/settings");

const TWO = { leaders: [1, 2], lanes: [0, 1] };
const THREE = { leaders: [1, 2, 3], lanes: [3, 3, 3] };
const RECORD = { topic: "readings", key: Buffer.from("k"), value: null, headers: [] };

const handed = (schedule, ...when) => schedule.due(...when).map(({ messages }) => messages);

test("keys are hashed as Kafka does", () => {
  const ofJava = { 21: -973932308, abc: 479470107, foobar: -790332482, "a-little-bit-long-string": -985981536 };

  for (const [key, hash] of Object.entries(ofJava)) assert.equal(murmur2(Buffer.from(key)), hash & 0x7fffffff);
});

test("messages without a key share the lane of a single partition", () => {
  assert.equal(partitionOf({ leaders: [1], lanes: [0] }, { ...RECORD, key: null }), 0);
  assert.equal(partitionOf(TWO, { ...RECORD, key: null }), ANY);
  assert.equal(partitionOf(TWO, { ...RECORD, partition: 2 }), ANY);
});

test("each broker's partitions use all lanes, and keep theirs", () => {
  const dealer = new LaneDealer();
  const leaders = Array.from({ length: 5 * LANES }, (_, number) => number % 5);

  const { lanes } = dealer.layout("readings", leaders);

  assert.equal(new Set(lanes.map((lane, number) => `${lane} ${leaders[number]}`)).size, leaders.length);
  assert.deepEqual(dealer.layout("readings", [...leaders, 0].fill(0)).lanes.slice(0, -1), lanes);
});

test("a connection has one batch at a time, and batches grow meanwhile", () => {
  const schedule = new Schedule();
  const [first, second, elsewhere] = [1, 1, 2].map((leader) => new Backlog(0, leader));
  schedule.add(first, "a1", 0);
  const [batch] = schedule.due(0);
  schedule.add(second, "b1", 10);
  schedule.add(first, "a2", 10);
  schedule.add(second, "b2", 10);
  schedule.add(elsewhere, "c1", 10);

  assert.deepEqual(handed(schedule, 20), [["c1"]]);
  batch.isAnswered = true;
  assert.deepEqual(handed(schedule, 30), [["b1", "b2"]]);
});

test("a partition without answers holds up its neighbour only once", () => {
  const schedule = new Schedule();
  const [offline, healthy] = [new Backlog(0, 1), new Backlog(0, 1)];
  schedule.add(offline, "a", 0);
  schedule.due(0);

  for (const now of [LATE_MS + 1, LATE_MS + 2, LATE_MS + 3]) {
    schedule.add(offline, "a", now);
    schedule.add(healthy, "b", now);
    const batches = schedule.due(now);
    batches.at(-1).isAnswered = true;

    assert.deepEqual(batches.flatMap(({ messages }) => messages), ["a", "b"]);
  }
});

test("a connection keeps one batch at a time if all answers are late, as on full processors", () => {
  const schedule = new Schedule();
  const backlogs = [0, 1, 2].map(() => new Backlog(0, 1));
  const [underWay, most] = [[], []];

  for (let now = 0; now < 60_000; now += 100) {
    for (const backlog of backlogs) schedule.add(backlog, now, now);
    while (now - underWay[0]?.sentAt > 2 * LATE_MS) schedule.noteAnswer(underWay.shift(), now);
    most.push(underWay.push(...schedule.due(now)));
  }

  assert.equal(Math.max(...most.slice(100)), 1);
});

test("no message is held for long, although no batch is answered", () => {
  const schedule = new Schedule();
  for (let number = 0; number < 10; number++) schedule.add(new Backlog(0, 1), number, 0);

  assert.equal([0, HOLD_MS + 1].flatMap((now) => handed(schedule, now)).length, 10);
});

test("only a topic whose messages keep waiting is paced", () => {
  const isBusyAfter = (gap, wait) => {
    const topic = new PacedTopic();
    const sent = [];
    for (let now = 0; now <= 3000; now += gap) {
      while (sent[0] + wait <= now) topic.answered(sent[0], sent.shift() + wait);
      topic.restIfIdle(now);
      topic.sort({ record: RECORD });
      sent.push(now);
    }
    return topic.isBusy;
  };

  assert.deepEqual([isBusyAfter(10, 200), isBusyAfter(10, 30), isBusyAfter(300, 200), isBusyAfter(10, 9000)], [true, false, false, false]);
});

test("messages change lanes only after all earlier ones are answered", () => {
  const topic = new PacedTopic();
  topic.sort({ record: RECORD });
  topic.sort({ record: RECORD });
  topic.offer(TWO, 0);
  topic.wait("later");

  topic.answered(0, LATE_MS * 0.9);
  assert.deepEqual(topic.endSwitch(LATE_MS * 1.8), []);
  topic.answered(0, LATE_MS * 1.8);

  assert.deepEqual(topic.endSwitch(LATE_MS * 1.9), ["later"]);
  assert.ok(TWO.lanes.includes(topic.sort({ record: RECORD }).lane));
  assert.equal(topic.sort({ record: { ...RECORD, key: null } }).lane, DIRECT);
});

test("a stuck switch keeps the former layout until the stuck message is answered", () => {
  const topic = new PacedTopic();
  topic.offer(TWO, 0);
  topic.endSwitch(0);
  const backlog = topic.sort({ record: RECORD });
  topic.offer(THREE, 0);
  topic.wait("later");

  assert.deepEqual(topic.endSwitch(LATE_MS), ["later"]);
  assert.equal(topic.sort({ record: RECORD }), backlog);
  topic.offer(THREE, LATE_MS);
  assert.equal(topic.isSwitching, false);
  topic.answered(0, LATE_MS);
  topic.offer(THREE, LATE_MS);
  assert.equal(topic.isSwitching, true);
});

test("an application's own settings win over pacing", () => {
  const own = [{ "linger.ms": 5 }, { partitioner: "consistent" }, { "enable.idempotence": false }, { "delivery.timeout.ms": 2000 }];

  assert.ok(mayPace({ "compression.type": "zstd", "linger.ms": undefined }));
  assert.deepEqual(own.filter(mayPace), []);
});
