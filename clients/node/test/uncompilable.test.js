/** A schema that the client cannot compile stops it, and makes no dead letter. */
const assert = require("node:assert/strict");
const { test } = require("node:test");

const { Breaker } = require("../dist/consuming/breaker");
const { Codec } = require("../dist/codec");
const { SettingsError, Unreadable } = require("../dist/errors");
const { Processor } = require("../dist/consuming/processor");
const { rulesOf } = require("../dist/consuming/rules");

const [GOOD, ODD, AVRO] = [1, 2, 3];
const SCHEMAS = {
  [GOOD]: { schemaType: "JSON", schema: "{}" },
  [ODD]: { schemaType: "JSON", schema: '{"properties":{"a":{"$anchor":"x"},"b":{"$anchor":"x","type":"string"}}}' },
  [AVRO]: { schema: '"string"' },
};
const byId = async (id) => ({ id, ...SCHEMAS[id] });
const codecOf = (newest) => new Codec({ byId, version: async (subject) => (subject === "t-value" ? byId(newest) : undefined) });
const written = (id) => Buffer.from([0, 0, 0, 0, id, ...Buffer.from("{}")]);

test("a producer gets a SettingsError", async () => {
  await assert.rejects(codecOf(ODD).message("t", {}, null), SettingsError);
});

for (const [which, newest, id] of [["the stream's", ODD, GOOD], ["a message's", GOOD, ODD]]) {
  test(`${which} schema ends the consumer`, async () => {
    const processor = new Processor({ ...rulesOf({}), breaker: new Breaker(5), codec: codecOf(newest), handle: assert.fail });
    const record = { topic: "t", partition: 0, offset: 4, key: null, value: written(id), headers: [] };

    await assert.rejects(processor.take(record, new AbortController().signal), (error) => error instanceof SettingsError && /t 0:4.*schema 2/.test(error.message));
  });
}

test("a message in another language than its stream's is poison", async () => {
  const codec = codecOf(AVRO);

  await codec.fetch("t", written(ODD), null);

  assert.throws(() => codec.value("t", written(ODD)), Unreadable);
});

test("a validator that is too deep for the stack is not blamed on the message", async () => {
  const properties = Object.fromEntries(Array.from({ length: 1800 }, (_, number) => [`p${number}`, { type: "string" }]));
  const schema = { id: 1, schemaType: "JSON", schema: JSON.stringify({ properties }) };

  await new Codec({ byId, version: async () => schema }).encode("t-value", {}).catch((error) => assert.ok(error instanceof SettingsError, error));
});
