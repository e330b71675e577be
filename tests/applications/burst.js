/**
 * Sends messages without waiting, and prints the offset or the error of each.
 *
 * node burst.js BROKERS TOPIC, with a list of [key, size] as JSON on standard input. Each value begins with its number.
 */
const { readFileSync } = require("node:fs");

const { Producer } = require("../../clients/node");

async function main(brokers, topic) {
  const producer = new Producer({ "bootstrap.servers": brokers });
  const sent = JSON.parse(readFileSync(0, "utf8")).map(([key, size], number) =>
    producer
      .sendBytes(topic, Buffer.from(String(number).padEnd(size)), key === null ? null : Buffer.from(key))
      .then(Number, (error) => error.name),
  );
  await producer.close();
  console.log(JSON.stringify(await Promise.all(sent)));
}

main(...process.argv.slice(2));
