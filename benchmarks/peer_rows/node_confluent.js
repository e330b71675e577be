/**
 * The jobs of node.py with Confluent's client and serializers. It uses the client's API with callbacks, which needs less
 * processor time than that with promises. Like ours, it validates JSON in both directions.
 */
const assert = require("node:assert/strict");
const { randomUUID } = require("node:crypto");
const { createRequire } = require("node:module");
const { promisify } = require("node:util");

const { KafkaConsumer, Producer } = require("../../clients/node/librdkafka/node_modules/@confluentinc/kafka-javascript");

const LANGUAGES = { AVRO: "Avro", PROTOBUF: "Protobuf", JSON: "Json" };
const BATCH = 500;

function load({ packages }, name) {
  return createRequire(`${packages}/`)(name);
}

/** `kind` is Serializer or Deserializer. */
function serdeOf(job, kind, options = {}) {
  const confluent = load(job, "@confluentinc/schemaregistry");
  const registry = new confluent.SchemaRegistryClient({ baseURLs: [job.registry] });
  const settings = { validate: true, subjectNameStrategyType: confluent.SubjectNameStrategyType.TOPIC, ...options };
  return new confluent[LANGUAGES[job.schema.type] + kind](registry, confluent.SerdeType.VALUE, settings);
}

/** The values as generated code has them, and a registry with their type. */
function generated(job) {
  const { createFileRegistry, createMutableRegistry, fromBinary, fromJson } = load(job, "@bufbuild/protobuf");
  const file = fromBinary(load(job, "@bufbuild/protobuf/wkt").FileDescriptorProtoSchema, Buffer.from(job.schema.schema, "base64"));
  const [type] = createFileRegistry(file, () => undefined).getFile(file.name).messages;
  return { values: job.values.map((value) => fromJson(type, value)), registry: createMutableRegistry(type) };
}

/** The spans that our client makes, written with OpenTelemetry's API. */
function spansOf({ topic }) {
  const { context, propagation, ROOT_CONTEXT, SpanKind, trace } = require("../../tests/node/tracing").api;
  const tracer = trace.getTracer("peer");
  const attributesOf = (operation) => ({
    "messaging.system": "kafka",
    "messaging.operation.name": operation,
    "messaging.operation.type": operation,
    "messaging.destination.name": topic,
  });
  return {
    send() {
      const span = tracer.startSpan(`send ${topic}`, { kind: SpanKind.PRODUCER, attributes: attributesOf("send") });
      const carrier = {};
      propagation.inject(trace.setSpan(context.active(), span), carrier);
      return { span, headers: [carrier] };
    },
    process({ headers, partition, offset }, group, handle) {
      const parent = propagation.extract(ROOT_CONTEXT, { traceparent: headers[0].traceparent.toString() });
      const attributes = attributesOf("process");
      attributes["messaging.destination.partition.id"] = String(partition);
      attributes["messaging.consumer.group.name"] = group;
      attributes["messaging.kafka.offset"] = offset;
      tracer.startActiveSpan(`process ${topic}`, { kind: SpanKind.CONSUMER, attributes }, parent, (span) => {
        handle();
        span.end();
      });
    },
  };
}

/** Returns a function that sends so many messages, and resolves to the number of their acknowledgements. */
async function sender(job) {
  const { topic } = job;
  const { values, registry } = job.schema.type === "PROTOBUF" ? generated(job) : { values: job.values };
  const serializer = serdeOf(job, "Serializer", { useLatestVersion: true, registry });
  const spans = job.tracing && spansOf(job);
  const producer = new Producer({ "bootstrap.servers": job.brokers, "broker.address.family": "v4", "enable.idempotence": true, dr_cb: true });
  let [awaited, burst] = [0, undefined];
  producer.on("delivery-report", (error, { opaque: span, offset }) => {
    assert.ifError(error);
    span?.setAttribute("messaging.kafka.offset", offset).end();
    if (!--awaited) burst.resolve();
  });
  await promisify(producer.connect).call(producer, {});
  producer.setPollInBackground(true);
  return async (count) => {
    [awaited, burst] = [count, Promise.withResolvers()];
    for (let number = 0; number < count; number++) {
      const place = number % values.length;
      const traced = spans?.send();
      producer.produce(topic, null, await serializer.serialize(topic, values[place]), job.values[place].sensor_id, null, traced?.span, traced?.headers);
    }
    await burst.promise;
    return count;
  };
}

/** Calls `handle` with each record and its value. */
async function read(job, group, handle) {
  const deserializer = serdeOf(job, "Deserializer");
  const settings = { "bootstrap.servers": job.brokers, "broker.address.family": "v4", "group.id": group };
  const consumer = new KafkaConsumer(settings, { "auto.offset.reset": "earliest" });
  const take = promisify(consumer.consume).bind(consumer);
  await promisify(consumer.connect).call(consumer, {});
  consumer.setDefaultConsumeTimeout(50);
  consumer.subscribe([job.topic]);
  for (let left = job.messages; left > 0; ) {
    for (const record of await take(BATCH)) {
      handle(record, await deserializer.deserialize(job.topic, record.value));
      left--;
    }
  }
  await promisify(consumer.disconnect).call(consumer);
}

async function consume(job) {
  const group = randomUUID();
  const spans = job.tracing && spansOf(job);
  let count = 0;
  const handle = (_, value) => {
    if (value.sensor_id ?? value.sensorId) count++;
  };
  await read(job, group, spans ? (record, value) => spans.process(record, group, () => handle(record, value)) : handle);
  return count;
}

async function table(job) {
  const values = new Map();
  await read(job, randomUUID(), ({ key }, value) => values.set(key.toString(), value));
  return values.size;
}

module.exports = { sender, consume, table };
