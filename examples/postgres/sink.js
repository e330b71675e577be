/**
 * Writes readings into PostgreSQL in batches: node sink.js [STREAM]
 *
 * PGHOST, PGPORT, PGUSER, PGPASSWORD and PGDATABASE name the database.
 */

const { readFileSync } = require("node:fs");
const { join } = require("node:path");

const { ErrorHandlingService, InvalidMessage, Unavailable } = require("iot-platform-messaging");
const { Pool } = require("pg");

const INSERT = readFileSync(join(__dirname, "insert.sql"), "utf8");

/** Returns the parameter of insert.sql. Numbers go as text, because JSON has neither NaN nor BigInt. */
function asJson(readings) {
  const rows = readings.map(({ sensor_id, timestamp, value, unit, location, metadata }) => ({
    sensor_id,
    timestamp: String(timestamp),
    value: String(value),
    unit,
    location,
    metadata,
  }));
  return JSON.stringify(rows);
}

/** Whether a value is invalid (22), breaks a named constraint (23), or is too large (54000). */
function isAboutARow({ code = "", constraint }) {
  return code.startsWith("22") || code === "54000" || (code.startsWith("23") && Boolean(constraint));
}

/** Inserts a batch. After InvalidMessage, the consumer calls it with parts to find the refused rows. */
async function store(database, messages) {
  const rows = asJson(messages.map((message) => message.value));
  try {
    await database.query(INSERT, [rows]);
  } catch (cause) {
    if (isAboutARow(cause)) throw new InvalidMessage(`PostgreSQL refuses the reading: ${cause.message}`, { cause });
    // Also a missing table or a wrong password: no reading is at fault, so all of them wait.
    throw new Unavailable(`cannot write to PostgreSQL: ${cause.message || cause.code}`, { cause });
  }
}

/** Runs until Ctrl-C or SIGTERM. */
async function main(stream = "sensor-data") {
  const database = new Pool({ connectionTimeoutMillis: 10_000, keepAlive: true, keepAliveInitialDelayMillis: 10_000 });
  // Without a listener, the loss of an idle connection would end the process.
  database.on("error", (error) => console.warn(`lost a connection to PostgreSQL: ${error.message}`));
  const kafka = { "session.timeout.ms": 10_000 }; // after a kill, the next process waits this long
  const service = new ErrorHandlingService(kafka, { service: "postgres-sink" });
  try {
    await service.consumeBatches(stream, "warehouse", (messages) => store(database, messages), { size: 500, waitMs: 200 });
  } finally {
    await database.end();
  }
}

module.exports = { INSERT, asJson, store };
if (require.main === module) main(process.argv[2]);
