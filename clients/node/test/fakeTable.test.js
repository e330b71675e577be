/** A handler gets a table with given contents, and a table's failure is never its message's fault. */
const assert = require("node:assert/strict");
const { join } = require("node:path");
const { test } = require("node:test");

const { StreamHandle, Table } = require("../dist");
const { KEY_BYTES, NewestValues } = require("../dist/table/newestValues");
const { deliver, fakeTable, message } = require("../dist/testing");

const fields = [
  { name: "most", type: "int" },
  { name: "unit", type: "string", default: "celsius" },
];
const value = { type: "AVRO", schema: JSON.stringify({ type: "record", name: "Limit", fields }) };
const LIMITS = new StreamHandle({ name: "limits", version: 1, value, key: null });

test("a fake table reads like a Map, with the schema's defaults", async () => {
  const table = await fakeTable(LIMITS, Object.entries({ a: { most: 1 }, gone: null }));
  await table.wait();
  table.get("a").most = 2;

  assert.deepEqual(JSON.parse(JSON.stringify([...table])), [["a", { most: 1, unit: "celsius" }]]);
  assert.deepEqual([table.has("a"), table.get("gone"), table.size], [true, undefined, 1]);
  await assert.rejects(fakeTable(LIMITS, [["a", { least: 1 }]]), { name: "InvalidMessage" });
});

test("a fake table takes a name and record keys", async () => {
  const reading = { sensor_id: "s1", timestamp: 1, value: 21.5, unit: "celsius" };

  const table = await fakeTable("sensor-data", [[{ sensor_id: "s1" }, reading]], { schemas: join(__dirname, "../../../schemas") });

  assert.deepEqual([[...table.keys()][0].sensor_id, table.get("s1").value], ["s1", 21.5]);
});

test("a broken table ends the consumer and makes no dead letter", async () => {
  const table = await fakeTable(LIMITS);
  await table.close();

  await assert.rejects(deliver(({ key }) => table.get(key), [message(1, { key: "a" })]), { name: "BrokenTable" });
});

test("a table names all wrong arguments", () => {
  assert.throws(() => new Table("", { maxBytes: 0, maxStalenessMs: 0 }), /no topic.*maxBytes.*maxStalenessMs/);
  assert.throws(() => new Table(["a", "b"]), TypeError);
});

test("a tombstone is kept until all earlier writes are read", () => {
  const values = new NewestValues();
  values.put("moved", { partition: 1, offset: 0, timestamp: 200, value: null });
  values.put("gone", { partition: 1, offset: 1, timestamp: 200, value: null });

  values.forgetTombstones(10, 5);
  values.put("moved", { partition: 0, offset: 0, timestamp: 100, value: "old" });
  values.forgetTombstones(20, 15);

  assert.deepEqual([values.newest.size, values.bytes], [0, 2 * (KEY_BYTES + "moved".length) + "old".length]);
});
