/** A partition passes nothing behind a damaged batch, although the binding may have lost librdkafka's error. */
const assert = require("node:assert/strict");
const { test } = require("node:test");

const { DamageGate, fetchIn } = require("../dist/damage");
const { handOutDamage } = require("../dist/fetching");

const BAD_MESSAGE = { code: -199, message: "Local: Bad message format" };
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
  if (next !== undefined) gate.admit(next);
  gate.noteFetch(fetched(5, 6));
  assert.deepEqual([gate.admit(100), gate.admitEnd(100)], [false, false]);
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

  assert.ok(gate.needsSingleEvents && gate.admit(9));
  gate.noteError(BAD_MESSAGE);

  assert.equal(gate.admit(13), false);
  assert.match(lines.join(), /t-0 .* offset 9 on broker 3 .*#a-batch-is-damaged/);
});

test("an intact fetch opens the partition again", async () => {
  const { gate } = await reopened({ next: 7 });

  gate.noteFetch(fetched(5, 5));

  assert.deepEqual([gate.needsSingleEvents, gate.admit(12)], [false, true]);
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
