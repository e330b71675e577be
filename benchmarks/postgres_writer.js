/**
 * The same as postgres_writer.py for Node.js.
 *
 * node benchmarks/postgres_writer.js single|batches|bare TOPIC SKIP ROWS
 */

const { randomUUID } = require("node:crypto");
const { readFileSync } = require("node:fs");
const { promisify } = require("node:util");

const { Pool } = require("pg");

const { ErrorHandlingService } = require("../clients/node");
const { library } = require("../clients/node/dist/library");
const { Type } = require("../clients/node/node_modules/avsc");
const { INSERT, asJson, store } = require("../examples/postgres/sink");
const { meter } = require("./meter");

const BATCH = 500;
const INSERT_ONE = "INSERT INTO readings VALUES ($1, to_timestamp($2 / 1000.0), $3, $4, $5, $6) ON CONFLICT DO NOTHING";

/** One plain INSERT a message. */
async function single(database, topic, skip, rows) {
  const service = new ErrorHandlingService();
  const count = meter(skip, rows, () => service.stop());
  await service.consume(topic, randomUUID(), async (message) => {
    await database.query(INSERT_ONE, Object.values(message.value));
    count();
  });
}

/** The example's handler. */
async function batches(database, topic, skip, rows) {
  const service = new ErrorHandlingService();
  const count = meter(skip, rows, () => service.stop());
  const handle = async (messages) => {
    await store(database, messages);
    messages.forEach(count);
  };
  await service.consumeBatches(topic, randomUUID(), handle, { size: BATCH, waitMs: 200 });
}

/** The example's statement after librdkafka and avsc, with no registry and no error handling. */
async function bare(database, topic, skip, rows) {
  const type = Type.forSchema(JSON.parse(readFileSync("schemas/sensor-data.avsc", "utf8")));
  const settings = {
    "bootstrap.servers": process.env.KAFKA_BOOTSTRAP_SERVERS,
    "group.id": randomUUID(),
    "fetch.queue.backoff.ms": 10, // by default, it rests for a second once its queue was full
  };
  const consumer = new (library().KafkaConsumer)(settings, { "auto.offset.reset": "earliest" });
  const consume = promisify(consumer.consume).bind(consumer);
  let isOver = false;
  const count = meter(skip, rows, () => (isOver = true));
  consumer.setDefaultConsumeTimeout(200);
  await promisify(consumer.connect).call(consumer, {});
  consumer.subscribe([topic]);
  while (!isOver) {
    const readings = (await consume(BATCH)).map((record) => type.decode(record.value, 5).value);
    await database.query(INSERT, [asJson(readings)]);
    readings.forEach(count);
  }
  consumer.disconnect();
}

const [side, topic, skip, rows] = process.argv.slice(2);
const database = new Pool({ max: 1 });
const write = { single, batches, bare }[side];
write(database, topic, Number(skip), Number(rows)).finally(() => database.end());
