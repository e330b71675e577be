/** What all examples take: --topic, --brokers, --registry and more, with the development platform's as default. */
const { parseArgs } = require("node:util");

const { SENSOR_DATA } = require("./streams.mts");

exports.given = (more = {}) => {
  const every = { topic: "", brokers: "localhost:9092", registry: "http://localhost:8081", ...more };
  const options = Object.fromEntries(
    Object.entries(every).map(([name, value]) => [name, { type: typeof value, default: value }]),
  );
  const { values } = parseArgs({ options });
  return { ...values, topic: values.topic || SENSOR_DATA };
};
