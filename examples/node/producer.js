/** One reading, written with the schema of its handle: node examples/node/producer.js */
const { Kafka, Producer } = require("../../clients/node");
const { SENSOR_DATA } = require("./streams.mts");

async function main() {
  const producer = new Producer(new Kafka({ clientId: "iot-platform-client", brokers: ["localhost:9092"] }));
  await producer.send(SENSOR_DATA, {
    sensor_id: "temp-01",
    timestamp: Date.now(),
    value: 23.5,
    unit: "celsius",
    location: "room-101",
    metadata: null,
  });
  await producer.close();
}

main();
