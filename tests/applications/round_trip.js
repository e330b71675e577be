/** The same as round_trip.py, with the Node.js client. */
const { createInterface } = require("node:readline");

const { ErrorHandlingService, Producer } = require("../../clients/node");

const kafka = JSON.parse(process.argv[2]);

async function main() {
  const service = new ErrorHandlingService(kafka, { plain: true, enableDLQ: false });
  const consuming = service.consume("echo", "echo", (message) => console.log(`read ${message.value}`));
  const producer = new Producer(kafka);
  const deliveries = [];
  for await (const line of createInterface({ input: process.stdin })) deliveries.push(producer.sendBytes("echo", Buffer.from(line)));
  await Promise.all(deliveries);
  await producer.close();
  await service.stop();
  await consuming;
}

main();
