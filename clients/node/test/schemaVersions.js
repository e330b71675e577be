/** Versions of one stream's schema in each language, and a registry over HTTP that takes only GET. */
const { once } = require("node:events");
const { createServer } = require("node:http");

const { StreamHandle } = require("../dist");
const { compiledProtobuf, definitionOf } = require("../dist/testing/schemaFiles");

const NUMBERS = { id: 1, place: 2, old: 3, added: 4, floor: 5, wing: 6, room: 7 };

/** Each takes the names of the message's optional texts, and those of its shared type. */
exports.LANGUAGES = {
  AVRO: (own, shared) => {
    const optional = (name) => ({ name, type: "string", default: "" });
    const place = { type: "record", name: "Place", fields: shared.map(optional) };
    const fields = [{ name: "id", type: "string" }, { name: "place", type: ["null", "Place"] }, ...own.map(optional)];
    return definitionOf("AVRO", JSON.stringify({ type: "record", name: "Door", fields }), [["place.avsc", JSON.stringify(place)]]);
  },
  PROTOBUF: (own, shared) => {
    const texts = (names) => names.map((name) => `string ${name} = ${NUMBERS[name]};`).join(" ");
    const sources = new Map([
      ["place.proto", `syntax = "proto3"; message Place { ${texts(shared)} }`],
      ["door.proto", `syntax = "proto3"; import "place.proto"; message Door { ${texts(["id", ...own])} Place place = 2; }`],
    ]);
    return compiledProtobuf("door.proto", sources);
  },
  JSON: (own, shared) => {
    const closed = (names, more) => ({ type: "object", additionalProperties: false, properties: { ...Object.fromEntries(names.map((name) => [name, { type: "string" }])), ...more } });
    const door = { ...closed(["id", ...own], { place: { $ref: "place.json" } }), required: ["id"] };
    return definitionOf("JSON", JSON.stringify(door), [["place.json", JSON.stringify(closed(shared))]]);
  },
};

exports.handleOf = (name, value, more = {}) => new StreamHandle({ name, version: 9, value, key: null, queues: [`${name}.dlq`], settings: {}, ...more });

exports.versionedRegistry = async () => {
  const answers = new Map();
  let lastId = 0;
  const registry = {
    requests: [],
    isDown: false,
    /** Returns the id. */
    register(subject, { type, schema, references = [] }) {
      const shared = references.map(({ name, ...type }) => {
        registry.register(name, type);
        return { name, subject: name, version: answers.get(`/subjects/${name}/versions`).at(-1) };
      });
      const path = `/subjects/${subject}/versions`;
      const numbers = answers.get(path) ?? [];
      const answer = { id: ++lastId, version: (numbers.at(-1) ?? 0) + 1, schemaType: type, schema, references: shared };
      answers.set(path, [...numbers, answer.version]);
      for (const each of [`${path}/latest`, `${path}/${answer.version}`, `/schemas/ids/${answer.id}`]) answers.set(each, answer);
      return answer.id;
    },
    remove(subject, version) {
      const path = `/subjects/${subject}/versions`;
      answers.set(path, answers.get(path).filter((number) => number !== version));
      answers.delete(`${path}/${version}`);
    },
  };
  const server = createServer(({ method, url }, response) => {
    const [path] = url.split("?");
    registry.requests.push(path);
    if (registry.isDown || method !== "GET") response.writeHead(registry.isDown ? 503 : 403).end();
    else if (answers.has(path)) response.end(JSON.stringify(answers.get(path)));
    else response.writeHead(404).end('{"error_code": 40401}');
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  return Object.assign(registry, { host: `http://127.0.0.1:${server.address().port}`, close: () => server.close().closeAllConnections() });
};
