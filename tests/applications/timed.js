/** Writes 20 messages a second and reads them again, as `timed.py` does in Python. */
const { ErrorHandlingService, Producer } = require("../../clients/node");

const TICK_MS = 50;
const KEYS = 20;

const [host, brokers, topic, key] = process.argv.slice(2);
const kafka = { "bootstrap.servers": brokers };
const note = (event, number) => console.log(`${event} ${number} ${Date.now() / 1000}`);
const producer = new Producer(kafka, { schemaRegistry: { host } });

let sent = 0;
const writing = setInterval(() => {
  const number = sent++;
  const sensor_id = `${key}-${number % KEYS}`;
  note("sent", number);
  producer.send(topic, { sensor_id, timestamp: number, value: 20, unit: "celsius", location: null, metadata: null }).then(
    () => note("acknowledged", number),
    () => note("refused", number),
  );
}, TICK_MS);
process.stdin.on("end", () => clearInterval(writing)).resume();

new ErrorHandlingService(kafka, { schemaRegistry: { host } }).consume(topic, key, ({ value }) => {
  if (value.sensor_id.startsWith(key)) note("read", Number(value.timestamp));
});
