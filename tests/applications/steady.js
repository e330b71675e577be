/** The same as steady.py, with the Node.js client. */
const { setTimeout: pause } = require("node:timers/promises");

const { ErrorHandlingService, Producer } = require("../../clients/node");

const [role, name] = process.argv.slice(2);
const report = (sensor) => console.log(`${sensor} ${Date.now() / 1000}`);

async function write() {
  const producer = new Producer();
  for (let number = 0; ; number++) {
    const reading = { sensor_id: `${name}-${number}`, timestamp: Date.now(), value: 1, unit: "K" };
    await producer.send("sensor-data", reading);
    report(reading.sensor_id);
    await pause(100);
  }
}

if (role === "read") new ErrorHandlingService().consume("sensor-data", name, (message) => report(message.value.sensor_id));
else write();
