/** The same as many_clients.py, with the Node.js client. */
const { createInterface } = require("node:readline");
const { setTimeout: sleep } = require("node:timers/promises");

const { ErrorHandlingService, InvalidMessage, Producer, SettingsError } = require("../../clients/node");

const STALLED_MS = 5000;
const schemaRegistry = { url: "http://registry.invalid" };

const print = (...event) => console.log(JSON.stringify(event));
const described = (error) => [[InvalidMessage, SettingsError].find((kind) => error instanceof kind)?.name ?? error.name, error.message];
const runToEnd = (tell, work) =>
  work.then(
    () => tell("ended"),
    (error) => tell("ended", ...described(error)),
  );

function producer(tell, { kafka, topic }) {
  const client = new Producer(kafka, { schemaRegistry });
  return {
    send(messages) {
      for (const [number, key] of messages) {
        client.sendBytes(topic, Buffer.from(`<${number}>`), Buffer.from(key)).then(
          () => tell("acknowledged", number),
          (error) => tell("refused", number, ...described(error)),
        );
      }
    },
    async flood(messages, size, rate) {
      let unanswered = 1;
      const count = () => --unanswered || tell("flood_answered");
      for (let sent = 0; sent < messages; sent++) {
        unanswered++;
        client.sendBytes(topic, Buffer.alloc(size, "x")).then(count, count);
        if (sent % 100 === 0) await sleep(100_000 / rate);
      }
      tell("flood_sent");
      count();
    },
    stop: () => runToEnd(tell, client.close()),
  };
}

function consumer(tell, { kafka, topic, group, concurrency, invalid, hangs_at: hangsAt }) {
  const service = new ErrorHandlingService(kafka, { schemaRegistry, plain: true, ...(concurrency && { concurrency }) });
  let told = "";
  const probe = setInterval(() => {
    const { progressing, reason } = service.health({ stalledAfterMs: STALLED_MS });
    const complaint = progressing ? "" : reason;
    if (complaint !== told) tell("health", (told = complaint));
  }, 300);
  const consuming = service.consume(topic, group, async ({ value }) => {
    const number = Number(value.toString().slice(1, -1));
    tell("handled", number);
    if (number === hangsAt) await new Promise(() => undefined);
    if (number % invalid === 0) throw new InvalidMessage("as ordered");
  });
  void runToEnd(
    tell,
    consuming.finally(() => clearInterval(probe)),
  );
  return { stop: () => service.stop() };
}

const roles = { producer, consumer };
const clients = new Map();
process.setMaxListeners(0); // each consumer listens for SIGTERM
setInterval(() => print(null, "memory", Math.round(process.resourceUsage().maxRSS / 1024)), 500);
createInterface({ input: process.stdin })
  .on("line", (line) => {
    const [id, verb, ...more] = JSON.parse(line);
    if (verb in roles) clients.set(id, roles[verb]((...event) => print(id, ...event), ...more));
    else clients.get(id)[verb](...more);
  })
  .on("close", () => process.kill(process.pid, "SIGKILL"));
