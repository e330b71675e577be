/** With `tracing`, a handler runs in its sender's trace. These tests use OpenTelemetry's own SDK. */
const assert = require("node:assert/strict");
const { spawnSync } = require("node:child_process");
const { join } = require("node:path");
const { after, before, beforeEach, test } = require("node:test");
const { setImmediate: nextTurn } = require("node:timers/promises");

const { api, sdk } = require("../../../tests/node/tracing");
const { ErrorHandlingService, InvalidMessage, Producer, Unprocessable } = require("../dist");
const { queuesOf } = require("../dist/letters");
const { deliver, deliverBatches, FakeProducer, message } = require("../dist/testing");
const { cluster, records } = require("./cluster");
const { until } = require("./until");

const FOLDER = join(__dirname, "../../../tests/data/three_languages");
const [TOPIC, { value: VALUE }] = Object.entries(require(join(FOLDER, "cases.json")))[0];
const MODES = { plain: {}, keys: { concurrency: 4 } };

const exporter = new sdk.InMemorySpanExporter();
const provider = new sdk.NodeTracerProvider({ spanProcessors: [new sdk.SimpleSpanProcessor(exporter)] });
provider.register();
const spans = (name) => exporter.getFinishedSpans().filter((span) => span.name === name);
const spanId = (span) => span.spanContext().spanId;
const inRequest = (work) => api.trace.getTracer("test").startActiveSpan("request", (span) => work().finally(() => span.end()));
const attributes = (operation, topic) => ({
  "messaging.system": "kafka",
  "messaging.operation.name": operation,
  "messaging.operation.type": operation,
  "messaging.destination.name": topic,
});
const run = (program) => spawnSync(process.execPath, ["-e", program], { cwd: join(__dirname, ".."), encoding: "utf8" });

let kafka;

before(async () => (kafka = await cluster(...Object.keys(MODES).flatMap((topic) => [topic, ...queuesOf(topic)]))));
beforeEach(() => exporter.reset());
after(() => Promise.all([kafka.end(), provider.shutdown()]));

for (const [topic, options] of Object.entries(MODES)) {
  test(`a handler continues its sender's trace, and a dead letter keeps it: ${topic}`, async (t) => {
    const settings = { "bootstrap.servers": kafka.brokers, log_level: 0, "group.protocol": "consumer" };
    const producer = new Producer(settings, { tracing: true });
    for (const value of ["good", "bad"]) {
      await inRequest(() => producer.sendBytes(topic, Buffer.from(value), Buffer.from("k"), { traceparent: "old" }, { partition: 1 }));
    }
    await producer.close();
    const events = [];
    const active = [];
    const service = new ErrorHandlingService(settings, { plain: true, tracing: true, watch: (event) => events.push(event), ...options });
    t.after(() => service.stop());

    void service.consume(topic, topic, async ({ value }) => {
      await nextTurn();
      active.push(spanId(api.trace.getActiveSpan()));
      if (String(value) === "bad") throw new Unprocessable("no such device");
    });
    await until("the dead letter is written", () => events.length);

    const [sent, processed] = [spans(`send ${topic}`), spans(`process ${topic}`)];
    assert.deepEqual(sent.map((span) => span.parentSpanContext.spanId), spans("request").map(spanId));
    assert.deepEqual(processed.map((span) => span.parentSpanContext.spanId), sent.map(spanId));
    assert.deepEqual(active, processed.map(spanId));
    assert.deepEqual([sent[1].kind, processed[0].kind], [api.SpanKind.PRODUCER, api.SpanKind.CONSUMER]);
    assert.deepEqual(sent[1].attributes, { ...attributes("send", topic), "messaging.kafka.offset": 1 });
    assert.deepEqual(processed[0].attributes, {
      ...attributes("process", topic),
      "messaging.destination.partition.id": "1",
      "messaging.consumer.group.name": topic,
      "messaging.kafka.offset": 0,
    });
    assert.deepEqual(processed.map(({ status }) => status), [{ code: 0 }, { code: api.SpanStatusCode.ERROR, message: "Unprocessable: no such device" }]);
    assert.equal(processed[1].attributes["error.type"], "Unprocessable");
    const [letter] = await records(kafka.brokers, `${topic}.dlq.processing_error`);
    const parents = letter.headers.flatMap(({ traceparent }) => (traceparent ? [String(traceparent)] : []));
    assert.deepEqual(parents, [`00-${sent[1].spanContext().traceId}-${spanId(sent[1])}-01`]);
  });
}

test("a batch begins a trace, and links to its senders", async () => {
  const producer = new FakeProducer(FOLDER, { tracing: true });
  await Promise.all([producer.send(TOPIC, VALUE), producer.send(TOPIC, VALUE)]);
  const messages = [...(await producer.messages(TOPIC)), message(VALUE, { topic: TOPIC })];

  await inRequest(() => deliverBatches(() => undefined, messages, { tracing: true }));

  const [batch] = spans(`process ${TOPIC}`);
  assert.equal(batch.parentSpanContext, undefined);
  assert.deepEqual(batch.links.map(({ context }) => context.spanId).sort(), spans(`send ${TOPIC}`).map(spanId).sort());
  assert.equal(batch.attributes["messaging.batch.message_count"], 3);
});

test("each attempt is a span, which includes the work that the handler returns", async () => {
  const handle = ({ attempt }) => {
    if (attempt === 1) throw new TypeError("a bug");
    return [nextTurn().then(() => attempt === 2 && Promise.reject(new Error("another bug")))];
  };

  await deliver(handle, [message(1)], { tracing: true });

  assert.deepEqual(spans("process test").map(({ status }) => status.code), [api.SpanStatusCode.ERROR, api.SpanStatusCode.ERROR, 0]);
});

test("a refused message marks its span", async () => {
  await assert.rejects(new FakeProducer(FOLDER, { tracing: true }).send(TOPIC, {}), InvalidMessage);

  assert.equal(spans(`send ${TOPIC}`)[0].attributes["error.type"], "InvalidMessage");
});

test("there are no spans without the option", async () => {
  const producer = new FakeProducer(FOLDER);

  await inRequest(() => producer.send(TOPIC, VALUE));
  await deliver(() => undefined, await producer.messages(TOPIC));

  assert.deepEqual(exporter.getFinishedSpans().map(({ name }) => name), ["request"]);
});

test("a refusal that nobody awaits still ends the program", () => {
  const { status, stderr } = run(`new (require("./dist").Producer)({ log_level: 0, "bootstrap.servers": "${kafka.brokers}" }, { tracing: true })
    .sendBytes("plain", Buffer.alloc(1), null, {}, { partition: -5 })`);

  assert.equal(status, 1);
  assert.match(stderr, /partition/);
});

test("only the option needs OpenTelemetry, and its error says what to install", () => {
  const { stdout } = run(`
    const Module = require("node:module");
    const load = Module._load;
    Module._load = (name, ...rest) => load(name.replace("@opentelemetry/", "@absent/"), ...rest);
    const { ErrorHandlingService, Producer } = require("./dist");
    require("./dist/testing");
    for (const Client of [Producer, ErrorHandlingService]) {
      new Client({ "bootstrap.servers": "${kafka.brokers}" });
      try { new Client({ "bootstrap.servers": "${kafka.brokers}" }, { tracing: true }); } catch (error) { console.log(String(error)); }
    }`);

  assert.equal(stdout.match(/^SettingsError: .*npm install @opentelemetry\/api/gm)?.length, 2);
});

test("spans name the version of their conventions, and only a single message's has an offset", async () => {
  await deliver(() => undefined, [message(1, { topic: "t" })], { tracing: true });
  await deliverBatches(() => undefined, [message(1, { topic: "t" })], { tracing: true });

  assert.deepEqual(spans("process t").map((span) => "messaging.kafka.offset" in span.attributes), [true, false]);
  assert.match(spans("process t")[0].instrumentationScope.schemaUrl, /^https:\/\/opentelemetry.io\/schemas\//);
});

test("a traceparent of the caller stays, and the span links to it", async () => {
  const traceparent = `00-${"7".repeat(32)}-${"9".repeat(16)}-01`;
  const producer = new FakeProducer(FOLDER, { tracing: true });

  await producer.send(TOPIC, VALUE, { headers: { traceparent } });
  await producer.sendBytes(TOPIC, Buffer.from("raw"), Buffer.from("k"), { traceparent });

  assert.deepEqual(producer.sent.map(({ headers }) => headers.traceparent), [traceparent, traceparent]);
  assert.deepEqual(spans(`send ${TOPIC}`).map(({ links }) => links[0].context.spanId), ["9".repeat(16), "9".repeat(16)]);
});
