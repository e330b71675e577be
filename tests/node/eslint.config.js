/** ESLint's rules for all JavaScript and TypeScript. `make lint-node` runs it in the repository's root. */

const { join } = require("node:path");

const javascript = require("@eslint/js");
const { defineConfig, globalIgnores } = require("eslint/config");
const globals = require("globals");
const typescript = require("typescript-eslint");

const GENERATED = [".*/", "build/", "**/node_modules*/", "clients/*/build/", "clients/node/dist/", "clients/node/librdkafka/build/"];
/** Written before there was a linter. Take a file off the list when it is clean, and add none. */
const NOT_LINTED = [
  "clients/node/librdkafka/install.js",
  "clients/node/prepare.js",
  "clients/node/src/login/authorities.ts",
  "clients/node/src/avro/coder.ts",
  "clients/node/src/batches.ts",
  "clients/node/src/avro/binary.ts",
  "clients/node/src/consuming/breaker.ts",
  "clients/node/src/codec.ts",
  "clients/node/src/avro/decoder.ts",
  "clients/node/src/avro/encoder.ts",
  "clients/node/src/errors.ts",
  "clients/node/src/index.ts",
  "clients/node/src/json/coder.ts",
  "clients/node/src/kafkajs.ts",
  "clients/node/src/language.ts",
  "clients/node/src/letters.ts",
  "clients/node/src/library.ts",
  "clients/node/src/librdkafka.ts",
  "clients/node/src/avro/logical.ts",
  "clients/node/src/consuming/message.ts",
  "clients/node/src/mistakes.ts",
  "clients/node/src/consuming/partition.ts",
  "clients/node/src/consuming/processor.ts",
  "clients/node/src/sending/producer.ts",
  "clients/node/src/protobuf/coder.ts",
  "clients/node/src/protobuf/generated.ts",
  "clients/node/src/consuming/reader.ts",
  "clients/node/src/refusals.ts",
  "clients/node/src/registry.ts",
  "clients/node/src/avro/schema.ts",
  "clients/node/src/login/secrets.ts",
  "clients/node/src/consuming/service.ts",
  "clients/node/src/settings.ts",
  "clients/node/src/consuming/signal.ts",
  "clients/node/src/transport.ts",
  "clients/node/src/values.ts",
  "clients/node/src/sending/writer.ts",
  "clients/node/test/breaker.test.js",
  "clients/node/test/cluster.js",
  "clients/node/test/codec.test.js",
  "clients/node/test/consumer.test.js",
  "clients/node/test/install.test.js",
  "clients/node/test/languages.test.js",
  "clients/node/test/letters.test.js",
  "clients/node/test/partition.test.js",
  "clients/node/test/producer.test.js",
  "clients/node/test/registry.js",
  "clients/node/test/settings.test.js",
  "clients/node/test/until.js",
  "clients/node/test/values.test.js",
  "examples/node/error-handling.js",
  "examples/node/options.js",
  "examples/node/processor.js",
  "examples/node/producer.js",
  "examples/node/sensors.js",
  "tests/applications/burst.js",
  "tests/applications/confluent/both.js",
  "tests/applications/languages.js",
  "tests/applications/sender.js",
  "tests/applications/timed.js",
  "tests/applications/values.js",
];

module.exports = defineConfig(
  globalIgnores([...GENERATED, ...NOT_LINTED]),
  javascript.configs.recommended,
  {
    languageOptions: { globals: globals.node },
    linterOptions: { reportUnusedDisableDirectives: "error" },
    rules: {
      eqeqeq: ["error", "always", { null: "ignore" }],
      "no-var": "error",
      "prefer-const": "error",
    },
  },
  { files: ["**/*.js"], languageOptions: { sourceType: "commonjs" } },
  { files: ["**/*.{ts,mts,cts}"], extends: [typescript.configs.recommended] },
  {
    files: ["clients/node/src/**/*.ts"],
    extends: [typescript.configs.recommendedTypeChecked],
    languageOptions: {
      parserOptions: { project: true, tsconfigRootDir: join(__dirname, "../../clients/node") },
    },
  },
);
