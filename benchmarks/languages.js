/** The part of languages.py in Node.js: node languages.js CLIENT REGISTRY TOPIC KIND HEX RECORDS */
const confluent = require("@confluentinc/schemaregistry");

const [client, host, topic, kind, hex, records] = process.argv.slice(2);
const { Codec } = require(`${client}/dist/codec`);
const RECORDS = Number(records);

async function each(read) {
  for (let number = 0; number < RECORDS; number++) await read();
  const began = process.cpuUsage();
  for (let number = 0; number < RECORDS; number++) await read();
  const { user, system } = process.cpuUsage(began);
  return (user + system) / RECORDS;
}

async function main() {
  const [bytes, codec] = [Buffer.from(hex, "hex"), new Codec({ host })];
  const Deserializer = kind === "JSON" ? confluent.JsonDeserializer : confluent.ProtobufDeserializer;
  const bare = new Deserializer(new confluent.SchemaRegistryClient({ baseURLs: [host] }), confluent.SerdeType.VALUE, { validate: true });
  await codec.fetch(topic, bytes, null);
  console.log(JSON.stringify({ bare: await each(() => bare.deserialize(topic, bytes)), messaging: await each(() => codec.value(topic, bytes)) }));
}

main();
