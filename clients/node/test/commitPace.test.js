/** The commits after a timeout at the coordinator, with a clock of their own and without librdkafka's timer. */
const assert = require("node:assert/strict");
const { test } = require("node:test");

const { CommitPace } = require("../dist/consuming/commitPace");

/** Turns a reader's loop once a second for half a minute. Returns when it commits, and when offsets are stored. */
function afterTimeout({ intervalMs = 300, steadyAt = 0, finishedAt = 0 }) {
  let second = 0;
  const [committed, stored] = [[], []];
  const pace = new CommitPace(intervalMs, () => second * 1000);
  pace.note("GroupCoordinator/1: Timed out 1 in-flight, 0 retry-queued, 0 out-queue, 0 partially-sent requests");
  for (; second <= 30; second++) {
    pace.note(`Group "g" changed join state init -> ${second < steadyAt ? "wait-join" : "steady"} (state up)`);
    const offsets = pace.isResting || second < finishedAt ? [] : [{ topic: "t", partition: 0, offset: second }];
    if (offsets.length) stored.push(second);
    pace.commitLeftOut({ commit: ([{ offset }]) => committed.push(offset) }, () => offsets);
  }
  return { committed, stored };
}

test("each rest ends with a commit, however seldom the loop turns", () => {
  assert.deepEqual(afterTimeout({}), { committed: [10, 20], stored: [10, 20, 30] });
});

test("that commit waits for the end of a rebalance, and for a finished message", () => {
  assert.deepEqual(afterTimeout({ steadyAt: 12 }), { committed: [12, 22], stored: [12, 22, 30] });
  assert.deepEqual(afterTimeout({ finishedAt: 13 }).committed, [13, 23]);
});

test("a timeout never makes commits more frequent than their interval", () => {
  assert.deepEqual(afterTimeout({ intervalMs: 25_000 }).committed, [25]);
  assert.deepEqual(afterTimeout({ intervalMs: 0 }).committed, []);
});
