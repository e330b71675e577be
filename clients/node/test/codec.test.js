/** Every broken record goes where it belongs, and a broken registry is no message's fault. */
const assert = require("node:assert/strict");
const { afterEach, beforeEach, test } = require("node:test");

const { Codec, MEMORY, PATIENCE } = require("../dist/codec");
const { InvalidMessage, RegistryError, Unreadable } = require("../dist/errors");
const { classOf } = require("../dist/letters");
const { Reading } = require("../dist/consuming/reading");
const { broken, record, registry } = require("./registry");

const GOOD = {
  sensor_id: "s-1",
  timestamp: 1_797_720_000_000,
  value: 23.5,
  unit: "celsius",
  location: "room",
  metadata: { a: "b" },
};
const plain = (value) => JSON.parse(JSON.stringify(value));

let schemas, codec, now;

beforeEach(async () => {
  schemas = await registry();
  now = 1_000_000;
  codec = new Codec({ host: schemas.host }, () => now);
});
afterEach(() => schemas.close());

async function read(data, topic = "sensor-data") {
  await codec.fetch(topic, data, null);
  return codec.value(topic, data);
}

async function keyOf(topic, data) {
  await codec.fetch(topic, null, data);
  return codec.key(topic, data);
}

/** What is thrown once it is clear that no schema will come. */
async function refusal(data) {
  for (;;) {
    try {
      return await read(data);
    } catch (error) {
      if (!(error instanceof RegistryError)) return error;
      now += PATIENCE;
    }
  }
}

test("a good record is read", async () => {
  assert.deepEqual(plain(await read(record(broken.good))), GOOD);
  assert.deepEqual(plain(await read(record(broken.good), "sensor-data.dlq.poison")), GOOD);
});

test("where one registry does not answer, or is out of order, the next one is asked", async () => {
  const sick = await registry();
  sick.instead = [503, ""];
  const gone = await registry();
  gone.close();
  codec = new Codec({ host: [gone.host, sick.host, schemas.host].join(", ") }, () => now);

  assert.deepEqual(plain(await read(record(broken.good))), GOOD);
  sick.close();
});

for (const { what, data, to } of broken.records.slice(1)) {
  test(`${what} belongs to ${to}`, async () => {
    const error = await refusal(record(data));

    assert.ok(error instanceof Unreadable || error instanceof InvalidMessage, String(error));
    assert.equal(classOf(error), to);
  });
}

for (const answer of [
  [500, "{}"], [503, ""], [401, '{"error_code": 401}'],
  [404, "<html>a proxy</html>"], [200, "<html>log in</html>"], [200, "{}"], [200, "[]"],
]) {
  test(`a registry that answers ${answer} is no message's fault`, async () => {
    schemas.instead = answer;
    for (let time = 0; time < 2; time++) {
      await assert.rejects(read(record(broken.good)), RegistryError);
      now += MEMORY;
    }
    schemas.instead = undefined;

    assert.deepEqual(plain(await read(record(broken.good))), GOOD);
  });
}

test("an absent schema is not asked for each time, and not forgotten for ever", async () => {
  const late = record(broken.good.replace("VALUE", "00000009"));
  assert.ok((await refusal(late)) instanceof Unreadable);
  const { asked } = schemas;
  assert.ok((await refusal(late)) instanceof Unreadable);
  assert.equal(schemas.asked, asked);
  schemas.schemas[9] = schemas.schemas[7];
  now += MEMORY;

  assert.deepEqual(plain(await read(late)), GOOD);
});

const field = (type) => JSON.stringify({ type: "record", name: "SensorData", fields: [{ name: "f", type }] });

for (const [what, schema, data] of [
  ["nulls", field({ type: "array", items: "null" }), "feffffff0f"],
  ["empty records", field({ type: "array", items: { type: "record", name: "E", fields: [] } }), "feffffff0f"],
  ["nested records", field({ type: "record", name: "T", fields: [{ name: "more", type: ["null", "T"] }] }), `${"02".repeat(500_000)}00`],
]) {
  test(`a few bytes that stand for more ${what} than fit are refused`, async () => {
    schemas.schemas[9] = schema;

    assert.ok((await refusal(Buffer.from(`0000000009${data}`, "hex"))) instanceof Unreadable);
  });
}

test("numbers beyond 2^53 are whole", async () => {
  const large = { ...GOOD, timestamp: 1_797_720_000_000_000_001n };

  const found = await read(await codec.encode("sensor-data-value", large));

  assert.equal(found.timestamp, large.timestamp);
});

test("what does not fit is refused by its field", async () => {
  for (const [changed, told] of [
    [{ value: "hot" }, /value is "hot", and takes "double"/],
    [{ vlue: 1 }, /no field vlue/],
    [{ unit: undefined }, /unit is undefined/],
  ]) {
    await assert.rejects(codec.encode("sensor-data-value", { ...GOOD, ...changed }), told);
  }
});

test("an error at a first message names the way on", async () => {
  await assert.rejects(async () => codec.message("plain", GOOD), /sendBytes/);
  await assert.rejects(async () => codec.message("sensor-data", { ...GOOD, city: "Delft" }), /city.*version \d+ of sensor-data-value.*restart/);
  assert.throws(() => codec.value("sensor-data", Buffer.from([2])), /without a schema id.*serializer/);
});

test("a key is read by its own schema, or as it is", async () => {
  assert.deepEqual(plain(await keyOf("sensor-data", record("00 KEY 06732d31"))), { sensor_id: "s-1" });
  assert.equal(await keyOf("sensor-data", Buffer.from("s-1")), "s-1");
  assert.deepEqual(await keyOf("sensor-data", Buffer.from([255])), Buffer.from([255]));
  assert.equal(await keyOf("sensor-data", null), null);
});

test("without a schema for keys, a key is never decoded, whatever it begins with", async () => {
  for (const number of [7n, 16_777_216n, 20_000_000n, 4_000_000_123n, 1_760_000_000_000n]) {
    const bytes = Buffer.alloc(8);
    bytes.writeBigInt64BE(number);

    assert.deepEqual(await keyOf("orders", bytes), bytes);
  }
  assert.deepEqual(await keyOf("orders", record("00 KEY 06732d31")), record("00 KEY 06732d31"));
  assert.equal(schemas.asked, 2, "one request for each subject, none for an id");
});

test("a key that does not fit the schema that it names is bytes", async () => {
  const windowed = record("00 KEY 06732d31 00000199c82cc000");

  assert.deepEqual(await keyOf("sensor-data", windowed), windowed);
});

test("a registry that limits its clients is asked again when it says, and not before", async () => {
  schemas.first = [[429, "", { "retry-after": "1" }], [429, ""]];
  const began = Date.now();

  assert.deepEqual(plain(await read(record(broken.good))), GOOD);
  assert.ok(Date.now() - began >= 1000);
  assert.equal(schemas.asked, 4);
});

for (const later of ["3600", new Date(Date.now() + 3_600_000).toUTCString()]) {
  test(`a registry that says to wait until ${/^\d+$/.test(later) ? "seconds have passed" : "a date"} is no message's fault, and is left alone`, async () => {
    schemas.first = [[429, "", { "retry-after": later }]];

    for (let time = 0; time < 2; time++) await assert.rejects(read(record(broken.good)), RegistryError);
    assert.equal(schemas.asked, 1);
  });
}

test("a consumer that stops does not wait for such a registry", async () => {
  schemas.first = [[429, "", { "retry-after": "50" }]];
  codec = new Codec({ host: schemas.host }, undefined, false, AbortSignal.timeout(50));

  await assert.rejects(read(record(broken.good)), /stopped/);
});

test("a copy without subjects is decoded by the ids in its messages", async () => {
  const reading = new Reading(codec, false);
  const value = record(broken.good);
  const key = (await codec.message("sensor-data", GOOD, null)).key;
  reading.withoutQueues.add("copy");

  await reading.fetch("copy", value, key);

  assert.deepEqual(plain(reading.value("copy", value)), GOOD);
  assert.deepEqual(plain(reading.key("copy", key)), { sensor_id: "s-1" });
  assert.equal(String(reading.value("copy", Buffer.from("hello"))), "hello");
});
