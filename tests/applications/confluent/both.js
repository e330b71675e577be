/**
 * Confluent's serializers beside our client for Node.js, for tests/system/schemas/test_languages.py.
 *
 * node both.js CLIENT BROKERS REGISTRY METERS VISITS. Each writes what the other reads; prints what was read.
 */
const { randomUUID } = require("node:crypto");

const { create, createFileRegistry, createMutableRegistry, fromBinary } = require("@bufbuild/protobuf");
const wkt = require("@bufbuild/protobuf/wkt");
const confluent = require("@confluentinc/schemaregistry");

const [client, brokers, host, meters, visits] = process.argv.slice(2);
const { ErrorHandlingService, Producer } = require(client);
const { Codec } = require(`${client}/dist/codec`);

const VALUE = confluent.SerdeType.VALUE;
const registry = () => new confluent.SchemaRegistryClient({ baseURLs: [host] });

/** What generated code has. */
async function generated() {
  const files = new Map([[wkt.file_google_protobuf_timestamp.proto.name, wkt.file_google_protobuf_timestamp.proto]]);
  const described = async (subject) => {
    const { schema, references = [] } = await (await fetch(`${host}/subjects/${encodeURIComponent(subject)}/versions/1?format=serialized`)).json();
    for (const { name } of references) files.set(name, await described(name));
    const file = fromBinary(wkt.FileDescriptorProtoSchema, Buffer.from(schema, "base64"));
    // Confluent's registry forgets the names of files.
    if (file.name === "default") file.name = subject;
    return file;
  };
  return createFileRegistry(await described(`${meters}-value`), (name) => files.get(name)).getMessage("lab.Meter");
}

async function main() {
  const Meter = await generated();
  const meter = create(Meter, { sensorId: "node", count: 2n ** 53n + 1n, geo: { lat: 1.5 } });
  const [kafka, options] = [{ "bootstrap.servers": brokers }, { schemaRegistry: { host } }];
  const [producer, codec] = [new Producer(kafka, options), new Codec({ host })];
  const read = { byConfluent: [], byUs: [] };

  for (const value of [meter, { sensor_id: "node", count: 2n ** 53n + 1n, geo: { lat: 1.5 } }]) {
    const { count, geo } = await new confluent.ProtobufDeserializer(registry(), VALUE, {}).deserialize(meters, (await codec.message(meters, value)).value);
    read.byConfluent.push(`${count} ${geo.lat}`);
    await producer.send(meters, value);
  }
  const ours = await codec.encode(`${visits}-value`, { id: "node", geo: { lat: 1.5 } });
  read.byConfluent.push((await new confluent.JsonDeserializer(registry(), VALUE, { validate: true }).deserialize(visits, ours)).id);

  for (const mode of [{ useLatestVersion: true }, { autoRegisterSchemas: true }]) {
    const serializer = new confluent.ProtobufSerializer(registry(), VALUE, { ...mode, registry: createMutableRegistry(Meter) });
    await producer.sendBytes(meters, await serializer.serialize(meters, meter));
  }
  const json = new confluent.JsonSerializer(registry(), VALUE, { useLatestVersion: true, validate: true });
  await producer.sendBytes(visits, await json.serialize(visits, { id: "node", geo: { lat: 1.5 } }));
  await producer.send(meters, { sensor_id: "last" });
  await producer.send(visits, { id: "last" });
  await producer.close();

  for (const topic of [meters, visits]) {
    const service = new ErrorHandlingService(kafka, options);
    await service.consume(topic, randomUUID(), (message) => {
      const { value } = message;
      if ((value.sensor_id ?? value.id) === "last") service.stop();
      else read.byUs.push(topic === visits ? value.id : `${value.sensor_id} ${value.count} ${message.valueAs(Meter).geo.lat}`);
    });
  }
  console.log(JSON.stringify(read));
}

main();
