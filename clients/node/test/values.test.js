/** What programs write and read of Avro's types, and that it is the same bytes again. */
const assert = require("node:assert/strict");
const { afterEach, beforeEach, test } = require("node:test");
const { inspect } = require("node:util");

const { Codec } = require("../dist/codec");
const { InvalidMessage } = require("../dist/errors");
const { registry } = require("./registry");
const { until } = require("./until");

const record = (name, fields) => ({
  type: "record",
  name,
  namespace: "shop",
  fields: Object.entries(fields).map(([field, type]) => ({ name: field, type })),
});
const decimal = { type: "bytes", logicalType: "decimal", precision: 10, scale: 2 };
const time = (unit) => ({ type: "long", logicalType: `timestamp-${unit}` });

let schemas;

beforeEach(async () => (schemas = await registry()));
afterEach(() => schemas.close());

/** A codec for a stream with this schema, whose `again` reads a value and writes it once more. */
function codecFor(schema, isLogical) {
  schemas.schemas[20] = JSON.stringify(schema);
  schemas.subjects["shop-value"] = 20;
  const codec = new Codec({ host: schemas.host }, undefined, isLogical);
  const encode = (value) => codec.encode("shop-value", value);
  const decode = async (bytes) => {
    await codec.fetch("shop", bytes, null);
    return codec.value("shop", bytes);
  };
  return { encode, decode };
}

const plain = (value) => JSON.parse(JSON.stringify(value));

for (const [given, read] of [
  ["12.34", "12.34"], [12.34, "12.34"], [7, "7.00"], [7n, "7.00"], ["-0.01", "-0.01"], ["0.10", "0.10"],
  ["1.500", "1.50"], [1e-2, "0.01"], ["99999999.99", "99999999.99"], [Buffer.from([4, 210]), "12.34"],
]) {
  test(`a decimal takes ${typeof given} ${String(given)}`, async () => {
    const { encode, decode } = codecFor(decimal, true);

    assert.equal(await decode(await encode(given)), read);
  });
}

for (const given of ["12.345", 0.1 + 0.2, "100000000", 1e21, "1e999999999", "", "twelve", NaN, true]) {
  test(`a decimal is never another number than ${String(given)}`, async () => {
    const { encode } = codecFor(record("Order", { price: decimal }));

    await assert.rejects(encode({ price: given }), (error) => error instanceof InvalidMessage && /price/.test(error.message));
  });
}

test("decimals, dates and times are read as they are stored, unless asked for otherwise", async () => {
  const schema = record("Order", { price: decimal, at: time("millis"), day: { type: "int", logicalType: "date" } });
  const order = { price: "12.34", at: new Date("2026-01-31T12:00:00.123Z"), day: new Date("2026-01-31T23:00:00Z") };
  const stored = codecFor(schema);
  const logical = codecFor(schema, true);
  const bytes = await stored.encode(order);

  const first = await stored.decode(bytes);
  const second = await logical.decode(bytes);

  assert.deepEqual({ ...first }, { price: Buffer.from([4, 210]), at: 1769860800123, day: 20484 });
  assert.deepEqual({ ...second }, { ...order, day: new Date("2026-01-31") });
  assert.deepEqual(await stored.encode(first), bytes);
  assert.deepEqual(await logical.encode(second), bytes);
});

for (const [unit, stored] of [["micros", 1769860800123456], ["micros", -1], ["nanos", 1769860800123456789n]]) {
  test(`a time in ${unit} keeps what a Date has no room for: ${stored}`, async () => {
    const { encode, decode } = codecFor(time(unit), true);
    const bytes = await encode(stored);
    const read = await decode(bytes);

    assert.ok(read instanceof Date);
    assert.deepEqual(await encode(read), bytes);
  });
}

test("whole numbers of 64 bits are taken and given", async () => {
  const { encode, decode } = codecFor({ type: "array", items: "long" });
  const numbers = [2n ** 63n - 1n, -(2n ** 63n), 2 ** 53 - 1, -(2 ** 53 - 1), 2n ** 53n, 0];

  assert.deepEqual(await decode(await encode(numbers)), numbers);
  await assert.rejects(encode([2n ** 63n]), InvalidMessage);
});

test("a record of a union is named, or the first that fits, and stays what it was", async () => {
  const celsius = record("Celsius", { degrees: "double" });
  const fahrenheit = record("Fahrenheit", { degrees: "double" });
  const kelvin = record("Kelvin", { degrees: "double", at: time("millis") });
  const { encode, decode } = codecFor(record("Reading", { value: ["null", celsius, fahrenheit, kelvin] }));
  const branch = async (value) => Object.keys((await decode(await encode({ value }))).value)[0];

  assert.equal(await branch({ degrees: 1 }), "shop.Celsius");
  assert.equal(await branch({ "shop.Fahrenheit": { degrees: 1 } }), "shop.Fahrenheit");
  assert.equal(await branch({ degrees: 1, at: new Date() }), "shop.Kelvin");
  const bytes = await encode({ value: { "shop.Fahrenheit": { degrees: 1 } } });
  assert.deepEqual(await encode(await decode(bytes)), bytes);
});

test("what is optional may be named or not", async () => {
  const { encode, decode } = codecFor(record("Order", { price: ["null", decimal], to: ["null", record("Place", { city: "string" })] }));

  const order = await decode(await encode({ price: "1.5", to: { "shop.Place": { city: "Ulm" } } }));

  assert.deepEqual(plain(order), plain({ price: Buffer.from([0, 150]), to: { city: "Ulm" } }));
  await assert.rejects(encode({ price: "1.555", to: null }), /price is "1.555"/);
});

for (const [schema, key, read] of [["string", "home", "home"], ["long", 7, 7], ["long", 2n ** 60n, 2n ** 60n]]) {
  test(`a key of the schema ${schema} is written from ${key}`, async () => {
    schemas.schemas[21] = JSON.stringify(schema);
    schemas.subjects["shop-key"] = 21;
    const codec = new Codec({ host: schemas.host });

    const { key: bytes } = await codec.message("shop", null, key);
    await codec.fetch("shop", null, bytes);

    assert.equal(codec.key("shop", bytes), read);
    assert.throws(() => codec.message("shop", null, undefined), /key is missing/);
  });
}

test("a key that is a record is taken from the value, or says what is missing", async () => {
  const codec = new Codec({ host: schemas.host });
  const reading = { sensor_id: "s-1", timestamp: 1, value: 2, unit: "celsius", location: null, metadata: null };
  const keyOf = async (value, key) => (await codec.message("sensor-data", value, key)).key;

  assert.deepEqual(await keyOf(reading), await keyOf(null, "s-1"));
  await assert.rejects(keyOf(null), /sensor_id/);
});

test("a schema that comes later is found, and one that is known outlives the registry", async () => {
  let now = 0;
  const codec = new Codec({ host: schemas.host }, () => now);
  assert.equal(await codec.newest("late-value"), undefined);
  schemas.subjects["late-value"] = 7;
  now = 60_000;
  await until("a schema that has come", () => codec.newest("late-value"));

  assert.equal(await codec.newest("never-key"), undefined);
  schemas.instead = [503, ""];
  now = 120_000;

  assert.equal(await codec.newest("never-key"), undefined);
  assert.ok(await codec.newest("late-value"));
});

for (const number of [-5000000000000001, -(2 ** 52) - 1, 2 ** 52 + 1, -(2 ** 53) + 2, -(2n ** 53n), -(2n ** 53n) - 1n]) {
  test(`the long ${number} keeps its sign and digits`, async () => {
    const { encode, decode } = codecFor("long");

    assert.equal(await decode(await encode(number)), number);
  });
}

const place = { type: "record", name: "Place", fields: [{ name: "floor", type: "int", default: 0 }] };
const names = { type: "map", values: "string" };

for (const [what, type, given] of [
  ["a wrong name in an inner record", place, { flor: 7 }],
  ["a wrong name in an optional record", ["null", place], { flor: 7 }],
  ["a wrong name in a list", { type: "array", items: place }, [{ flor: 7 }]],
  ["a Date for a record", place, new Date()],
  ["a Set for a map", names, new Set(["a"])],
  ["a promise for a map", names, Promise.resolve({})],
  ["a number that no float holds", "float", 1e39],
  ["a number beyond 2^53, which may be rounded already", "long", 2 ** 60],
  ["half a surrogate pair", "string", "😀".slice(0, 1)],
  ["a time that no long holds", time("nanos"), new Date("2300-01-01")],
  ...["£12.34", "12,34", "1\x002", "١٢"].map((text) => [`the amount ${JSON.stringify(text)}`, decimal, text]),
]) {
  test(`${what} is refused`, async () => {
    const { encode } = codecFor(record("Order", { part: type }));

    await assert.rejects(encode({ part: given }), (error) => error instanceof InvalidMessage && /^part/.test(error.message));
  });
}

test("all that does not fit is told at once", async () => {
  const { encode } = codecFor(record("Order", { a: "int", b: place }));

  await assert.rejects(encode({ a: "1", b: { floor: 0.5 }, c: 1 }), /no field c.*a is "1".*b\.floor is 0\.5/);
});

const day = { type: "int", logicalType: "date" };

for (const [union, given, branch] of [
  [["float", "double"], 0.1, 1], [["float", "double"], 0.5, 0], [["float", "long"], 2 ** 24 + 1, 1], [["long", "double"], 21.5, 1],
  [["int", "double"], -0, 1], [["int", "long"], 2 ** 31, 1], [["double", "long"], 2n ** 53n + 1n, 1], [["null", "float"], 0.1, 1],
  [[decimal, "string"], "007", 1], [[decimal, "double"], 1.5, 1], [[decimal, "float"], 0.1, 0], [[decimal, "string"], { bytes: "7" }, 0],
  [[day, time("millis")], new Date(1), 1], [[names, time("millis")], new Date(1), 1], [["string", names], { string: "a" }, 1],
  [[record("A", { x: decimal }), record("B", { x: "string" })], { x: "007" }, 1],
  [[{ ...place, fields: [...place.fields, { name: "room", type: "int", default: 0 }] }, record("B", { floor: "int" })], { floor: 1 }, 1],
  [[record("A", { x: "float" }), record("B", { x: "double" })], { x: 0.1 }, 1],
]) {
  test(`${inspect(given)} takes the branch that changes it least: ${inspect(union[branch], { breakLength: Infinity, depth: 0 })}`, async () => {
    const bytes = await codecFor(union).encode(given);

    assert.equal(bytes[5] / 2, branch);
  });
}

/** What a consumer with the second schema reads of a value that was written with the first. */
async function readLater(before, value, after, isLogical) {
  const bytes = await codecFor(before).encode(value);
  schemas.schemas[22] = typeof after === "string" ? after : JSON.stringify(after);
  schemas.subjects["shop-value"] = 22;
  const codec = new Codec({ host: schemas.host }, undefined, isLogical);
  await codec.fetch("shop", bytes, null);
  return structuredClone(codec.value("shop", bytes));
}

for (const [union, value] of [[["double", "long"], { long: 2n ** 53n + 1n }], [["bytes", "string"], "text"], [["double", "int"], { int: 1 }]]) {
  test(`a new version leaves a value of ${union} in its branch`, async () => {
    const schema = record("Order", { value: union });

    assert.deepEqual(await readLater(schema, { value }, { ...schema, doc: "new", namespace: "other" }), { value });
  });
}

for (const [type, json, read] of [
  ['["null", "string"]', '"C"', "C"], ['["float", "null"]', "null", null], ['["long", "int"]', "1", { long: 1 }],
  ['["long", "double"]', "0.1", { double: 0.1 }], ['["int", "long"]', "1099511627776", { long: 2 ** 40 }],
  ['["long", "double"]', "1.0", { double: 1 }], ['"long"', "9223372036854775807", 2n ** 63n - 1n], ['"double"', '"NaN"', NaN],
  ['"float"', "0.1", Math.fround(0.1)], [JSON.stringify(decimal), '"12"', "125.94"], [JSON.stringify(place), "{}", { floor: 0 }],
]) {
  test(`a new field of ${type} has its default ${json}`, async () => {
    const after = `{"type": "record", "name": "Order", /* a comment */ "fields": [{"name": "a", "type": ${type}, "default": ${json}}]}`;

    assert.deepEqual(await readLater(record("Order", {}), {}, after, true), { a: read });
  });
}

test("a type that is used before its definition is written and read", async () => {
  const line = record("Line", { next: ["null", "Line"], unit: "Unit" });
  const unit = { type: "enum", name: "Unit", symbols: ["KG", "L"] };
  const { encode, decode } = codecFor(record("Order", { first: ["null", "Line"], last: line, unit }));
  const order = { first: { next: { next: null, unit: "L" }, unit: "KG" }, last: { next: null, unit: "L" }, unit: "L" };

  const bytes = await encode(order);

  assert.equal(bytes.toString("hex", 5), "0202000200000202");
  assert.deepEqual(plain(await decode(bytes)), order);
});

test("a schema is refused if it uses a type that it never defines", async () => {
  await assert.rejects(codecFor(record("Order", { unit: "Unit" })).encode({ unit: "KG" }), /shop\.Unit is not defined/);
});

test("decimals and times keep the scale and the unit that they were written with", async () => {
  assert.equal(await readLater(decimal, "12.34", { ...decimal, scale: 1 }, true), "12.34");
  assert.deepEqual(await readLater(time("millis"), 5_000, time("micros"), true), new Date(5_000));
});

test("a symbol that the stream's schema lacks stops only the messages that have it", async () => {
  const units = (...symbols) => ({ type: "enum", name: "Unit", symbols });

  assert.equal(await readLater(units("C", "F"), "C", units("C")), "C");
  await assert.rejects(readLater(units("C", "F"), "F", units("C")), InvalidMessage);
});

for (const [what, type, value] of [
  ["an unknown logical type", { type: "string", logicalType: "varchar" }, "a"],
  ["a decimal whose scale exceeds its precision", { ...decimal, precision: 64, scale: 127 }, Buffer.from([1])],
  ["a decimal with a negative scale", { ...decimal, scale: -2 }, Buffer.from([1])],
  ["a decimal that its fixed cannot hold", { ...decimal, type: "fixed", name: "F", size: 1 }, Buffer.from([1])],
  ["a logical type on the wrong type", { type: "string", logicalType: "date" }, "today"],
  ["a time that no Date holds", time("millis"), 2n ** 63n - 1n],
  ["a day that no Date holds", day, -(2 ** 31)],
]) {
  test(`${what} is read as it is stored`, async () => {
    const { encode, decode } = codecFor(type, true);

    assert.deepEqual(await decode(await encode(value)), value);
  });
}

test("a Date that was read is written as what it says now, in the unit of its field", async () => {
  const micros = codecFor(time("micros"), true);
  const date = await micros.decode(await micros.encode(1_001));
  const millis = codecFor(time("millis"));

  assert.equal(await millis.decode(await millis.encode(date)), 1);
  date.setTime(5);
  assert.deepEqual(await micros.encode(date), await micros.encode(5_000));
});

test("names that JavaScript's objects have are names like others", async () => {
  const fields = ["__proto__", "constructor", "toString"].map((name) => ({ name, type: names, default: {} }));
  const { encode, decode } = codecFor({ type: "error", name: "constructor", fields });
  const given = JSON.parse('{"__proto__": {"__proto__": "a"}, "constructor": {}, "toString": {}}');

  assert.deepEqual(Object.entries(await decode(await encode(given))), Object.entries(given));
  assert.deepEqual(await encode({}), await encode(JSON.parse('{"__proto__": {}}')));
});

test("a Map is written as a map", async () => {
  const { encode, decode } = codecFor(names);

  assert.deepEqual(await decode(await encode(new Map([["a", "b"]]))), { a: "b" });
});

test("records have a class that is named after them", async () => {
  const { encode, decode } = codecFor(record("Order", { to: place, from: ["Place", names] }));

  const order = await decode(await encode({ to: {}, from: { floor: 1 } }));

  assert.equal(order.constructor.name, "Order");
  assert.equal(order.from.unwrap().floor, 1);
});

test("a message is what its objects were when it was sent, also before the schema is known", async () => {
  const { encode } = codecFor(record("Order", { n: "int", data: "bytes", at: time("millis"), list: { type: "array", items: place } }));
  class Order {
    #n = 1;
    data = Buffer.from([1]);
    at = new Date(1);
    list = [{ floor: 1 }];
    get n() {
      return this.#n;
    }
    change() {
      this.#n = this.data[0] = this.list[0].floor = this.at.setTime(2);
    }
  }
  const order = new Order();
  const key = Buffer.from("a");

  const message = new Codec({ host: schemas.host }).message("shop", order, key);
  order.change();
  key.fill("b");

  assert.deepEqual(await message, { value: await encode(new Order()), key: Buffer.from("a") });
});

test("without a schema for keys, an object is no key", async () => {
  await assert.rejects(new Codec({ host: schemas.host }).message("shop", null, { id: 1 }), InvalidMessage);
});

for (const [name, type, value] of [
  ["a fraction in a long", "long", 21.9],
  ["a fraction in an int", ["null", "int"], 21.9],
  ["a time with a fraction in a plain long", "long", 1_800_000_000_123.9],
  ["seconds in a timestamp", time("millis"), 1_800_000_000.5],
  ["a number beyond 2^53 in a decimal", { ...decimal, precision: 30 }, 2 ** 64],
]) {
  test(`it refuses ${name}`, () => assert.rejects(async () => codecFor(record("Order", { a: type })).encode({ a: value }), InvalidMessage));
}

test("a timestamp with a fraction is cut to its unit, unless a branch holds it", async () => {
  const { encode, decode } = codecFor(record("Order", { a: time("millis"), b: [time("millis"), "double"] }));

  const { a, b } = await decode(await encode({ a: 1_800_000_000_123.9, b: 1_800_000_000_123.9 }));

  assert.deepEqual([a, b.double], [1_800_000_000_123, 1_800_000_000_123.9]);
});
