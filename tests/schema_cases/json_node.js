// Reads [schema, [JSON text, …]] pairs, and prints for each text whether the client reads it, and whether it writes it.
const { readFileSync } = require("node:fs");

const { coder } = require("../../clients/node/dist/json/coder");

const header = Buffer.from([0, 0, 0, 0, 1]);
const coderOf = (schema) => coder({ id: 1, header, schema, shared: new Map() });
const anything = coderOf("{}");

function succeeds(action) {
  try {
    action();
    return true;
  } catch (error) {
    if (error.name !== "InvalidMessage") throw error;
    return false;
  }
}

const verdicts = JSON.parse(readFileSync(0, "utf8")).map(([schema, texts]) => {
  const json = coderOf(schema);
  const messages = texts.map((text) => Buffer.concat([header, Buffer.from(text)]));
  return messages.map((bytes) => [succeeds(() => json.read(bytes, json)), succeeds(() => json.write(anything.read(bytes, anything)))]);
});
console.log(JSON.stringify(verdicts));
