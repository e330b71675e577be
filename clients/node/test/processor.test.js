/** Results, batches, delays and outages, by the rules that the consumer and `deliver` share. */
const assert = require("node:assert/strict");
const { test } = require("node:test");
const { setImmediate: nextTurn } = require("node:timers/promises");
const { runInNewContext } = require("node:vm");

const { ErrorHandlingService, InvalidMessage, RegistryError, StaleTable, Unavailable } = require("../dist");
const { Breaker } = require("../dist/consuming/breaker");
const { BATCH_BYTES } = require("../dist/consuming/collector");
const { Unreadable } = require("../dist/errors");
const { Partition } = require("../dist/consuming/partition");
const { Processor } = require("../dist/consuming/processor");
const { BYTES, Reading } = require("../dist/consuming/reading");
const { rulesOf } = require("../dist/consuming/rules");
const { deliver, deliverBatches, message } = require("../dist/testing");
const { until } = require("./until");

const NUMBERS = [0, 1, 2, 3, 4, 5, 6].map((number) => message(number));
const RECORDS = NUMBERS.map((_, offset) => ({ topic: "t", partition: 0, offset, key: null, value: Buffer.from("x"), headers: [] }));
const values = (messages) => messages.map(({ value }) => value);
const failure = (properties) => Object.assign(new Error("failed"), properties);
const refuse = () => Promise.reject(new InvalidMessage("no"));
const processorOf = (work, options) => new Processor({ ...rulesOf({ watch: () => undefined, ...options }), breaker: new Breaker(5), codec: BYTES, ...work });

function partitionOf(handle, bounds, options) {
  const processor = processorOf({ handle, isBatch: true }, options);
  const partition = new Partition({}, { ...bounds, take: processor.takeBatch.bind(processor) }, () => undefined, { size: 1 });
  partition.add(RECORDS);
  partition.reachEnd(8);
  return partition;
}

/** The pauses of one message that fails so, while those of other partitions succeed. */
async function pausesFor(errors, options) {
  const pauses = [];
  const breaker = new Breaker(Infinity);
  const handle = () => {
    breaker.leave(breaker.enter(), true);
    if (errors.length) throw errors.pop();
  };
  const processor = Object.assign(processorOf({ handle, breaker }, options), { pause: (milliseconds) => pauses.push(milliseconds) });
  await processor.take(RECORDS[0], new AbortController().signal);
  return pauses;
}

const WORK = {
  thenable: () => ({ then: (_, reject) => reject(new InvalidMessage("no")) }),
  "promise of another realm": () => runInNewContext("(async () => refuse())()", { refuse }),
  "nested array": () => [1, [refuse(), refuse()]],
  "promise of an array": async () => [refuse()],
};
for (const [form, handle] of Object.entries(WORK)) {
  test(`a returned ${form} that fails makes a dead letter`, async () => {
    const { deadLetters } = await deliver(handle, [message(1)]);

    assert.deepEqual(deadLetters.map(({ errorClass, attempts }) => [errorClass, attempts]), [["validation_error", 1]]);
  });
}

test("an array with a rejected promise waits for the others too", async () => {
  let isDone = false;

  await deliver(() => [refuse(), nextTurn().then(() => (isDone = true))], [message(1)]);

  assert.ok(isDone);
});

test("a generator as handler, as watch or as their result is refused", async () => {
  async function* generator() {}
  for (const given of [generator, function* () {}, () => generator(), async () => [refuse(), generator()]]) {
    await assert.rejects(deliver(given, NUMBERS), /handler.*generator/);
    await assert.rejects(deliver(refuse, NUMBERS, { watch: given }), /watch.*generator/);
  }
});

test("an async watch is waited for, and its error is only logged", async (context) => {
  const log = context.mock.method(console, "error", () => undefined);

  await deliver(refuse, NUMBERS, { watch: () => nextTurn().then(refuse) });

  assert.equal(log.mock.callCount(), NUMBERS.length);
});

test("batches with any bad messages and short outages give up only those, in order", async () => {
  let calls = 0;
  for (let bits = 0; bits < 2 ** NUMBERS.length; bits++) {
    const isBad = ({ value }) => bits & (1 << value);
    const written = [];
    const handle = (batch) => {
      if (calls++ % 3 === 0) throw failure({ code: "ECONNRESET" });
      if (batch.some(isBad)) throw failure();
      written.push(...values(batch));
    };

    const { processed, deadLetters } = await deliverBatches(handle, NUMBERS, { size: 5, attempts: 2, retryDelayMs: 600_000 });

    assert.deepEqual(written, values(NUMBERS.filter((each) => !isBad(each))));
    assert.deepEqual(values(processed), written);
    assert.deepEqual(deadLetters.map((letter) => [letter.message, letter.attempts]), NUMBERS.filter(isBad).map((each) => [each, 2]));
  }
});

test("an outage during the search leaves the rest waiting", async () => {
  const steps = [refuse, () => undefined];

  const outcome = await deliverBatches(() => (steps.length ? steps.shift()() : Promise.reject(new Unavailable("down"))), NUMBERS);

  assert.deepEqual(outcome, { processed: NUMBERS.slice(0, 3), deadLetters: [], waiting: NUMBERS.slice(3) });
});

test("a batch has only messages of one partition that its handler takes", async () => {
  const messages = [message(1), message(4, { partition: 1 }), message(null), message(2, { headers: { "dlq.group": "other" } }), message(3)];
  for (const tombstones of [true, false]) {
    const batches = [];

    await deliverBatches((batch) => batches.push(values(batch)), messages, { tombstones });

    assert.deepEqual(batches, tombstones ? [[1, null, 3], [4]] : [[1], [3], [4]]);
  }
});

test("batches of large messages end at the byte limit", async () => {
  const sizes = [];

  await deliverBatches((batch) => sizes.push(batch.length), [1, 1, 1, 3, 1].map((halves) => message(Buffer.alloc((BATCH_BYTES * halves) / 2))));

  assert.deepEqual(sizes, [2, 1, 1, 1]);
});

test("leaving with an unfilled batch and its end stores only the full batch", async () => {
  const partition = partitionOf(() => undefined, { size: 4, waitMs: 600_000 });
  await until("the first batch is done", () => partition.next);

  await partition.leave();

  assert.equal(partition.next, 4);
});

test("an unfilled batch is handled after its wait, and the end is stored", async () => {
  const sizes = [];
  const partition = partitionOf((batch) => sizes.push(batch.length), { size: 4, waitMs: 10 });

  await until("the end is stored", () => partition.next === 8);

  assert.deepEqual(sizes, [4, 3]);
});

test("leaving during a long delay, even from watch, ends at once before the failed message", async () => {
  let left;
  const watch = ({ reason }) => reason.includes("halved") || (left = partition.leave());
  const handle = (batch) => assert.ok(batch.every(({ offset }) => offset !== "5"));
  const partition = partitionOf(handle, { size: 7, waitMs: 0 }, { watch, retryDelayMs: 600_000 });

  await until("it leaves", () => Boolean(left));
  await left;

  assert.equal(partition.next, 5);
});

test("retries with a list of delays repeat the last", async () => {
  assert.deepEqual(await pausesFor(Array(4).fill(failure()), { retryDelayMs: [1, 10, 60] }), [1, 10, 60, 60]);
});

test("an outage that begins during a delay does not use up the last attempt", async () => {
  assert.equal((await pausesFor([new Unavailable("down"), failure()], { attempts: 2, retryDelayMs: 60_000 })).length, 2);
});

test("a message waits for a stale table, though the handler succeeds for others", async () => {
  assert.equal((await pausesFor(Array(9).fill(new StaleTable("it is behind")))).length, 9);
});

test("an outage of one message alone uses up its attempts, but a rate limit does not", async () => {
  assert.equal((await pausesFor(Array(9).fill(failure({ status: 429 })))).length, 9);
  await assert.rejects(pausesFor(Array(9).fill(failure({ status: 504 }))), { status: 504 });
});

test("an error with an outage inside waits, unless it blames the message", async () => {
  const cause = failure({ code: "ECONNREFUSED" });
  const outcomeOf = (error) => deliver(() => Promise.reject(error), [message(1)]);
  const circle = failure();
  circle.cause = circle;

  for (const error of [failure({ cause: new AggregateError([cause]) }), new AggregateError([new InvalidMessage("no"), cause])]) {
    assert.equal((await outcomeOf(error)).waiting.length, 1);
  }
  for (const error of [new InvalidMessage("no", { cause }), failure({ status: 400, cause }), failure({ code: "23505", cause }), circle, null]) {
    assert.equal((await outcomeOf(error)).deadLetters.length, 1);
  }
});

test("a topic is read as bytes only if the registry says that it has no schema, and its messages name none", async () => {
  const codec = { newest: () => Promise.reject(new RegistryError("no answer")), value: () => assert.fail(new Unreadable("no schema")) };
  const reading = new Reading(codec, false);
  reading.withoutQueues.add("t");

  await assert.rejects(reading.fetch("t", null, null), RegistryError);
  codec.newest = async () => undefined;
  await reading.fetch("t", null, null);

  assert.equal(String(reading.value("t", Buffer.from("hello"))), "hello");
  assert.throws(() => reading.value("t", Buffer.from([0, 0, 0, 0, 7])), /schema id 7.*plain: true/);
  assert.ok(await reading.lacksSchema("with-queues"));
});

test("options that are wrong or would be ignored are all named", async () => {
  const cases = [
    { enableRetries: false, attempts: 3, retryDelayMs: 1, enableCircuitBreaker: false, breaker: 2, plain: true, logicalTypes: true },
    { retryDelayMs: [1, 2], attempts: 2 },
    { retryDelayMs: NaN },
    { retryDelayMs: "60s" },
    { watch: "log" },
  ];
  for (const options of cases) {
    assert.throws(() => new ErrorHandlingService({}, options), (error) => Object.keys(options).every((name) => error.message.includes(name)));
  }
  await assert.rejects(deliverBatches(refuse, [], { size: 0, waitMs: -1 }), /size.*waitMs/);
});

test("with alwaysWait an outage uses no attempts while other messages succeed", async () => {
  assert.equal((await pausesFor(Array(9).fill(failure({ code: "ECONNREFUSED" })), { alwaysWait: true })).length, 9);
});

test("a batch that keeps timing out is halved until it passes", async () => {
  const timesOutAbove = (size) => (batch) => batch.length > size && Promise.reject(new DOMException("slow", "TimeoutError"));

  assert.deepEqual((await deliverBatches(timesOutAbove(2), NUMBERS)).processed, NUMBERS);
  assert.deepEqual((await deliverBatches(timesOutAbove(0), NUMBERS)).waiting, NUMBERS);
});

test("a rejected promise in a Set or a Map makes a dead letter", async () => {
  for (const handle of [() => new Set([refuse()]), () => new Map([[1, refuse()]])]) {
    assert.equal((await deliver(handle, [message(1)])).deadLetters.length, 1);
  }
});

test("returning an Observable is refused", async () => {
  await assert.rejects(deliver(() => ({ subscribe: refuse, pipe: refuse }), [message(1)]), { name: "SettingsError" });
});

test("a lost connection that knex reports after its statement waits", async () => {
  const handle = () => Promise.reject(new Error('insert into "t" values ($1) - Connection terminated unexpectedly'));

  assert.equal((await deliver(handle, [message(1)])).waiting.length, 1);
});

test("a message's own content is no outage, although it looks like one", async () => {
  const blame = (pick) => ({ value }) => Promise.reject(new Error("bad reading", { cause: pick(value) }));

  for (const [value, pick] of [[{ status: 503 }, (own) => own], [{ last: { code: "ETIMEDOUT" } }, (own) => own.last]]) {
    assert.equal((await deliver(blame(pick), [message(value)])).deadLetters.length, 1);
    assert.equal((await deliver(blame(() => ({ status: 503 })), [message(value)])).waiting.length, 1);
  }
});

test("an event names an outage that is inside another error", async () => {
  const reasons = [];
  const handle = () => Promise.reject(new Error("not stored", { cause: { status: 503 } }));

  await deliver(handle, [message(1)], { watch: ({ reason }) => reasons.push(reason) });

  assert.match(reasons[0], /not stored.*503/);
});
