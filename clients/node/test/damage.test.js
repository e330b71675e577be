/** A partition passes nothing behind a damaged batch, although the binding may have lost librdkafka's error. */
const assert = require("node:assert/strict");
const { test } = require("node:test");

const { DamageGate, fetchIn } = require("../dist/consuming/damage");
const { handOutDamage } = require("../dist/consuming/fetching");

const BAD_MESSAGE = { code: -199, message: "Local: Bad message format" };
const LOG_END = { getWatermarkOffsets: () => ({ highOffset: 100 }), queryWatermarkOffsets: (...all) => all.at(-1)(null, { highOffset: 100 }) };
const span = (first, next) => Array.from({ length: next - first }, (_, index) => first + index);
/** Returns the offsets that a gate passes of these. */
const admitted = async (gate, offsets, { isCut = false, consumer = LOG_END } = {}) =>
  (await gate.admit(offsets.map((offset) => ({ offset })), consumer, isCut)).map(({ offset }) => offset);
const fetched = (messages, events) =>
  fetchIn(`[thrd:a:9092/3]: a:9092/3: Enqueue ${messages} message(s) (90 bytes, ${events} ops) on t [0] fetch queue (qlen 0, v2)`);

/** Returns a gate that has been moved back to its last record, with the offsets that it has sought and its log. */
async function reopened({ next, committed, partition = 0 }) {
  const [sought, lines] = [[], []];
  const consumer = {
    committed: ([place], _, done) => done(null, [{ ...place, offset: committed }]),
    seek: ({ offset }, _, done) => done(null, sought.push(offset)),
  };
  const gate = new DamageGate({ topic: "t", partition }, (_, line) => lines.push(line));
  if (next !== undefined) await admitted(gate, span(0, next));
  gate.noteFetch(fetched(5, 6));
  assert.deepEqual([await admitted(gate, [99]), gate.admitEnd(100)], [[], false]);
  await gate.reopen(consumer);
  return { gate, sought, lines };
}

test("a partition goes back to its last record, else to its committed offset, else to its beginning", async () => {
  assert.deepEqual((await reopened({ next: 7, committed: 4 })).sought, [7]);
  assert.deepEqual((await reopened({ committed: 4 })).sought, [4]);
  assert.deepEqual((await reopened({ committed: -1001 })).sought, [-2]);
});

test("the records before the error pass, and the log says where the batch is", async () => {
  const { gate, lines } = await reopened({ next: 7 });
  gate.noteFetch(fetched(2, 3));

  assert.deepEqual([gate.needsSingleEvents, await admitted(gate, [7, 8])], [true, [7, 8]]);
  gate.noteError(BAD_MESSAGE);

  assert.deepEqual(await admitted(gate, [12]), []);
  assert.match(lines.join(), /t-0 .* offset 9 on broker 3 .*#a-batch-is-damaged/);
});

test("an intact fetch opens the partition again", async () => {
  const { gate } = await reopened({ next: 7 });

  gate.noteFetch(fetched(5, 5));

  assert.deepEqual([gate.needsSingleEvents, await admitted(gate, [7])], [false, [7]]);
});

test("of two damaged partitions, an error closes the one that was fetched first", async () => {
  const both = [await reopened({ next: 1 }), await reopened({ next: 1, partition: 1 })];
  for (const { gate } of both.toReversed()) gate.noteFetch(fetched(0, 1));

  handOutDamage(BAD_MESSAGE, new Map(both.entries()));

  assert.deepEqual(
    both.map(({ gate }) => gate.isClosed),
    [false, true],
  );
});

/** Reads a log twice, in calls of `size` records, as the reader does. Returns what has passed, and the log's lines. */
async function readTwice(stored, size, later = stored) {
  const [passed, lines] = [[], []];
  let position = 0;
  const consumer = { ...LOG_END, committed: (_, __, done) => done(null, []), seek: ({ offset }, _, done) => done(null, (position = offset)) };
  const gate = new DamageGate({ topic: "t", partition: 0 }, (_, line) => lines.push(line));
  for (const log of [stored, later]) {
    const answer = log.filter((offset) => offset >= position);
    gate.noteFetch(fetched(1, 1));
    for (let at = 0; at <= answer.length; at += size) {
      passed.push(...(await admitted(gate, answer.slice(at, at + size), { isCut: at + size <= answer.length, consumer })));
    }
    if (!gate.isClosed) break;
    await gate.reopen(consumer);
  }
  return { passed, lines };
}

for (const [first, to, stop] of [[90, 122, 90], [90, 92, 90], [40, 65576, 40], [40, 56, 40], [40, 42, 40], [40, 32, 31]]) {
  test(`a batch that has moved from ${first} to ${to} does not pass`, async () => {
    for (const size of [4, 500]) {
      const { passed, lines } = await readTwice([...span(0, first), ...span(to, to + 10), ...span(first + 10, 100)], size);

      assert.deepEqual(passed, span(0, size === 4 ? first : stop));
      assert.match(lines.join(), new RegExp(`^t-0 .* offset ${first} on broker 3 .*#a-batch-is-damaged`));
    }
  });
}

test("gaps, and a log that is read again from its beginning, are no damage", async () => {
  const gaps = [3, 4, 9, 20, 21, 22, 23, 24, 99];
  assert.deepEqual(await readTwice(gaps, 3), { passed: gaps, lines: [] });
  assert.deepEqual(await readTwice([0, 1, 2, 0, 1], 3, [0, 1]), { passed: [0, 1, 2, 0, 1], lines: [] });
});

test("a watermark that is behind has the records fetched again, without an error", async () => {
  const lines = [];
  const gate = new DamageGate({ topic: "t", partition: 0 }, (_, line) => lines.push(line));

  const passed = await admitted(gate, [0, 1, 5], { consumer: { ...LOG_END, getWatermarkOffsets: () => ({ highOffset: 3 }) } });

  assert.deepEqual([passed, gate.isDue, lines], [[0, 1], true, []]);
});
