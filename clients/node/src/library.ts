/** librdkafka for Node.js, where `librdkafka/install.js` has installed it. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { isMainThread } from "node:worker_threads";

import { SettingsError } from "./errors";

let loaded: unknown;

export function library(): unknown {
  return (loaded ??= load());
}

function load(): unknown {
  // The binding calls back on the main thread's event loop, which crashes the process.
  if (!isMainThread) {
    throw new SettingsError(
      "the Kafka client works only in the main thread, and this is a worker thread. Use it in the main thread or in a " +
        'child process; in Vitest, set pool: "forks"',
    );
  }
  // A bundle that is an ES module has no __dirname.
  const folder = typeof __dirname === "string" ? join(__dirname, "..", "librdkafka") : undefined;
  if (!folder || !existsSync(join(folder, "install.js"))) {
    throw new SettingsError(
      "iot-platform-messaging cannot find its compiled part, librdkafka: the package was bundled, or copied in part. " +
        "Keep it out of the bundle (esbuild: --external:iot-platform-messaging), and deploy its whole folder in node_modules",
    );
  }
  const binding = join(folder, "node_modules", "@confluentinc", "kafka-javascript");
  const system = `Node.js ${process.versions.node} on ${process.platform}-${process.arch}`;
  const install = `\`node ${join(folder, "install.js")}\``;
  if (!existsSync(binding)) throw new SettingsError(`librdkafka is not installed for ${system}. Run ${install}`);
  try {
    return require(binding);
  } catch (cause) {
    throw new SettingsError(
      `librdkafka is installed, but ${system} cannot load it: ${(cause as Error).message}\n` +
        `If it was installed for another system or version of Node.js, run ${install}`,
      { cause },
    );
  }
}
