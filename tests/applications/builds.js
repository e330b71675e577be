/**
 * node builds.js REGISTRY. Takes streams on standard input, each with its builds and with messages in hex. Each build
 * starts anew and writes its value, by name and by handle. Prints those messages, and what each reader gets of the given ones.
 */
const { readFileSync } = require("node:fs");

const { Codec } = require("../../clients/node/dist/codec");
const { StreamHandle } = require("../../clients/node/dist/streamHandle");

const started = () => new Codec({ host: process.argv[2] });

async function written(codec, topic, value) {
  return (await codec.message(topic, value, "k")).value.toString("hex");
}

async function read(codec, topic, messages) {
  const values = [];
  for (const bytes of messages.map((hex) => Buffer.from(hex, "hex"))) {
    await codec.fetch(topic, bytes, null);
    values.push(codec.value(topic, bytes));
  }
  return values;
}

async function run({ topic, builds, messages }) {
  const result = { writtenByName: [], writtenByHandle: [], readByName: await read(started(), topic, messages), readByHandle: [] };
  for (const { definition, value } of builds) {
    const handle = new StreamHandle(definition);
    result.writtenByName.push(await written(started(), topic, value));
    result.writtenByHandle.push(await written(started().writerOf(handle), topic, value));
    result.readByHandle.push(await read(started().readerOf(handle), topic, messages));
  }
  return result;
}

void Promise.all(JSON.parse(readFileSync(0, "utf8")).map(run)).then((results) => console.log(JSON.stringify(results)));
