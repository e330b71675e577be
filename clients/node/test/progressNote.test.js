/** The note in a commit's metadata is the same as the Python client's, and is repeated until the group has it. */
const assert = require("node:assert/strict");
const { test } = require("node:test");

const { Backlog } = require("../dist/byKey/backlog");
const { NotingCommits } = require("../dist/byKey/notingCommits");
const { isFinished, keyHash, MOST_KEYS, plainProgress, readNote, writeNote } = require("../dist/byKey/progressNote");
const SHARED = require("../../../tests/unit/client/progress_notes.json");
const { until } = require("./until");

const keyOf = ({ key }) => (key === null ? null : Buffer.from(key));
const record = (offset, key) => ({ offset, key: Buffer.from(key), value: null, headers: [] });

test("the shared note is read, with or without a zero byte", () => {
  for (const note of [SHARED.note, `${SHARED.note}\0`]) {
    const progress = readNote(SHARED.offset, note);

    for (const shared of SHARED.records) assert.equal(isFinished(progress, keyOf(shared), shared.offset), shared.finished);
  }
});

test("the shared note is written byte for byte", () => {
  const open = SHARED.records.filter(({ finished, offset }) => !finished && offset < 110).reverse();
  const unfinished = new Map(open.map((shared) => [keyHash(keyOf(shared), shared.offset), shared.offset]));

  assert.equal(writeNote({ offset: SHARED.offset, doneTo: 110, unfinished }), SHARED.note);
});

test("other metadata is ignored", () => {
  for (const note of [...SHARED.ignored, undefined]) assert.deepEqual(readNote(SHARED.offset, note), plainProgress(SHARED.offset), note);
});

test("keys that do not fit into a note count as unread", () => {
  const offset = Number.MAX_SAFE_INTEGER - 1000;
  const unfinished = new Map(Array.from({ length: 500 }, (_, index) => [index, offset + index]));

  const note = writeNote({ offset, doneTo: offset + 600, unfinished });

  assert.ok(note.length < 4096);
  assert.equal(readNote(offset, note).doneTo, offset + MOST_KEYS);
});

/** A partition whose first message waits, and a group that keeps what `accepts` lets through. */
function waitingPartition(accepts) {
  const place = { topic: "t", partition: 0 };
  const backlog = new Backlog(undefined, () => true);
  backlog.add([record(0, "a"), record(1, "b")]);
  backlog.begin();
  backlog.finish(backlog.begin());
  const seen = { sent: [], stored: [], warnings: [] };
  let committed = { ...place, offset: 0 };
  const consumer = {
    offsetsStore: (commits) => seen.stored.push(...commits),
    commit: ([commit]) => accepts(seen.sent.push(commit)) && (committed = commit),
    committed: (_, __, done) => done(null, [committed]),
  };
  const commits = new NotingCommits(1, (severity, text) => severity <= 4 && seen.warnings.push(text));
  commits.add({ place, backlog }, plainProgress(0));
  return { ...seen, commits, consumer };
}

test("a note is committed again until the group has it", async (t) => {
  let now = 0;
  t.mock.method(performance, "now", () => now);
  const { commits, consumer, sent } = waitingPartition((count) => count === 3);

  for (; now < 10_000; now += 1000) {
    commits.storeIfDue(consumer, false);
    await commits.finish();
  }

  assert.deepEqual(sent.map(({ metadata }) => readNote(0, metadata).doneTo), [2, 2, 2]);
});

test("no note is committed during a rebalance", async () => {
  const { commits, consumer, sent, stored } = waitingPartition(() => true);

  commits.storeIfDue(consumer, false, true);
  await commits.finish();

  assert.deepEqual([stored.length, sent], [1, []]);
});

for (const count of [300, 10_000]) {
  test(`the notes of ${count} partitions fit into one commit, and call no waiting message finished`, () => {
    const progress = { offset: 0, doneTo: 1000, unfinished: new Map(Array.from({ length: MOST_KEYS }, (_, index) => [index, index])) };
    const [commits, stored] = [new NotingCommits(1, () => undefined), []];
    const small = { ...progress, unfinished: new Map([...progress.unfinished].slice(0, count > 1000 ? 5 : MOST_KEYS)) };
    for (let partition = 0; partition < count; partition++) commits.add({ place: { topic: "t", partition }, backlog: { progress: () => small } });

    commits.store({ offsetsStore: ([commit]) => stored.push(commit.metadata ?? "") });

    assert.ok(stored.join("").length < 500_000);
    const { doneTo, unfinished } = readNote(0, stored[0]);
    assert.deepEqual([stored.length, doneTo], [count, unfinished.size]);
  });
}

test("a commit that is too large as a whole gives the notes up", () => {
  const { commits, warnings } = waitingPartition(() => false);

  commits.note("Offset commit (manual) failed for 1/1 partition(s) in join-state steady: Broker: Commit offset data size is not valid");

  assert.match(warnings[0], /message\.max\.bytes/);
});

test("notes that the brokers refuse are given up with one warning", async () => {
  const { commits, consumer, stored, warnings } = waitingPartition(() => false);
  const refusal = "Offset commit (manual) failed for 1/2 partition(s) in join-state steady: Success: t[0]@0(Broker: Offset metadata string too large)";
  commits.store(consumer);

  commits.note(refusal);
  commits.note(refusal);
  await until("the offset is stored anew", () => commits.storeIfDue(consumer, false) ?? stored.length === 2);

  assert.deepEqual(stored[1], { topic: "t", partition: 0, offset: 0 });
  assert.equal(warnings.length, 1);
  assert.match(warnings[0], /offset\.metadata\.max\.bytes/);
});
