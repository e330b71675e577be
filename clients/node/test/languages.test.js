const assert = require("node:assert/strict");
const { test } = require("node:test");

const { fromBinary } = require("@bufbuild/protobuf");
const { AnySchema, DoubleValueSchema, Int64ValueSchema, OptionSchema, StructSchema, TimestampSchema, UninterpretedOptionSchema } = require("@bufbuild/protobuf/wkt");

const { coder } = require("../dist/json/coder");
const { encode } = require("../dist/protobuf/writer");

/** What the library reads in the data of a value. */
const messageOf = (type, value) => fromBinary(type, encode(type, value, Buffer.alloc(0)));

test("Protobuf refuses what it would write as something else", () => {
  assert.equal(messageOf(TimestampSchema, "1970-01-02T00:00:00Z").seconds, 86_400n);
  assert.throws(() => messageOf(TimestampSchema, "2026-02-31T00:00:00Z"), /day/);
  assert.deepEqual(Object.keys(messageOf(StructSchema, { a: [{ b: 1 }] }).fields), ["a"]);
  assert.throws(() => messageOf(StructSchema, { a: [new Date(0)] }), /JSON/);
});

test("an Any with @type is refused with the fields that it takes", () => {
  const url = "type.googleapis.com/lab.Reading";
  const unpacked = { "@type": url, celsius: 21 };
  const packed = Buffer.from([8, 21]);

  assert.throws(() => messageOf(OptionSchema, { value: unpacked }), /^Error: value is an Any with `@type`, and takes `type_url` and `value`.*#protobufs-any$/);
  assert.throws(() => messageOf(AnySchema, unpacked), /the message is an Any/);
  assert.throws(() => messageOf(OptionSchema, unpacked), /there is no field @type/);

  const { value } = messageOf(OptionSchema, { value: { type_url: url, value: packed } });
  assert.deepEqual([value.typeUrl, Buffer.from(value.value)], [url, packed]);
});

test("JSON gets all digits of a large whole number", () => {
  const json = coder({ id: 1, header: Buffer.alloc(5), schema: "{}", shared: new Map() });

  assert.equal(json.write({ n: 2 ** 62 }).toString("utf8", 5), `{"n":${2n ** 62n}}`);
});

test("Protobuf rounds no whole number", () => {
  assert.equal(messageOf(UninterpretedOptionSchema, { double_value: 2n ** 60n }).doubleValue, 2 ** 60);
  assert.throws(() => messageOf(UninterpretedOptionSchema, { double_value: 2n ** 53n + 1n }), /double_value/);
  assert.throws(() => messageOf(UninterpretedOptionSchema, { negative_int_value: 21.9 }), /negative_int_value/);
  assert.throws(() => messageOf(DoubleValueSchema, 2n ** 53n + 1n), /2\^53/);
  assert.throws(() => messageOf(Int64ValueSchema, 2 ** 53 + 2), /2\^53/);
});

test("JSON is validated as it is written, not as the program has it", () => {
  const json = coder({ id: 1, header: Buffer.alloc(5), schema: '{ "required": ["n"], "properties": { "n": { "type": "array" } } }', shared: new Map() });

  assert.throws(() => json.write(Object.defineProperty({}, "n", { value: [] })), /required property 'n'/);
  assert.throws(() => json.write({ n: Object.assign([], { toJSON: () => 1 }) }), /n must be array/);
  assert.throws(() => json.write({ n: [], "\ud800": 1 }), /half of a character/);
});

test("what JSON cannot hold is named by its path", () => {
  const json = coder({ id: 1, header: Buffer.alloc(5), schema: "{}", shared: new Map() });
  const circle = {};
  circle.a = [circle];

  assert.throws(() => json.write({ a: [1n, NaN] }), /JSON: a\.1 is NaN/);
  assert.throws(() => json.write({ a: { b: Buffer.alloc(1) } }), /JSON: a\.b is bytes/);
  assert.throws(() => json.write({ a: [new Date(0), undefined] }), /JSON: a\.1 is undefined/);
  assert.throws(() => json.write({ a: [null, { b: "\ud800" }] }), /JSON: a\.1\.b has half of a character/);
  assert.throws(() => json.write({ a: { "\ud800": 1 } }), /JSON: a name in a has half of a character/);
  assert.throws(() => json.write(Infinity), /JSON: the message is Infinity/);
  assert.throws(() => json.write(circle), /circular/);
});
