/**
 * Processes readings, with the faults that a real application has. Ctrl-C ends it, and nothing is lost.
 *
 * node examples/node/processor.js
 * messaging dlq list
 */
const { Consumer, InvalidMessage, Kafka, logLevel } = require("../../clients/node");
const { given } = require("./options");

const ABSOLUTE_ZERO = -273.15;

/** @param {import("../../clients/node").Message<import("./streams.mts").SensorData>} message */
function process(message, mended) {
  const { sensor_id, value, unit, metadata } = message.value;
  if (unit === "celsius" && value < ABSOLUTE_ZERO) throw new InvalidMessage(`${value} °C is colder than anything`);
  const { fault } = metadata ?? {};
  if (!mended && (fault === "always" || (fault === "once" && message.attempt === 1))) {
    throw new Error(`attempt ${message.attempt} fails on purpose`);
  }
  console.log(`${message.partition}:${message.offset} ${sensor_id} ${value}`);
}

async function main() {
  const { topic, brokers, registry, group, mended } = given({ group: "processor", mended: false });
  const consumer = new Consumer(topic, group, (message) => process(message, mended), {
    kafka: new Kafka({ brokers: brokers.split(","), logLevel: logLevel.WARN }),
    enableDLQ: true,
    enableRetries: true,
    enableCircuitBreaker: true,
    schemaRegistry: { host: registry },
    service: "processor.js",
    consumer: { sessionTimeout: 10_000 },
  });
  await consumer.run();
}

main();
