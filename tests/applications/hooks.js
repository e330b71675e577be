/** Reads a topic with hooks until a signal, and prints each step, as `hooks.py` does. */
const { existsSync, writeSync } = require("node:fs");
const { setTimeout: sleep } = require("node:timers/promises");

const { Consumer } = require("../../clients/node");

const topic = process.argv[2];
const [kafka, { concurrency, batch, stop = 60 }] = process.argv.slice(3).map((text) => JSON.parse(text));
const say = (line) => writeSync(1, `${line}\n`);

async function step(name, what) {
  say(`> ${name} ${what}`);
  while (existsSync(`hold-${name}`)) await sleep(20);
  if (existsSync(`fail-${name}`)) throw new Error(`${name} is broken`);
  say(`< ${name} ${what}`);
}

const partitions = (changes) => changes.map(({ partition, lost }) => `${partition}${lost ? "!" : ""}`).join(" ");
const handle = (given) => step("handle", [given].flat().map(({ partition, offset }) => `${partition}:${offset}`).join(" "));

new Consumer(topic, topic, handle, {
  kafka,
  plain: true,
  enableDLQ: false,
  concurrency,
  batchSize: batch,
  stopTimeoutMs: stop * 1000,
  onAssign: (changes) => step("assign", partitions(changes)),
  onRevoke: (changes) => step("revoke", partitions(changes)),
})
  .run()
  .then(() => say("ended"));
