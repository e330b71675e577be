/** An application that writes messages all the time until it is told to stop, as `sender.py` does in Python. */
const assert = require("node:assert/strict");
const { setTimeout: sleep } = require("node:timers/promises");

const { Producer } = require("../../clients/node");

const TICK_MS = 100;
const SENSORS = 50;
const PAUSE_SECONDS = 0.5;

async function main() {
  const [topic, brokers, registry, rate] = process.argv.slice(2);
  const producer = brokers
    ? new Producer({ "bootstrap.servers": brokers }, { schemaRegistry: { host: registry } })
    : new Producer();
  const acknowledged = [];
  const refused = {};
  const pauses = [];
  let last = Infinity; // there is no pause before the first
  let sent = 0;
  let stopping = false;
  const done = (number, error) => {
    const now = Date.now() / 1000;
    if (now - last > PAUSE_SECONDS) pauses.push([last, now - last]);
    last = now;
    if (error) refused[number] = String(error);
    else acknowledged.push(number);
  };
  process.on("SIGTERM", () => (stopping = true));
  const began = Date.now();
  while (!stopping) {
    await sleep(TICK_MS);
    const due = Math.floor(((Date.now() - began) * rate) / 1000);
    for (; sent < due; sent++) {
      const number = sent;
      const sensor_id = `sensor-node-${number % SENSORS}`;
      const reading = { sensor_id, timestamp: number, value: 20, unit: "celsius", location: null, metadata: null };
      producer.send(topic, reading).then(
        () => done(number),
        (error) => done(number, error),
      );
    }
  }
  await producer.close();
  assert.equal(acknowledged.length + Object.keys(refused).length, sent, "nobody knows what became of some");
  console.log(JSON.stringify({ acknowledged, refused, pauses }));
}

main();
