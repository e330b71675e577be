/** The producer of in_flight.py in Node.js. It prints the messages a second of each turn. */
const { Producer } = require("../clients/node");

const READING = { timestamp: 1_797_720_000_000, value: 21.5, unit: "celsius" };
const WARM_UP = 1000;

const write = (producer, topic, length) =>
  Promise.all(Array.from({ length }, (_, number) => producer.send(topic, { ...READING, sensor_id: `sensor-${number % 97}` })));

async function main({ turns, registry, topic, burst, seconds }) {
  for (const kafka of turns) {
    const producer = new Producer(kafka, { schemaRegistry: registry });
    await write(producer, topic, WARM_UP);
    const began = performance.now();
    const elapsed = () => (performance.now() - began) / 1000;
    let sent = 0;
    for (; elapsed() < seconds; sent += burst) await write(producer, topic, burst);
    console.log(String(sent / elapsed()));
    await producer.close();
  }
}

main(JSON.parse(process.argv[2]));
