/** Backlogs, throttle and schedule under a fake clock. The generated histories have fixed seeds. */
const assert = require("node:assert/strict");
const { test } = require("node:test");

const { Backlog } = require("../dist/byKey/backlog");
const { MOST_KEYS, plainProgress, readNote, writeNote } = require("../dist/byKey/progressNote");
const { Schedule } = require("../dist/byKey/schedule");
const { Throttle } = require("../dist/byKey/throttle");

const record = (offset, key) => ({ offset, key: key === null ? null : Buffer.from(String(key)), value: null, headers: [] });
const backlogAfter = (inherited) => new Backlog(inherited, () => true);

function scheduleOf(concurrency, now) {
  return new Schedule(new Throttle(concurrency, 5, now), now);
}

function finishAll(backlog) {
  const offsets = [];
  while (backlog.canBegin) {
    const next = backlog.begin();
    offsets.push(next.offset);
    backlog.finish(next);
  }
  return offsets;
}

/** Returns a function that draws whole numbers below a limit (mulberry32). */
function drawing(seed) {
  return (limit) => {
    seed = (seed + 0x6d2b79f5) | 0;
    let bits = Math.imul(seed ^ (seed >>> 15), seed | 1);
    bits ^= bits + Math.imul(bits ^ (bits >>> 7), bits | 61);
    return ((bits ^ (bits >>> 14)) >>> 0) % limit;
  };
}

/** A group that reads two partitions, with checks of each call. */
class History {
  now = 0;
  calls = [];
  mostOpen = 0;

  constructor(seed) {
    this.draw = drawing(seed);
    this.keys = [1, 5, 50, 2000][this.draw(4)];
    this.concurrency = [1, 8, 64, 1000][this.draw(4)];
    this.failurePercent = [0, 5, 40, 95][this.draw(4)];
    this.logs = [0, 1].map(() => ({ records: [], end: 0, commit: { offset: 0, note: "" }, finished: new Set(), mayRepeat: new Set(), uncommitted: new Set() }));
    this.start();
  }

  start() {
    this.calls = [];
    this.schedule = scheduleOf(this.concurrency, () => this.now);
    this.partitions = this.logs.map((log) => this.assign(log));
  }

  assign(log) {
    const { offset, note } = log.commit;
    return { log, backlog: backlogAfter(readNote(offset, note)), isRevoked: false, position: offset, lastOfKey: new Map() };
  }

  produce({ log }) {
    for (let count = this.draw(this.keys > 50 ? 300 : 30); count > 0; count--) {
      log.records.push(record(log.end++, this.draw(20) ? this.draw(this.keys) : null));
      // The end of a transaction takes an offset.
      if (!this.draw(15)) log.end++;
    }
  }

  fetch(partition, most = 1 + this.draw(300)) {
    const { log, backlog, position } = partition;
    const left = log.records.filter(({ offset }) => offset >= position);
    const records = left.slice(0, most);
    partition.position = left.length > most ? records.at(-1).offset + 1 : log.end;
    const end = left.length > most || !this.draw(3) ? partition.lastEnd : (partition.lastEnd = log.end);
    if (end !== undefined) backlog.checkEnd(end);
    backlog.add(records);
    if (end !== undefined) backlog.reachEnd(end);
    this.schedule.offer(partition);
  }

  compact({ log }) {
    const newest = new Map(log.records.map(({ key, offset }) => [String(key), offset]));
    log.records = log.records.filter(({ key, offset }) => !key || newest.get(String(key)) === offset || this.draw(2));
  }

  commit({ log, backlog }) {
    const progress = backlog.progress();
    if (!progress) return;
    assert.ok(progress.unfinished.size <= MOST_KEYS);
    this.mostOpen = Math.max(this.mostOpen, progress.unfinished.size);
    log.commit = { offset: progress.offset, note: writeNote(progress) };
    log.uncommitted.clear();
  }

  kill() {
    for (const { mayRepeat, uncommitted } of this.logs) for (const offset of uncommitted) mayRepeat.add(offset);
    this.start();
  }

  revoke(partition) {
    partition.isRevoked = true;
    this.schedule.forget(partition);
    this.endCalls(({ job }) => job.partition === partition);
    this.commit(partition);
    this.partitions[this.partitions.indexOf(partition)] = this.assign(partition.log);
  }

  stop() {
    for (const partition of [...this.partitions]) this.revoke(partition);
    this.start();
  }

  beginCalls() {
    for (let job = this.schedule.take(); job; job = this.schedule.take()) {
      this.check(job);
      this.calls.push({ job, endsAt: this.now + this.draw(100) });
      assert.ok(this.calls.length <= this.concurrency, "too many calls");
    }
  }

  check({ partition, record: { key, offset } }) {
    const { log, lastOfKey } = partition;
    assert.ok(!partition.isRevoked, "a call in a revoked partition");
    assert.ok(!log.finished.has(offset) || log.mayRepeat.has(offset), `${offset} is repeated without a kill`);
    if (!key) return;
    assert.ok(!this.calls.some(({ job }) => job.partition === partition && job.record.key?.equals(key)), "two calls of one key");
    assert.ok(offset >= (lastOfKey.get(String(key)) ?? 0), `${offset} comes after a later message of its key`);
    lastOfKey.set(String(key), offset);
    const skipped = log.records.find((earlier) => earlier.offset < offset && !log.finished.has(earlier.offset) && earlier.key?.equals(key));
    assert.equal(skipped, undefined, `${offset} comes before an earlier message of its key`);
  }

  endCalls(isOver) {
    const ended = this.calls.filter(isOver);
    this.calls = this.calls.filter((call) => !isOver(call));
    for (const { job } of ended) {
      if (this.draw(100) < this.failurePercent) {
        this.schedule.endCall(job, this.draw(4) ? undefined : false);
        this.schedule.delay(job, this.draw(5000));
        continue;
      }
      this.schedule.endCall(job, true);
      this.schedule.finish(job);
      const { finished, mayRepeat, uncommitted } = job.partition.log;
      finished.add(job.record.offset);
      uncommitted.add(job.record.offset);
      mayRepeat.delete(job.record.offset);
    }
  }

  pass(milliseconds) {
    this.beginCalls();
    this.now += milliseconds;
    this.endCalls(({ endsAt }) => endsAt <= this.now);
  }

  run() {
    const steps = ["produce", "produce", "fetch", "fetch", "fetch", "fetch", "fetch", "commit", "commit", "compact", "revoke", "stop", "kill"];
    for (let count = 0; count < 120; count++) {
      const step = steps[this.draw(steps.length + 10)];
      if (step) this[step](this.partitions[this.draw(2)]);
      this.pass(this.draw(80));
    }
    this.failurePercent = 0;
    for (const partition of this.partitions) this.fetch(partition, Infinity);
    for (let turns = 0; this.partitions.some(({ backlog }) => !backlog.isEmpty); turns++) {
      assert.ok(turns < 20_000, "the consumer stands still");
      this.pass(100);
    }
  }
}

test("generated histories skip nothing, keep each key in order, and repeat only after a kill", () => {
  let mostOpen = 0;
  for (let seed = 1; seed <= 80; seed++) {
    const history = new History(seed);
    try {
      history.run();
      for (const { log, backlog } of history.partitions) {
        assert.deepEqual(log.records.filter(({ offset }) => !log.finished.has(offset)), []);
        assert.equal(backlog.heldBytes, 0);
      }
    } catch (cause) {
      throw new Error(`seed ${seed} fails`, { cause });
    }
    mostOpen = Math.max(mostOpen, history.mostOpen);
  }

  assert.equal(mostOpen, MOST_KEYS);
});

test("an end that is older than the records is no rewound log", () => {
  const backlog = backlogAfter(undefined);
  backlog.add([record(0, "a"), record(1, "b"), record(2, "c")]);
  backlog.begin();
  finishAll(backlog);

  backlog.reachEnd(1);
  backlog.add([record(3, "b")]);

  assert.deepEqual(finishAll(backlog), [3]);
  assert.equal(backlog.progress().doneTo, 4);
});

test("the records of a rewound log wait for the old ones, and no note calls them finished", () => {
  const backlog = backlogAfter(undefined);
  backlog.add([record(5, "a"), record(6, "b")]);
  const waiting = backlog.begin();
  finishAll(backlog);

  backlog.add([record(3, "a"), record(6, "b")]);

  assert.deepEqual([backlog.canBegin, backlog.progress()], [false, plainProgress(3)]);
  backlog.finish(waiting);
  assert.deepEqual(finishAll(backlog), [3, 6]);
});

test("a note is dropped if the log ends before it, even if new records come with that end", () => {
  const backlog = backlogAfter({ offset: 5, doneTo: 20, unfinished: new Map() });

  backlog.checkEnd(7);
  backlog.add([record(7, "a"), record(8, "b")]);
  backlog.reachEnd(7);

  assert.deepEqual(finishAll(backlog), [7, 8]);
  assert.deepEqual(backlog.progress(), plainProgress(9));
});

test("a good message begins at once, however long a few dead devices have failed", () => {
  let now = 0;
  const schedule = scheduleOf(64, () => now);
  const partition = { backlog: backlogAfter(undefined), isRevoked: false };
  const waits = [];
  const arrive = (key) => {
    partition.backlog.add([{ ...record(now, key), timestamp: now }]);
    schedule.offer(partition);
  };

  for (; now < 600_000; now += 100) {
    if (now % 20_000 === 0) arrive("good");
    else if (now % 1000 === 0) arrive(`dead ${(now / 1000) % 4}`);
    for (let job = schedule.take(); job; job = schedule.take()) {
      const isGood = String(job.record.key) === "good";
      schedule.endCall(job, isGood);
      if (isGood) waits.push(now - job.record.timestamp);
      if (isGood) schedule.finish(job);
      else schedule.delay(job, 100);
    }
  }

  assert.deepEqual(waits, Array(30).fill(0));
});

/** Processes one message of each key for some time, with calls that end at once. Returns the finished keys. */
function finishedWithin(milliseconds, backlog, isDown) {
  let now = 0;
  const schedule = scheduleOf(64, () => now);
  const finished = [];
  schedule.offer({ backlog, isRevoked: false });
  for (; now <= milliseconds; now += 50) {
    for (let job = schedule.take(); job; job = schedule.take()) {
      const key = Number(job.record.key);
      const worked = !isDown(key, now);
      schedule.endCall(job, worked);
      if (worked) finished.push(key);
      if (worked) schedule.finish(job);
      else schedule.delay(job, 1000);
    }
  }
  return finished;
}

const fleet = (count) => Array.from({ length: count }, (_, offset) => record(offset, offset % 1000));

test("keys that were down before a restart delay no other after it", () => {
  const isDown = (key) => key % 5 === 0;
  const first = backlogAfter(undefined);
  first.add(fleet(1000));
  assert.equal(finishedWithin(10_000, first, isDown).length, 800);
  const second = backlogAfter(first.progress());

  second.add(fleet(2000));

  assert.equal(finishedWithin(0, second, isDown).length, 800);
});

test("the keys behind a site that is down go on", () => {
  const backlog = backlogAfter(undefined);
  backlog.add(fleet(400));

  assert.equal(finishedWithin(25_000, backlog, (key) => key < 200).length, 200);
});

test("a device that is back gets its message on a quiet stream", () => {
  const backlog = backlogAfter(undefined);
  backlog.add(fleet(20));

  assert.deepEqual(
    finishedWithin(105_000, backlog, (key, now) => key !== 19 || now < 100_000),
    [19],
  );
});

test("the throttle tells a waiting key from an outage of all", () => {
  const throttle = new Throttle(64, 5);
  const call = (outages, worked) => throttle.enter(outages) && throttle.leave(outages, worked);

  call(0, false);
  assert.ok(throttle.isFailing);
  call(0, true);
  call(1, false);
  assert.ok(!throttle.isFailing);
});
