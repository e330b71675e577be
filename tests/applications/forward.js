/** Forwards the offsets of a topic's messages under one key. In the middle, it prints a line and waits for one. */
const { readSync, writeSync } = require("node:fs");

const { Consumer, Producer } = require("../../clients/node");

const [kafka, topic, count] = JSON.parse(process.argv[2]);
const producer = new Producer(kafka);
let hasWaited = false;

function forward({ offset }) {
  if (Number(offset) === count / 2 && !hasWaited) {
    writeSync(1, "in the middle\n");
    hasWaited = readSync(0, Buffer.alloc(1)) > 0;
  }
  const delivery = producer.sendBytes(`${topic}-out`, offset, "one");
  if (Number(offset) === count - 1) delivery.then(() => consumer.stop(), () => undefined);
  return delivery;
}

const consumer = new Consumer(topic, topic, forward, { kafka, plain: true });
consumer.run().then(() => producer.close());
