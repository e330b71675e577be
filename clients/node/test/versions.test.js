/** A compatible change of a schema breaks no build, whether that names its streams or has handles. */
const assert = require("node:assert/strict");
const { afterEach, beforeEach, describe, test } = require("node:test");

const { InvalidMessage, RegistryError, SettingsError } = require("../dist");
const { Codec, idOf, PATIENCE } = require("../dist/codec");
const { Reading } = require("../dist/consuming/reading");
const { compiledProtobuf, definitionOf } = require("../dist/testing/schemaFiles");
const { Rows } = require("../dist/table/rows");
const { FRESH_MS } = require("../dist/versions");
const { handleOf, LANGUAGES, versionedRegistry } = require("./schemaVersions");

const OLD = { id: "a", old: "o", place: { floor: "1", wing: "w" } };
const NEW = { id: "a", added: "n", place: { floor: "1", room: "r" } };

let registry, now;
beforeEach(async () => {
  registry = await versionedRegistry();
  now = 0;
});
afterEach(() => registry.close());

const started = (isLogical = false) => new Codec({ host: registry.host }, () => now, isLogical);
const deploy = (...schemas) => schemas.map((schema) => registry.register("doors-value", schema));
const write = async (value, codec = started()) => (await codec.message("doors", value)).value;
const avro = (...fields) => definitionOf("AVRO", JSON.stringify({ type: "record", name: "Door", fields }));
const json = (schema) => definitionOf("JSON", JSON.stringify(schema));
const proto = (source, message) => compiledProtobuf("door.proto", new Map([["door.proto", `syntax = "proto3"; ${source}`]]), message);

async function read(bytes, stream = "doors", codec = started()) {
  const reading = new Reading(codec, false, [stream]);
  await reading.fetch(String(stream), bytes, null);
  return reading.value(String(stream), bytes);
}

function same(actual, expected) {
  assert.deepEqual(structuredClone(actual), expected);
}

for (const [language, schemaOf] of Object.entries(LANGUAGES)) {
  describe(language, () => {
    const [first, second] = [schemaOf(["old"], ["floor", "wing"]), schemaOf(["added"], ["floor", "room"])];
    /** JSON Schema fills in no defaults. */
    const unset = (...names) => (language === "JSON" ? {} : Object.fromEntries(names.map((name) => [name, ""])));

    test("a value is written by the newest version that it fits, and a known one causes no request", async () => {
      const ids = deploy(first, second);
      const codec = started();

      assert.deepEqual([idOf(await write(OLD, codec)), idOf(await write(NEW, codec))], ids);

      registry.isDown = true;
      assert.equal(idOf(codec.message("doors", OLD).value), ids[0]);
    });

    test("a field that no version had, a mix of two versions and a deleted version are refused", async () => {
      deploy(first, second);

      await assert.rejects(write({ ...OLD, olt: "" }), /InvalidMessage.*olt/);
      await assert.rejects(write({ ...OLD, place: { wnig: "w" } }), /InvalidMessage.*wnig/);
      await assert.rejects(write({ ...OLD, added: "n" }), InvalidMessage);
      registry.remove("doors-value", 1);
      await assert.rejects(write(OLD), InvalidMessage);
    });

    test("a handler without a handle keeps what the writer wrote, and can send it on", async () => {
      deploy(first, second);

      const value = await read(await write(OLD));

      const whole = { ...OLD, ...unset("added"), place: { ...OLD.place, ...unset("room") } };
      same(value, whole);
      same(await read(await write(value)), whole);
    });

    test("a running handler sends on the fields of a version that was deployed after its start", async () => {
      deploy(first);
      const running = started();
      await read(await write(OLD, running), "doors", running);
      deploy(second);
      now += FRESH_MS;

      const value = await read(await write(NEW), "doors", running);

      same(await read(await write(value, running)), NEW);
    });

    test("a handle writes and reads by its own version, whatever its number in the registry", async () => {
      const [, id] = deploy(schemaOf([], ["floor"]), first, schemaOf(["old"], ["floor", "room"]), second);
      const handle = handleOf("doors", first);

      const bytes = await write({ id: "a", place: {} }, started().writerOf(handle));

      assert.equal(idOf(bytes), id);
      await assert.rejects(write(NEW, started().writerOf(handle)), /InvalidMessage.*added/);
      for (const stream of [handle, ...handle.queues]) {
        same(await read(await write(NEW), stream), { id: "a", ...unset("old"), place: { floor: "1", ...unset("wing") } });
      }
    });

    test("a handle that is not deployed yet reads, and writes only after the deployment", async () => {
      deploy(first);
      const handle = handleOf("doors", second);
      const writer = started().writerOf(handle);

      same(await read(await write(OLD), handle), { id: "a", ...unset("added"), place: { floor: "1", ...unset("room") } });
      await assert.rejects(write(NEW, writer), /SettingsError.*doors-value.*pulumi up/);
      const [id] = deploy(second);
      await assert.rejects(write(NEW, writer), SettingsError);
      now += PATIENCE;
      assert.equal(idOf(await write(NEW, writer)), id);
    });
  });
}

test("an earlier version is not written if the newest cannot read it", async () => {
  deploy(avro({ name: "id", type: "string" }), avro({ name: "id", type: "string" }, { name: "site", type: "string" }));
  await assert.rejects(write({ id: "a" }), /InvalidMessage.*site.*version 1/);

  deploy(proto("message Door { string old = 1; }"), proto("message Door { string added = 1; }"));
  await assert.rejects(write({ old: "o" }), /InvalidMessage.*version 3/);
});

test("an earlier open object lets no misspelt property in", async () => {
  const [id] = deploy(json({ properties: { old: {} } }), json({ properties: { added: {} }, additionalProperties: false }));

  assert.equal(idOf(await write({ old: 1 })), id);
  await assert.rejects(write({ olt: 1 }), /InvalidMessage.*olt/);
});

test("a renamed field has both names, and such a value can be sent on, also with logical types in a union", async () => {
  const time = { type: "long", logicalType: "timestamp-millis" };
  const events = (...fields) => ({ name: "events", type: { type: "array", items: [{ type: "map", values: "int" }, { type: "record", name: "Event", fields }] } });
  const [id] = deploy(avro(events({ name: "at", type: time }, { name: "old", type: "int" })), avro(events({ name: "time", aliases: ["at"], type: time })));
  const bytes = await write({ events: [{ Event: { at: 5, old: 1 } }] });

  const value = await read(bytes, "doors", started(true));

  same(value, { events: [{ Event: { time: new Date(5), at: new Date(5), old: 1 } }] });
  assert.equal(idOf(await write(value)), id);
  value.events[0].Event.time = new Date(6);
  await assert.rejects(write(value), InvalidMessage);
});

test("a value that may fit an earlier version is not called invalid while the registry is down", async () => {
  deploy(LANGUAGES.AVRO(["old"], []), LANGUAGES.AVRO([], []));
  const codec = started();
  await write({ id: "a", place: null }, codec);
  const value = { id: "a", place: null, old: "o" };

  registry.isDown = true;
  await assert.rejects(write(value, codec), RegistryError);
  registry.isDown = false;
  const writing = write(value, codec);
  value.old = "changed";

  assert.equal((await read(await writing)).old, "o");
});

test("refused values do not each cause a request", async () => {
  deploy(LANGUAGES.AVRO(["old"], []), LANGUAGES.AVRO([], []));
  const codec = started();

  for (let count = 0; count < 5; count++) await assert.rejects(write({ typo: 1 }, codec), InvalidMessage);

  assert.equal(registry.requests.filter((path) => path.endsWith("/versions")).length, 1);
});

test("a handle's key has its own version, however the registry spells that, and its times are Dates", async () => {
  const key = (doc, more) => definitionOf("AVRO", JSON.stringify({ type: "record", name: "Key", doc, fields: [{ name: "id", type: "string" }], ...more }));
  const value = avro({ name: "id", type: "string" }, { name: "at", type: { type: "long", logicalType: "timestamp-millis" } });
  deploy(value);
  const [id] = [key("first", { wordingId: "1", fields: [{ type: { type: "string" }, name: "id" }] }), key("second")].map((schema) => registry.register("doors-key", schema));
  const handle = handleOf("doors", value, { key: key("first") });

  const encoded = await started().writerOf(handle).message("doors", { id: "a", at: 5 });

  assert.equal(idOf(encoded.key), id);
  const reader = started().readerOf(handleOf("doors", value, { key: key("", { fields: [{ name: "id", type: "string" }, { name: "site", type: "int", default: 1 }] }) }));
  await reader.fetch("doors", encoded.value, encoded.key);
  same([reader.key("doors", encoded.key), reader.value("doors", encoded.value)], [{ id: "a", site: 1 }, { id: "a", at: new Date(5) }]);
});

test("a handle writes the Protobuf message that it names", async () => {
  const schema = proto("message Other { int32 n = 1; } message Door { string id = 1; }", "Door");
  deploy(schema);
  const handle = handleOf("doors", schema);

  same(await read(await write({ id: "a" }, started().writerOf(handle)), handle), { id: "a" });
});

test("null in an optional property that allows none is left out of an instance, and refused in a plain object", async () => {
  deploy(json({ properties: { id: { type: "string" }, note: { type: "string" }, end: { type: ["string", "null"] } }, required: ["id"] }));
  class Door {
    note = null;
    end = null;
    constructor(id) {
      this.id = id;
    }
  }

  same(await read(await write(new Door("a"))), { id: "a", end: null });
  same(await read(await write({ id: "a", note: undefined })), { id: "a" });
  await assert.rejects(write({ id: "a", note: null }), /InvalidMessage.*note/);
  await assert.rejects(write(new Door(null)), /InvalidMessage.*id/);
});

describe("a key whose field was removed", () => {
  const keyWith = (name) => avro({ name: "id", type: "string" }, { name, type: "string", default: name });
  const written = (key) => started().message("doors", { id: "a" }, key);
  beforeEach(() => {
    deploy(avro({ name: "id", type: "string" }));
    registry.register("doors-key", keyWith("site"));
  });

  test("keeps the bytes that it had", async () => {
    const before = await written({ id: "a", site: "s" });
    registry.register("doors-key", keyWith("zone"));

    assert.deepEqual(await written({ id: "a", site: "s" }), before);
    await assert.rejects(written({ id: "a", stie: "s" }), /InvalidMessage.*stie/);
  });

  test("is the same key of a table if that field has its default, and otherwise another one", async () => {
    const [plain, special] = [await written({ id: "a" }), await written({ id: "a", site: "s" })];
    registry.register("doors-key", keyWith("zone"));
    const rows = new Rows("doors", false, false);
    await rows.fetchSchemas({ host: registry.host });

    await rows.fetch(plain.key, plain.value);

    assert.equal(rows.identity(plain.key), rows.identityOfGiven({ id: "a" }));
    assert.notEqual(rows.identity(special.key), rows.identityOfGiven({ id: "a" }));
  });
});
