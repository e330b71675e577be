/**
 * The same as table_reader.py for Node.js.
 *
 * node benchmarks/table_reader.js consumer|name|handle BROKERS REGISTRY DEFINITION KEYS
 */
const assert = require("node:assert/strict");
const { randomUUID } = require("node:crypto");

const { Consumer, StreamHandle, Table } = require("../clients/node");

async function main(kind, brokers, url, definition, keys) {
  const handle = new StreamHandle(JSON.parse(definition));
  const connection = { kafka: { "bootstrap.servers": brokers }, schemaRegistry: { url } };
  const began = process.cpuUsage();
  if (kind === "consumer") {
    let left = Number(keys);
    const consumer = new Consumer(handle.name, randomUUID(), () => void (--left || consumer.stop()), connection);
    await consumer.run();
  } else {
    const table = new Table(kind === "handle" ? handle : handle.name, connection);
    await table.wait();
    assert.equal(table.size, Number(keys));
    await table.close();
  }
  const { user, system } = process.cpuUsage(began);
  console.log(JSON.stringify({ busy: user + system, kibibytes: process.resourceUsage().maxRSS }));
}

void main(...process.argv.slice(2));
