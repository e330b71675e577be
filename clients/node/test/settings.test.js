/** Where clients connect, and what a Kafka of kafkajs says to librdkafka. */
const assert = require("node:assert/strict");
const { mkdtempSync, rmSync, truncateSync, writeFileSync } = require("node:fs");
const { tmpdir } = require("node:os");
const { join } = require("node:path");
const { afterEach, test } = require("node:test");

const { Kafka, Producer, SettingsError } = require("../dist");
const { ofConsumer } = require("../dist/kafkajs");
const { connection, ofProducer } = require("../dist/settings");

const environment = { ...process.env };

afterEach(() => {
  for (const name of Object.keys(process.env)) if (!(name in environment)) delete process.env[name];
});

const settingsOf = async (config) => (await connection(new Kafka(config))).kafka;

test("brokers on localhost are reached by IPv4, unless the program chooses", async () => {
  const family = (settings) => connection(settings).kafka["broker.address.family"];
  assert.equal(family({ "bootstrap.servers": "localhost:9092, LOCALHOST:9093" }), "v4");
  assert.equal(family({ "bootstrap.servers": "localhost:9092", "broker.address.family": "any" }), "any");
  assert.equal(family({ "bootstrap.servers": "localhost:9092,[::1]:9093" }), undefined);
  assert.equal((await settingsOf({ brokers: ["localhost:9092"] }))["broker.address.family"], "v4");
});

test("without settings it is the development platform, or what the environment says", () => {
  assert.deepEqual(connection().kafka, { "bootstrap.servers": "localhost:9092", "broker.address.family": "v4" });
  assert.deepEqual(connection().registry, { host: "http://localhost:8081" });
  Object.assign(process.env, {
    KAFKA_BOOTSTRAP_SERVERS: "kafka:9192",
    KAFKA_SASL_USERNAME: "billing",
    KAFKA_SASL_MECHANISM: "",
    SCHEMA_REGISTRY_URL: "https://registry",
    SCHEMA_REGISTRY_BASIC_AUTH_USER_INFO: "billing:pass:word",
  });

  const { kafka, registry } = connection({ "sasl.username": "alerting" });

  assert.deepEqual(kafka, { "bootstrap.servers": "kafka:9192", "sasl.username": "alerting" });
  assert.deepEqual(registry, { host: "https://registry", auth: { username: "billing", password: "pass:word" } });
});

test("brokers and a registry that a program names are not those of the environment", () => {
  Object.assign(process.env, { KAFKA_SASL_USERNAME: "billing", SCHEMA_REGISTRY_BASIC_AUTH_USER_INFO: "billing:x" });

  const { kafka, registry } = connection({ "bootstrap.servers": "mine:9092" }, { url: "http://mine:8081" });

  assert.deepEqual(kafka, { "bootstrap.servers": "mine:9092" });
  assert.deepEqual(registry, { host: "http://mine:8081" });
});

test("a registry with TLS is asked with Kafka's certificates, unless it has its own", (context) => {
  const folder = mkdtempSync(join(tmpdir(), "ca-"));
  context.after(() => rmSync(folder, { recursive: true }));
  const file = join(folder, "ca.pem");
  writeFileSync(file, "from a file");
  const registry = (kafka, more) => connection({ "bootstrap.servers": "k:1", ...kafka }, { url: "https://r", ...more }).registry;

  assert.deepEqual(registry({ "ssl.ca.location": file }).ssl, { ca: "from a file" });
  assert.deepEqual(registry({ "ssl.ca.pem": "A", "ssl.key.pem": "K" }).ssl, { ca: "A", key: "K" });
  assert.deepEqual(registry({ "ssl.ca.pem": "A" }, { "ssl.ca.location": file }).ssl, { ca: "from a file" });
  assert.equal(connection({ "ssl.ca.pem": "A" }, { url: "http://r" }).registry.ssl, undefined);
});

test("the environment's registry may have another authority than Kafka", () => {
  Object.assign(process.env, { KAFKA_SSL_CA_PEM: "of Kafka", SCHEMA_REGISTRY_URL: "https://r", SCHEMA_REGISTRY_SSL_CA_PEM: "its own" });

  assert.deepEqual(connection().registry, { host: "https://r", ssl: { ca: "its own" } });
  assert.deepEqual(connection(undefined, { url: "https://mine" }).registry.ssl, { ca: "of Kafka" });
});

test("a Kafka says where its brokers are and how to log in", async () => {
  const settings = await settingsOf({
    brokers: async () => ["a:1", "b:2"],
    clientId: "billing",
    ssl: { ca: ["A", "B"], cert: Buffer.from("C"), key: "K" },
    sasl: { mechanism: "scram-sha-512", username: "u", password: "p" },
    requestTimeout: 20_000,
  });

  assert.deepEqual(settings, {
    "bootstrap.servers": "a:1,b:2",
    "client.id": "billing",
    "security.protocol": "sasl_ssl",
    "enable.ssl.certificate.verification": true,
    "ssl.ca.pem": "A\nB",
    "ssl.certificate.pem": "C",
    "ssl.key.pem": "K",
    "sasl.mechanism": "SCRAM-SHA-512",
    "sasl.username": "u",
    "sasl.password": "p",
    "socket.timeout.ms": 20_000,
  });
});

for (const [what, config] of Object.entries({
  socketFactory: { socketFactory: () => undefined },
  oauthbearer: { sasl: { mechanism: "oauthbearer", oauthBearerProvider: async () => ({ value: "t" }) } },
  checkServerIdentity: { ssl: { checkServerIdentity: () => undefined } },
})) {
  test(`what librdkafka cannot do for a Kafka is refused with what to do: ${what}`, async () => {
    const producer = new Producer(new Kafka({ brokers: ["localhost:1"], ...config }));

    const refusal = await producer.sendBytes("t", null).catch((error) => error);

    assert.ok(refusal instanceof SettingsError, String(refusal));
    assert.match(refusal.message, new RegExp(`${what}.*bootstrap\\.servers`));
  });
}

test("librdkafka's log goes where a Kafka's does", async () => {
  const lines = [];
  const { log } = await connection(new Kafka({ brokers: ["a:1"], logLevel: 2, logCreator: () => ({ log }) => lines.push(log.message) }));

  log(3, "an error");
  log(4, "a warning");
  log(6, "news");

  assert.deepEqual(lines, ["an error", "a warning"]);
});

test("a consumer's times are kept, and librdkafka takes them", () => {
  assert.deepEqual(ofConsumer({ sessionTimeout: 6000, rebalanceTimeout: 10_000, heartbeatInterval: 1000 }), {
    "session.timeout.ms": 6000,
    "max.poll.interval.ms": 10_000,
    "heartbeat.interval.ms": 1000,
  });
  assert.deepEqual(ofConsumer({ sessionTimeout: 600_000 }), { "session.timeout.ms": 600_000, "max.poll.interval.ms": 600_000 });
  assert.deepEqual(ofConsumer({}), {});
});

test("a file that is too large for a certificate is refused", (context) => {
  const folder = mkdtempSync(join(tmpdir(), "settings-"));
  context.after(() => rmSync(folder, { recursive: true }));
  const file = join(folder, "ca.pem");
  writeFileSync(file, "");
  truncateSync(file, 17 * 2 ** 20);

  assert.throws(() => connection({}, { url: "https://localhost:1", "ssl.ca.location": file }), /16 MiB/);
});

test("passwords come from files, however an editor has saved them", (context) => {
  const folder = mkdtempSync(join(tmpdir(), "password-"));
  context.after(() => rmSync(folder, { recursive: true }));
  const file = join(folder, "password");
  Object.assign(process.env, { KAFKA_SASL_PASSWORD_FILE: file, SCHEMA_REGISTRY_BASIC_AUTH_USER_INFO_FILE: file });

  assert.throws(() => connection(), (error) => error instanceof SettingsError && error.message.includes(file));
  for (const [text, encoding] of [["a:ü ", "utf8"], ["\ufeffa:ü \r\n", "utf8"], ["\ufeffa:ü \n", "utf16le"]]) {
    writeFileSync(file, text, encoding);
    assert.equal(connection().kafka["sasl.password"], "a:ü ");
    assert.deepEqual(connection().registry.auth, { username: "a", password: "ü " });
  }
  writeFileSync(file, Buffer.from("\ufeffa:ü", "utf16le").swap16());
  assert.equal(connection().kafka["sasl.password"], "a:ü");
  writeFileSync(file, "a:ü", "latin1");
  assert.throws(() => connection(), (error) => error instanceof SettingsError && /line 1 .*UTF-8/.test(error.message));
});

test("a producer gives up a hanging broker early, unless it could write twice", () => {
  assert.equal(ofProducer({})["socket.timeout.ms"], 5000);
  assert.equal(ofProducer({ "socket.timeout.ms": 9000 })["socket.timeout.ms"], 9000);
  assert.equal(ofProducer({ "enable.idempotence": false })["socket.timeout.ms"], undefined);
});

test("translating a Kafka with settings for kafkajs's own clients leaves these out", async () => {
  const shared = { brokers: ["a:1"], retry: { retries: 2 }, authenticationTimeout: 1 };

  assert.deepEqual(await settingsOf(shared), await settingsOf({ brokers: ["a:1"] }));
});

test("a consumer's settings without effect are refused, all at once", () => {
  const { ofConsumer: completed } = require("../dist/settings");
  const ignored = { rebalance_cb: () => undefined, "sasl.username": "u", "enable.partition.eof": false, "group.id": "old" };

  assert.throws(() => completed(ignored, "new"), /rebalance_cb.*sasl.username.*partition.eof.*is old, but the group is new/);
  assert.throws(() => completed(ofConsumer({ groupId: "old" }), "new"), /is old/);
  assert.throws(() => ofConsumer({ retry: { retries: 2 }, partitionAssigners: [] }), /retryDelayMs.*partitionAssigners/);
  assert.throws(() => connection({}, { uri: "http://r" }), /no setting uri/);
  assert.equal(completed({ "group.id": "new", acks: 1 }, "new")["group.id"], "new");
});
