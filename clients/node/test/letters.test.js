/** A dead letter follows the contract in docs/reference/dead-letters.md, and wrong settings are told at once. */
const assert = require("node:assert/strict");
const { readFileSync } = require("node:fs");
const { join } = require("node:path");
const { test } = require("node:test");

const { ErrorHandlingService, InvalidMessage } = require("../dist");
const { letter } = require("../dist/letters");
const { Processor } = require("../dist/consuming/processor");

const original = {
  topic: "readings",
  partition: 3,
  offset: "41",
  timestamp: "1700000000000",
  key: Buffer.from([0, 255]),
  value: Buffer.alloc(0),
  headers: [["trace", Buffer.from([254])], ["dlq.replays", Buffer.from("2")], ["trace", null]],
};

test("it has every header of the contract, and the original's", () => {
  const contract = readFileSync(join(__dirname, "../../../docs/reference/dead-letters.md"), "utf8");
  const promised = [...contract.matchAll(/^\| `(dlq\.[\w.]+)` \|/gm)].map(([, name]) => name);

  const made = letter(original, new Error("no such"), 5, "billing", "biller");

  assert.equal(made.topic, "readings.dlq.processing_error");
  assert.deepEqual([made.key, made.value], [original.key, original.value]);
  const added = new Map(made.headers.slice(original.headers.length));
  assert.deepEqual(made.headers.slice(0, original.headers.length), original.headers);
  assert.deepEqual([...added.keys()].sort(), promised.sort());
  assert.equal(added.get("dlq.source.offset"), "41");
  assert.equal(added.get("dlq.attempt"), "5");
});

const tracebackOf = (error) => new Map(letter(original, error, 1, "billing", "").headers).get("dlq.error.traceback");

test("its traceback has the stacks of the error and its causes, and no other property", () => {
  const latitudeOf = () => Object.assign(new TypeError("inner"), { config: { password: "hidden" } });

  const text = tracebackOf(new Error("outer", { cause: latitudeOf() }));

  assert.match(text, /^Error: outer\n.*TypeError: inner\n +at latitudeOf/s);
  assert.doesNotMatch(text, /hidden/);
  assert.deepEqual([new InvalidMessage("no"), "text", null].map(tracebackOf), [undefined, undefined, undefined]);
});

test("its headers fit into the queue, and keep the first frame", () => {
  const error = new Error("€".repeat(100_000));
  error.cause = new Error("ö€".repeat(100_000), { cause: new Error("€ö".repeat(100_000), { cause: error }) });

  const { headers } = letter(original, error, 1, "g".repeat(255), "s".repeat(255));

  assert.ok(Buffer.byteLength(headers.flat().join("0123456789")) < 16 * 1024);
  assert.match(tracebackOf(error), /letters\.test\.js/);
});

for (const [topic, queues] of [
  ["readings.dlq", []],
  ["readings.dlq.poison", []],
  ["readings.dlq.old", ["readings.dlq.old.dlq.processing_error"]],
]) {
  test(`a failure in ${topic} writes ${queues.length} dead letters, and logs its stack once`, async (t) => {
    const log = t.mock.method(console, "error", () => undefined);
    const written = [];
    const processor = new Processor({
      ...{ group: "archive", attempts: 2, delays: [0], absent: new Set() },
      breaker: { enter: () => 1, leave: () => undefined },
      codec: { fetch: () => undefined, value: (_, value) => value },
      letters: { send: async (dead) => void written.push(dead.topic) },
      handle: function latitudeOf(message) {
        return message.position.lat;
      },
    });

    assert.equal(await processor.take({ ...original, topic }, new AbortController().signal), true);

    assert.deepEqual(written, queues);
    assert.deepEqual(log.mock.calls.map((call) => /latitudeOf/.test(call.arguments[0])), [true]);
  });
}

test("what came back for another group is passed over", () => {
  const handled = [];
  const breaker = { enter: () => 1, leave: () => undefined };
  const codec = { fetch: () => undefined, value: (_, value) => value };
  const handle = (message) => void handled.push(message.offset);
  const processor = new Processor({ group: "billing", breaker, codec, handle });
  const other = ["dlq.group", Buffer.from("other")];
  const cases = [
    [other],
    [["dlq.group", Buffer.from("billing")]],
    [other, ["dlq.source.topic", Buffer.from("orders")]],
    [other, ["dlq.error.class", Buffer.from("poison")]],
    [],
  ];

  cases.forEach((headers, offset) => assert.equal(processor.take({ ...original, offset, headers }), true));

  assert.deepEqual(handled.map(Number), [1, 2, 3, 4]);
});

test("everything wrong with the settings is told at once", () => {
  const make = () => new ErrorHandlingService({ kafka: 1 }, { attempts: 0, breaker: 0, schemaRegistry: { host: "localhost" } });

  assert.throws(make, /kafka.*attempts.*breaker.*http/s);
});
