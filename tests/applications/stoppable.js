/** Reads a topic in the group of its name until a signal, as `stoppable.py` does. The value `hang` hangs. */
const { writeSync } = require("node:fs");
const { setTimeout: sleep } = require("node:timers/promises");

const { ErrorHandlingService } = require("../../clients/node");

const topic = process.argv[2];
const [kafka, { concurrency, stop }] = process.argv.slice(3).map((text) => JSON.parse(text));
const say = (line) => writeSync(1, `${line}\n`);

async function handle({ partition, offset, value }) {
  say(`begun ${partition} ${offset}`);
  if (String(value) === "hang") await sleep(3_600_000);
  say(`done ${partition} ${offset}`);
}

async function main() {
  const service = new ErrorHandlingService(kafka, { plain: true, enableDLQ: false, concurrency, ...(stop && { stopTimeoutMs: stop * 1000 }) });
  const report = setInterval(() => {
    if (!service.health().ready) return;
    clearInterval(report);
    say("ready");
  }, 20).unref();
  await service.consume(topic, topic, handle);
  say("ended");
}

main();
