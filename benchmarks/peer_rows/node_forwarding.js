/** Forwards a topic's messages one by one or in batches, and prints the microseconds on the clock for each but the first tenth. */
const { randomUUID } = require("node:crypto");

const { Consumer, Producer } = require("../../clients/node");

const { brokers, source, target, messages, batchSize } = JSON.parse(process.argv[2]);
const kafka = { "bootstrap.servers": brokers };
const producer = new Producer(kafka);
const first = Math.floor(messages / 10);
let count = 0;
let began;

function one({ value, key }) {
  if (++count === first) began = performance.now();
  if (count === messages) {
    console.log(String(((performance.now() - began) * 1000) / (messages - first)));
    void consumer.stop();
  }
  return producer.sendBytes(target, value, key);
}

const options = { kafka, plain: true, enableDLQ: false, ...(batchSize && { batchSize }) };
const consumer = new Consumer(source, randomUUID(), batchSize ? (batch) => batch.map(one) : one, options);
void consumer.run().then(() => producer.close());
