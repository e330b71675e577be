/**
 * Reads and writes generated values with the client's codec, for tests/system/schemas/test_node_schemas.py.
 *
 * Takes the cases as JSON on standard input, and prints what became of each value. What JSON cannot hold is a list
 * that begins with its kind, such as ["long", "7"].
 */
const { once } = require("node:events");
const { readFileSync } = require("node:fs");
const { createServer } = require("node:http");

const { coder } = require("../../clients/node/dist/avro/coder");
const { Codec } = require("../../clients/node/dist/codec");
const { Branch, snapshot } = require("../../clients/node/dist/values");

const HEADER = 5;
/** What the registry answers, by path. */
const answers = new Map();
let lastId = 0;

function register(subject, schema, references = []) {
  const answer = JSON.stringify({ id: ++lastId, schema, references });
  for (const version of ["latest", 1]) answers.set(`/subjects/${subject}/versions/${version}`, answer);
  answers.set(`/schemas/ids/${lastId}`, answer);
  return lastId;
}

const mapped = (object, change) => Object.fromEntries(Object.entries(object).map(([name, item]) => [name, change(item)]));

function tagged(value) {
  if (value instanceof Branch) return tagged(value.unwrap());
  if (value instanceof Date) return ["date", value.getTime()];
  if (Buffer.isBuffer(value)) return ["bytes", value.toString("hex")];
  if (Array.isArray(value)) return ["array", value.map(tagged)];
  if (typeof value === "bigint") return ["long", String(value)];
  if (typeof value === "number") return ["number", Object.is(value, -0) ? "-0.0" : String(value)];
  return typeof value === "object" && value !== null ? mapped(value, tagged) : value;
}

function untagged(value) {
  if (!Array.isArray(value)) return typeof value === "object" && value !== null ? mapped(value, untagged) : value;
  const [kind, content] = value;
  return { bytes: (hex) => Buffer.from(hex, "hex"), array: (items) => items.map(untagged), long: BigInt, number: Number }[kind](content);
}

async function run({ name, writer, reader, shared, values }, host) {
  const references = [];
  for (const [place, schema] of shared.slice(0, -1).entries()) {
    register(`${name}-type-${place}`, schema, [...references]);
    references.push({ name: JSON.parse(schema).name, subject: `${name}-type-${place}`, version: 1 });
  }
  const id = register(`${name}-value`, shared.at(-1), references);
  register(`${name}-key`, writer);
  register(`${name}-later-value`, reader);
  const codecs = { stored: new Codec({ host }), logical: new Codec({ host }, undefined, true) };
  // Java's reader, like a handle's, drops the fields that only the writer has.
  const resolvers = mapped({ stored: false, logical: true }, (isLogical) => {
    const [written, later] = [writer, reader].map((schema) => coder({ id, schema, shared: new Map(), isLogical, isExact: true }));
    return (bytes) => written.read(bytes, later);
  });
  const hex = (bytes) => bytes.toString("hex", HEADER);
  const results = [];
  for (const { data, plain } of values) {
    const bytes = Buffer.from(`00${id.toString(16).padStart(8, "0")}${data}`, "hex");
    const result = { written: hex(await codecs.stored.encode(`${name}-value`, untagged(plain))) };
    for (const [form, codec] of Object.entries(codecs)) {
      await codec.fetch(name, bytes, bytes);
      const [read, later, key] = [codec.value(name, bytes), resolvers[form](bytes), codec.key(name, bytes)];
      result[form] = {
        read: tagged(read),
        key: tagged(key),
        later: tagged(later),
        again: hex(await codec.encode(`${name}-value`, read)),
        copyAgain: hex(await codec.encode(`${name}-value`, snapshot(read))),
        keyAgain: hex((await codec.message(name, null, key)).key),
      };
      // As text, a decimal is refused if the later schema allows fewer digits.
      if (form === "stored") result.laterAgain = hex(await codec.encode(`${name}-later-value`, later));
    }
    results.push(result);
  }
  return results;
}

async function main() {
  const registry = createServer(({ url }, response) => {
    const [path] = url.split("?");
    return answers.has(path) ? response.end(answers.get(path)) : response.writeHead(404).end('{"error_code": 40401}');
  });
  await once(registry.listen(0, "127.0.0.1"), "listening");
  const results = [];
  for (const given of JSON.parse(readFileSync(0, "utf8"))) {
    results.push(await run(given, `http://127.0.0.1:${registry.address().port}`).catch((error) => String(error)));
  }
  console.log(JSON.stringify(results));
  registry.close().closeAllConnections();
}

main();
