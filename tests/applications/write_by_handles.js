/** node write_by_handles.js REGISTRY. Takes [definition, value] pairs on standard input, and prints the schema id or the error's name of each. */
const { readFileSync } = require("node:fs");

const { Codec, idOf } = require("../../clients/node/dist/codec");
const { StreamHandle } = require("../../clients/node/dist/streamHandle");

async function main() {
  const codec = new Codec({ host: process.argv[2] });
  const results = [];
  for (const [definition, value] of JSON.parse(readFileSync(0, "utf8"))) {
    try {
      results.push(idOf((await codec.writerOf(new StreamHandle(definition)).message(definition.name, value)).value));
    } catch (error) {
      console.error(String(error));
      results.push(error.name);
    }
  }
  console.log(JSON.stringify(results));
}

void main();
