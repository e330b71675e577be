/**
 * The same as reader.py for Node.js: with clients/node, or with a bare loop over the same Kafka client.
 *
 * node benchmarks/reader.js messaging|bare BROKERS REGISTRY TOPIC SKIP RECORDS
 */
const { randomUUID } = require("node:crypto");

const { ErrorHandlingService } = require("../clients/node");
const { library } = require("../clients/node/dist/library");
const { meter } = require("./meter");

async function withErrorHandling(settings, host, topic, skip, records) {
  const service = new ErrorHandlingService(settings, { schemaRegistry: { host } });
  const count = meter(skip, records, () => service.stop());
  await service.consume(topic, randomUUID(), (message) => void (message.value.sensor_id && count()));
}

/** As the library's own documentation has it, but for taking many records at once, which is faster. */
function bare(settings, host, topic, skip, records) {
  const { SchemaRegistry } = require("@kafkajs/confluent-schema-registry");
  const registry = new SchemaRegistry({ host });
  // With more, most records would be fetched before the measurement begins.
  const ahead = { "queued.min.messages": 10_000 };
  const consumer = new (library().KafkaConsumer)(
    { ...settings, ...ahead, "fetch.queue.backoff.ms": 10, "group.id": randomUUID() },
    { "auto.offset.reset": "earliest" },
  );
  let isOver = false;
  const count = meter(skip, records, () => (isOver = true));
  const read = () =>
    consumer.consume(500, async (error, messages) => {
      for (const { value } of messages ?? []) if ((await registry.decode(value)).sensor_id) count();
      if (isOver) consumer.disconnect();
      else read();
    });
  consumer.setDefaultConsumeTimeout(100);
  consumer.connect({}, () => {
    consumer.subscribe([topic]);
    read();
  });
}

const [kind, brokers, host, topic, skip, records] = process.argv.slice(2);
const settings = { "bootstrap.servers": brokers };
({ messaging: withErrorHandling, bare })[kind](settings, host, topic, Number(skip), Number(records));
