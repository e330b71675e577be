const assert = require("node:assert/strict");
const { test } = require("node:test");

const { StructSchema, TimestampSchema } = require("@bufbuild/protobuf/wkt");

const { coder } = require("../dist/json");
const { messageOf } = require("../dist/protobufValues");

test("Protobuf refuses what it would write as something else", () => {
  assert.equal(messageOf(TimestampSchema, "1970-01-02T00:00:00Z").seconds, 86_400n);
  assert.throws(() => messageOf(TimestampSchema, "2026-02-31T00:00:00Z"), /day/);
  assert.deepEqual(Object.keys(messageOf(StructSchema, { a: [{ b: 1 }] }).fields), ["a"]);
  assert.throws(() => messageOf(StructSchema, { a: [new Date(0)] }), /JSON/);
});

test("JSON gets all digits of a large whole number", () => {
  const json = coder({ id: 1, header: Buffer.alloc(5), schema: "{}", shared: new Map() });

  assert.equal(json.write({ n: 2 ** 62 }).toString("utf8", 5), `{"n":${2n ** 62n}}`);
});
