/** node read_values.js REGISTRY. Takes [topic, hex] pairs on standard input, and prints the value or the error of each. */
const { readFileSync } = require("node:fs");

const { Codec } = require("../../clients/node/dist/codec");

async function main() {
  const codec = new Codec({ host: process.argv[2] });
  const results = [];
  for (const [topic, hex] of JSON.parse(readFileSync(0, "utf8"))) {
    const bytes = Buffer.from(hex, "hex");
    try {
      await codec.fetch(topic, bytes, null);
      results.push(codec.value(topic, bytes));
    } catch (error) {
      results.push(String(error));
    }
  }
  console.log(JSON.stringify(results));
}

void main();
