/** Sends a reading for each line of its input, and prints the sensor of each one that it consumes. */
const { createInterface } = require("node:readline");

const { ErrorHandlingService, Producer } = require("../../clients/node");

const producer = new Producer();
createInterface(process.stdin).on("line", (line) => {
  producer.send("sensor-data", { sensor_id: line, timestamp: 1, value: 1.5, unit: "celsius" });
});
new ErrorHandlingService().consume("sensor-data", process.argv[2], (message) => console.log("read", message.value.sensor_id));
