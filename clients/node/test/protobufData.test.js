/** How Protobuf data is read that our own writer would not produce, and how a writer names what it refuses. */
const assert = require("node:assert/strict");
const { test } = require("node:test");

const { coder } = require("../dist/protobuf/coder");
const { compiledProtobuf } = require("../dist/testing/schemaFiles");

const SOURCE = `syntax = "proto2";
message Main {
  optional Inner inner = 1;
  repeated int32 numbers = 2;
  oneof choice { string word = 3; Inner other = 4; }
  map<string, Inner> named = 5;
  optional group Block = 6 { optional int32 size = 1; }
  optional Level level = 7;
  optional bytes salt = 8 [default = "ab"];
  repeated Inner items = 9;
  optional Needy needy = 10;
  optional int32 far = 536870911;
}
message Inner { optional int32 low = 1; optional int32 high = 2; optional Inner next = 3; }
message Needy { required int32 id = 1; repeated int32 marks = 2; }
enum Level { LOW = 0; HIGH = 1; }`;
const { schema } = compiledProtobuf("main.proto", new Map([["main.proto", SOURCE]]), "Main");
const main = coder({ id: 1, header: Buffer.alloc(5), schema, shared: new Map(), isLogical: false });

const read = (hex) => main.read(Buffer.from(`000000000000${hex.replaceAll(" ", "")}`, "hex"), main);
const inner = (low = null, high = null) => ({ low, high, next: null });

test("the occurrences of a message are merged, and the last field of a oneof wins", () => {
  assert.deepEqual(read("0a020801 1007 0a021002").inner, inner(1, 2));

  const { word, other } = read("22020801 1a0161 22021002");
  assert.deepEqual([word, other], [null, inner(null, 2)]);
});

test("a list may be packed in part", () => {
  assert.deepEqual(read("1001 12020203 1004").numbers, [1, 2, 3, 4]);
});

test("a map's entry may lack its key or its value", () => {
  assert.deepEqual(read("2a030a0161 2a0412020801 2a030a0162").named, { a: inner(), "": inner(1), b: inner() });
});

test("a field may have the highest number", () => {
  assert.equal(main.read(main.write({ far: 7 }), main).far, 7);
});

test("a message's length takes as many bytes as it needs", () => {
  for (const count of [62, 63, 8190, 8191]) {
    const value = { needy: { id: 1, marks: Array.from({ length: count }, () => 1) } };

    assert.deepEqual(main.read(main.write(value), main).needy, value.needy);
  }
});

test("a group is written and read", () => {
  assert.equal(main.write({ block: { size: 5 } }).toString("hex", 6), "33080534");
  assert.deepEqual(read("33080534 1001").block, { size: 5 });
  assert.throws(() => read("3308053c"), /invalid end group tag/);
});

test("unknown fields, other wire types and unknown numbers of a closed enum are passed over", () => {
  const { level, word } = read("3801 3809 1805 f80101");

  assert.deepEqual([level, word], ["HIGH", null]);
});

test("a change to a default's Buffer does not reach the next message", () => {
  read("").salt.fill(0);

  assert.equal(read("").salt.toString(), "ab");
});

test("data is refused that ends early, leaves its message, lacks a required field, or is too deep", () => {
  for (const hex of ["0a0508", "0a0108 1001", "1201ff01", "4a0108 1001"]) assert.throws(() => read(hex), /premature EOF/, hex);
  assert.throws(() => read("5200"), /it lacks id/);

  let nested = Buffer.alloc(0);
  for (let level = 0; level < 100; level++) nested = Buffer.concat([Buffer.of(level < 99 ? 0x1a : 0x0a, nested.length | 0x80, nested.length >> 7), nested]);
  assert.throws(() => read(nested.toString("hex")), /maximum recursion depth/);
});

test("a refusal names each part by its path, and leaves nothing in the next message", () => {
  const value = { inner: { next: { typo: 1 } }, word: "a", other: {}, named: { a: { low: "1" } }, items: [{}, { high: 2 ** 31 }], needy: {} };

  assert.throws(() => main.write(value), {
    message: [
      "there is no field inner.next.typo",
      "other is {}: it and word exclude each other",
      'named["a"].low is "1": expected number (int32), got "1"',
      "items[1].high is 2147483648: expected number (int32): 2147483648 out of range",
      "cannot encode field Needy.id to binary: required field not set",
    ].join("; "),
  });
  assert.equal(main.write({ word: "a" }).toString("hex", 6), "1a0161");
});
