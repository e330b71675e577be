/**
 * Reads and writes Protobuf and JSON with the client's codec, for tests/system/schemas/test_languages.py.
 *
 * node languages.js REGISTRY. Takes [topic, hex] pairs on standard input, and prints each value encoded again.
 */
const { readFileSync } = require("node:fs");

const { Codec } = require("../../clients/node/dist/codec");
const { snapshot } = require("../../clients/node/dist/values");

async function main() {
  const codecs = [false, true].map((isLogical) => new Codec({ host: process.argv[2] }, undefined, isLogical));
  const results = [];
  for (const [topic, hex] of JSON.parse(readFileSync(0, "utf8"))) {
    const bytes = Buffer.from(hex, "hex");
    const again = async (codec) => {
      await codec.fetch(topic, bytes, null);
      return (await codec.message(topic, snapshot(codec.value(topic, bytes)), "k")).value.toString("hex");
    };
    for (const codec of codecs) results.push(await again(codec).catch((error) => String(error)));
  }
  console.log(JSON.stringify(results));
}

main();
