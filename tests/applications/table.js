/** Holds a table, and answers each line of JSON on its standard input with one, as `table.py` does. */
const { createInterface } = require("node:readline");

const { StreamHandle, Table } = require("../../clients/node");

let table;

const COMMANDS = {
  open(stream, { kafka, registry, plain, max_bytes: maxBytes, max_staleness: seconds }) {
    const options = { kafka, schemaRegistry: registry, plain, maxBytes, maxStalenessMs: seconds && seconds * 1000 };
    table = new Table(typeof stream === "string" ? stream : new StreamHandle(stream), options);
  },
  wait: (seconds = 60) => table.wait({ timeoutMs: seconds * 1000 }),
  get: (key) => table.get(key),
  has: (key) => table.has(key),
  size: () => table.size,
  keys: () => [...table.keys()],
  items: () => [...table],
  change(key) {
    const value = table.get(key);
    for (const name of Object.keys(value)) delete value[name];
  },
  close: () => table.close(),
};

const shown = (_, part) => (part?.type === "Buffer" ? `bytes ${Buffer.from(part.data).toString("latin1")}` : part);

async function main() {
  for await (const line of createInterface({ input: process.stdin })) {
    const [name, ...given] = JSON.parse(line);
    try {
      console.log(JSON.stringify({ result: (await COMMANDS[name](...given)) ?? null }, shown));
    } catch (error) {
      console.log(JSON.stringify({ error: error.name, message: error.message }));
    }
  }
}

void main();
