/** Writes numbered messages steadily until its standard input closes, as `gateway.py` does in Python. */
const { setTimeout: sleep } = require("node:timers/promises");

const { Producer } = require("../../clients/node");

const KEYS = 50;

async function main({ kafka, topic, rate, size, burst = 0, every, bad }) {
  const producer = new Producer(kafka);
  const results = [];
  const began = performance.now();
  process.stdin.resume();
  while (!process.stdin.readableEnded) {
    for (let number = results.length; number < burst + ((performance.now() - began) * rate) / 1000; number++) {
      const faults = every && number % every === every - 1 ? bad : {};
      const value = Buffer.from(String(number).padEnd(faults.size ?? size));
      const key = faults.keyless ? null : Buffer.from(String(number % KEYS));
      const sentAt = performance.now();
      const result = (error) => [error, (performance.now() - sentAt) / 1000];
      const sent = producer.sendBytes(topic, value, key, {}, { timestamp: Date.now() + (faults.ahead ?? 0) });
      results.push(sent.then(() => result(null), ({ name }) => result(name)));
    }
    await sleep(5);
  }
  await producer.close();
  console.log(JSON.stringify(await Promise.all(results)));
}

main(JSON.parse(process.argv[2]));
