/** The same as contract.py for Node.js. */
const { readFileSync } = require("node:fs");

const { ErrorHandlingService, Producer } = require("../../clients/node");
const { FakeProducer } = require("../../clients/node/dist/testing");

const READING = { sensor_id: "s", timestamp: 1, value: 1.5, unit: "celsius" };

function begin(producer, topic, number, { bytes, key, headers: given, date, ...options }) {
  if (date) options.timestamp = new Date(date);
  const headers = { number: String(number), ...given };
  if (bytes === undefined) return producer.send(topic, READING, { key, headers, ...options });
  return producer.sendBytes(topic, Buffer.from(bytes), key ? Buffer.from(key) : null, headers, options);
}

async function send({ schemas, kafka, topic, bursts, inject: injected }) {
  const inject = (carrier) => Object.assign(carrier, injected);
  const producer = schemas ? new FakeProducer(schemas, { inject }) : new Producer(kafka, { inject });
  const refusal = (error) => ({ error: error.name, text: error.message });
  const results = [];
  for (const burst of bursts) {
    const sent = burst.map((message, index) => begin(producer, topic, results.length + index, message).then(Number, refusal));
    results.push(...(await Promise.all(sent)));
  }
  await producer.close();
  const pairs = (headers) => Object.entries(headers).flatMap(([name, texts]) => [texts].flat().map((text) => [name, String(text)]));
  const messages = schemas ? await producer.messages(topic) : [];
  return { results, records: messages.map((read) => [read.partition, Number(read.offset), read.timestamp, pairs(read.headers)]) };
}

async function stop({ topic, size, at, fails }) {
  const service = new ErrorHandlingService();
  const calls = [];
  const handle = async (given) => {
    calls.push([given].flat().map(({ offset }) => Number(offset)));
    if (!calls.at(-1).includes(at)) return;
    await service.stop();
    if (fails) throw new Error("not now");
  };
  await (size ? service.consumeBatches(topic, topic, handle, { size, waitMs: 60_000 }) : service.consume(topic, topic, handle));
  return calls;
}

({ send, stop })[process.argv[2]](JSON.parse(readFileSync(0, "utf8"))).then((outcome) => console.log(JSON.stringify(outcome)));
