/** The handler under the consumer's rules, with neither Kafka nor a database. */

const assert = require("node:assert/strict");
const { test } = require("node:test");

const { deliverBatches, message } = require("iot-platform-messaging/testing");

const { store } = require("./sink");

const READING = { timestamp: 1_800_000_000_000, value: 21.5, unit: "celsius" };
const FAULTS = { "a shutdown": "57P01", "a missing table": "42P01", "a wrong password": "28P01", "a new required column": "23502" };

const databaseError = (code) => Object.assign(new Error("refused"), { code });

/** Keeps the sensors of each statement, and refuses a NUL as PostgreSQL does. */
class FakeDatabase {
  batches = [];

  async query(statement, [rows]) {
    const sensors = JSON.parse(rows).map((row) => row.sensor_id);
    if (sensors.some((sensor) => sensor.includes("\0"))) throw databaseError("22P05");
    this.batches.push(sensors);
  }
}

function deliverTo(database, sensors) {
  const messages = sensors.map((sensor) => message({ ...READING, sensor_id: sensor }, { key: sensor }));
  return deliverBatches((batch) => store(database, batch), messages, { size: 500 });
}

test("store writes a batch with one statement", async () => {
  const database = new FakeDatabase();

  await deliverTo(database, ["a", "b", "c"]);

  assert.deepEqual(database.batches, [["a", "b", "c"]]);
});

test("store makes a dead letter of only the refused row", async () => {
  const database = new FakeDatabase();

  const result = await deliverTo(database, ["a", "b\0", "c"]);

  const letters = result.deadLetters.map((letter) => [letter.message.value.sensor_id, letter.errorClass]);
  assert.deepEqual(letters, [["b\0", "validation_error"]]);
  assert.deepEqual(database.batches, [["a"], ["c"]]);
});

for (const [fault, code] of Object.entries(FAULTS)) {
  test(`store lets all readings wait after ${fault}`, async () => {
    const result = await deliverTo({ query: () => Promise.reject(databaseError(code)) }, ["a", "b"]);

    assert.equal(result.waiting.length, 2);
    assert.deepEqual(result.deadLetters, []);
  });
}
