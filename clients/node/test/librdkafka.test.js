/** Calls of the binding that run beside each other, and its log. */
const assert = require("node:assert/strict");
const { once } = require("node:events");
const { createServer } = require("node:net");
const { test } = require("node:test");

const librdkafka = require("../dist/librdkafka");
const { connection } = require("../dist/settings");

test("asking why topics are hidden ends, although the consumer is busy in another thread", { timeout: 10_000 }, async () => {
  const settings = { "group.id": "without-brokers" };
  const consumer = librdkafka.createClient("KafkaConsumer", settings);
  await librdkafka.start(consumer, settings, () => undefined, assert.ifError);
  let isBusy = true;
  librdkafka.topicsOf(consumer, 500).catch(() => (isBusy = false));

  while (isBusy) assert.deepEqual(await librdkafka.errorsOf(consumer, ["a"], 50), new Map([["a", undefined]]));

  await librdkafka.stop(consumer);
  assert.deepEqual(await librdkafka.errorsOf(consumer, ["a"], 50), new Map([["a", undefined]]), "also after its end");
});

test("the setting debug prints librdkafka's debug lines, without the password", { timeout: 10_000 }, async (t) => {
  const server = createServer((socket) => socket.destroy()).listen(0, "127.0.0.1");
  t.after(() => server.close());
  await once(server, "listening");
  const { kafka, log } = connection({
    "bootstrap.servers": `127.0.0.1:${server.address().port}`,
    "security.protocol": "SASL_PLAINTEXT",
    "sasl.mechanism": "PLAIN",
    "sasl.username": "billing",
    "sasl.password": "not-for-logs",
    "group.id": "debugging",
    debug: "all",
  });
  const printed = new Promise((resolve) => t.mock.method(console, "error", (line) => line.includes("sasl.password") && resolve(line)));
  const consumer = librdkafka.createClient("KafkaConsumer", kafka);
  t.after(() => librdkafka.stop(consumer));

  await librdkafka.start(consumer, kafka, log, () => undefined);

  assert.doesNotMatch(await printed, /not-for-logs/);
});

test("only a broker's refusal of a login is final, whatever the level of the log", async (context) => {
  const settings = { "sasl.username": "billing", log_level: 0 };
  const producer = librdkafka.createClient("Producer", settings);
  context.after(() => librdkafka.stop(producer));
  const failures = [];
  await librdkafka.start(producer, settings, assert.fail, (error) => failures.push(error.name));
  const failuresAfter = (message) => {
    producer.emit("event.log", { severity: 3, fac: "FAIL", message });
    producer.emit("event.error", new Error("authentication failure"));
    return failures.splice(0);
  };

  assert.deepEqual(failuresAfter("SASL SCRAM-SHA-512 mechanism handshake failed: Local: Broker transport failure"), []);
  assert.deepEqual(failuresAfter("SASL authentication error: Authentication failed: invalid credentials"), ["SettingsError"]);
});
