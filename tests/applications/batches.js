/** The same as batches.py for Node.js. */
const { existsSync } = require("node:fs");

const { ErrorHandlingService, InvalidMessage, Unavailable } = require("../../clients/node");

const note = (facts) => console.log(JSON.stringify({ ...facts, time: Date.now() / 1000 }));

async function handle(messages) {
  const values = messages.map(({ value }) => (Buffer.isBuffer(value) ? String(value) : value.value));
  if (existsSync("outage")) throw new Unavailable("down");
  if (values.includes(-1)) throw new InvalidMessage("negative");
  if (values.includes(-2)) throw new Error("not yet");
  note({ kind: "batch", partition: messages[0].partition, values });
}

const [topic, group, given] = process.argv.slice(2);
const options = JSON.parse(given);
const retryDelayMs = options.delays.map((seconds) => seconds * 1000);
const service = new ErrorHandlingService(options.kafka, { retryDelayMs, enableDLQ: options.dead_letters, watch: note });
service.consumeBatches(topic, group, handle, { size: options.size });
