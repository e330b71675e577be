/** Writes and reads Protobuf with the Node.js client's coder. `protobuf_node.py` describes input and output. */

const { readFileSync } = require("node:fs");

const { coder } = require(`${process.argv[2]}/protobuf/coder`);

const UNPACK = {
  same: (value) => value,
  number: Number,
  bigint: BigInt,
  bytes: (hex) => Buffer.from(hex, "hex"),
  time: (text) => new Date(text),
  list: (items) => items.map(unpacked),
  object: (pairs) => Object.fromEntries(pairs.map(unpacked)),
  map: (pairs) => new Map(pairs.map(unpacked)),
};

function unpacked([kind, content]) {
  return UNPACK[kind](content);
}

function comparable(value) {
  if (typeof value === "bigint" || Number.isInteger(value)) return `number ${BigInt(value)}`;
  if (typeof value === "number") return Number.isFinite(value) ? value : `number ${value}`;
  if (Buffer.isBuffer(value)) return `bytes ${value.toString("hex")}`;
  if (value instanceof Date) return `time ${value.toISOString().slice(0, -1)}`;
  if (Array.isArray(value)) return value.map(comparable);
  return value && typeof value === "object" ? Object.fromEntries(Object.entries(value).map(([name, part]) => [name, comparable(part)])) : value;
}

function attempt(step) {
  try {
    return step();
  } catch {
    return null;
  }
}

async function answer({ schema, shared, message, values, messages }) {
  const header = Buffer.of(0, 0, 0, 0, 1);
  const codec = await coder({ id: 1, header, schema, shared: new Map(Object.entries(shared)), isLogical: true, isChosen: async (name) => name === message });
  return {
    written: values.map(unpacked).map((value) => attempt(() => codec.write(value).toString("hex"))),
    read: messages.map((hex) => hex && attempt(() => comparable(codec.read(Buffer.from(hex, "hex"), codec)))),
  };
}

Promise.all(JSON.parse(readFileSync(0, "utf8")).map(answer)).then((answers) => console.log(JSON.stringify(answers)));
