/** The jobs of node.py with our client. */
const assert = require("node:assert/strict");
const { randomUUID } = require("node:crypto");

const { Consumer, Producer, StreamHandle, Table } = require("../../clients/node");

function streamOf({ topic, schema, byHandle }) {
  return byHandle ? new StreamHandle({ name: topic, version: 1, value: schema, key: null }) : topic;
}

function connectionOf({ brokers, registry }) {
  return { kafka: { "bootstrap.servers": brokers }, schemaRegistry: { url: registry } };
}

/** Returns a function that sends so many messages, and resolves to the number of their acknowledgements. */
function sender(job) {
  const { values, tracing = false } = job;
  const { kafka, schemaRegistry } = connectionOf(job);
  const producer = new Producer(kafka, { schemaRegistry, tracing });
  const stream = streamOf(job);
  // Without other work, the producer would disconnect between the rounds.
  setInterval(() => undefined, 60_000);
  return async (count) => {
    const deliveries = [];
    for (let number = 0; number < count; number++) {
      const value = values[number % values.length];
      deliveries.push(producer.send(stream, value, { key: value.sensor_id }));
    }
    return (await Promise.all(deliveries)).length;
  };
}

async function consume(job) {
  const { messages, concurrency, tracing = false } = job;
  let count = 0;
  const handle = ({ value }) => {
    if (value.sensor_id && ++count === messages) void consumer.stop();
  };
  const consumer = new Consumer(streamOf(job), randomUUID(), handle, { ...connectionOf(job), tracing, ...(concurrency && { concurrency }) });
  await consumer.run();
  return count;
}

/** A table decodes a value when it is asked for, so this asks for each. */
async function table(job) {
  await using loaded = new Table(job.topic, connectionOf(job));
  await loaded.wait();
  assert(loaded.values().every((value) => value.sensor_id));
  return loaded.size;
}

module.exports = { sender, consume, table };
