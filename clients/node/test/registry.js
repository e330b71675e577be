/** A Schema Registry over HTTP that knows the schemas of sensor-data, and can answer anything else instead. */
const { once } = require("node:events");
const { readFileSync } = require("node:fs");
const { createServer } = require("node:http");
const { join } = require("node:path");

const ROOT = join(__dirname, "..", "..", "..");
const IDS = { VALUE: 7, KEY: 8 };

exports.broken = JSON.parse(readFileSync(join(ROOT, "tests/unit/client/broken_records.json"), "utf8"));

/** The bytes of a record in the shared cases. */
exports.record = (text) => {
  if (text === null) return null;
  const named = text.replace(/VALUE|KEY/, (name) => IDS[name].toString(16).padStart(8, "0"));
  return Buffer.from(named.replaceAll(" ", ""), "hex");
};

exports.registry = async () => {
  const schema = (name) => readFileSync(join(ROOT, "schemas", name), "utf8");
  const made = {
    instead: undefined,
    /** Answers to the next requests, one each. */
    first: [],
    asked: 0,
    schemas: { 7: schema("sensor-data.avsc"), 8: schema("sensor-data-key.avsc") },
    subjects: { "sensor-data-value": 7, "sensor-data-key": 8 },
  };
  const server = createServer((request, response) => {
    made.asked++;
    const place = request.url.split("/");
    const id = place[1] === "schemas" ? Number(place[3]) : made.subjects[place[2]];
    const found = made.schemas[id]
      ? [200, JSON.stringify(place.at(-1) === "versions" ? [1] : { id, version: 1, schema: made.schemas[id] })]
      : [404, JSON.stringify({ error_code: 40403, message: `no ${request.url}` })];
    const [status, body, headers] = made.first.shift() ?? made.instead ?? found;
    response.writeHead(status, headers).end(body);
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  made.host = `http://127.0.0.1:${server.address().port}`;
  made.close = () => {
    server.close();
    server.closeAllConnections();
  };
  return made;
};
