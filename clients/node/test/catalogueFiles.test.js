/** FakeProducer reads a catalogue in several files, with defaults and stacks. */
const assert = require("node:assert/strict");
const { mkdirSync, mkdtempSync, rmSync, writeFileSync } = require("node:fs");
const { tmpdir } = require("node:os");
const { dirname, join } = require("node:path");
const { test } = require("node:test");

const { FakeProducer } = require("../dist/testing");

const ROOT = `
include: [teams/**/*.yaml]
stacks: { staging: prod }
defaults:
  key: string
  settings: { max.message.bytes: 2000 }
  deadLetters: { queues: none }
  environments: { dev: { partitions: 1 }, prod: { partitions: 6 }, staging: { partitions: 2 } }
`;

function producerOf(context, files) {
  const folder = mkdtempSync(join(tmpdir(), "catalogue-"));
  context.after(() => rmSync(folder, { recursive: true }));
  for (const [file, text] of Object.entries({ "streams.yaml": ROOT, ...files })) {
    mkdirSync(dirname(join(folder, file)), { recursive: true });
    writeFileSync(join(folder, file), text);
  }
  return new FakeProducer(folder);
}

test("a stream in an included file takes the defaults", async (context) => {
  const producer = producerOf(context, {
    "teams/shop/orders.yaml": "\uFEFFstreams:\r\n  orders: { value: order.avsc }\r\n",
    "teams/other.yml": "topics: { other: {} }",
    "order.avsc": JSON.stringify({ type: "record", name: "Order", fields: [{ name: "id", type: "int" }] }),
  });

  await producer.send("orders", { id: 1 }, { key: "a" });

  assert.equal(producer.sent.length, 1);
  await assert.rejects(producer.sendBytes("orders.dlq", "x"), /SettingsError/);
  await assert.rejects(producer.sendBytes("other", "x"), /SettingsError/);
});

test("a topic has the limits of the stacks that have it, and may take no defaults", async (context) => {
  const producer = producerOf(context, { "teams/a.yaml": "topics: { load: { stacks: [staging] }, own: { defaults: false } }" });

  await producer.sendBytes("load", "x", null, {}, { partition: 1 });
  await producer.sendBytes("own", Buffer.alloc(3000));

  await assert.rejects(producer.sendBytes("load", "x", null, {}, { partition: 2 }), /no partition 2/);
  await assert.rejects(producer.sendBytes("load", Buffer.alloc(3000)), /max.message.bytes/);
});

test("a name that stands twice, a missing file and a path outside of the folder are refused", (context) => {
  const topic = "topics: { a: {} }";

  assert.throws(() => producerOf(context, { "teams/a.yaml": topic, "teams/b.yaml": topic }), /SettingsError.*b\.yaml.*a\.yaml/);
  assert.throws(() => producerOf(context, { "streams.yaml": `include: [a.yaml]\n${topic}` }), /SettingsError.*a\.yaml/);
  assert.throws(() => producerOf(context, { "streams.yaml": `include: [../*.yaml]\n${topic}` }), /SettingsError.*include/);
});

test("a topic has the settings of prod, and one item counts as a list", async (context) => {
  const producer = producerOf(context, {
    "streams.yaml": ROOT.replace("[teams/**/*.yaml]", "teams/a.yaml"),
    "teams/a.yaml": `
topics:
  large: { environments: { prod: { settings: { max.message.bytes: 9000 } } } }
  free: { stacks: dev, environments: { dev: { settings: { max.message.bytes: unset } } } }
  small: { environments: { dev: { settings: { max.message.bytes: 9000 } } } }
`,
  });

  await producer.sendBytes("large", "x".repeat(5000));
  await producer.sendBytes("free", "x".repeat(50_000));
  await assert.rejects(producer.sendBytes("small", "x".repeat(5000)));
});
