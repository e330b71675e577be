/** Compiles the package. npm installs no dependencies in a folder that it only links to, so this does. */

"use strict";

const { spawnSync } = require("node:child_process");
const { existsSync, globSync, rmSync } = require("node:fs");
const { join } = require("node:path");

/** TypeScript's compiler for this machine is an optional package. */
const INSTALL = ["ci", "--ignore-scripts", "--include=dev", "--include=optional", "--no-global", "--no-audit", "--no-fund"];

function npm(words, stdio) {
  const options = { cwd: __dirname, stdio, shell: process.platform === "win32" };
  return spawnSync("npm", words, options).status === 0;
}

// The compiler leaves what it made of a source that is gone, and `npm pack` would take that along.
for (const built of globSync("**/*.{js,d.ts}", { cwd: join(__dirname, "dist") })) {
  const source = join(__dirname, "src", built.replace(/\.(js|d\.ts)$/, ".ts"));
  if (!existsSync(source)) rmSync(join(__dirname, "dist", built));
}

const complete = npm(["ls", "--include=dev"], "ignore") || npm(INSTALL, "inherit");
process.exitCode = complete && npm(["run", "build"], "inherit") ? 0 : 1;
