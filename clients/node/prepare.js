/** Compiles the package. npm installs no dependencies in a folder that it only links to, so this does. */

"use strict";

const { spawnSync } = require("node:child_process");

const INSTALL = ["ci", "--ignore-scripts", "--include=dev", "--no-global", "--no-audit", "--no-fund"];
/** An installation from git only compiles, and omits the 100 MB of `buf` that tests need. */
const OPTIONS = process.argv.slice(2);

function npm(words, stdio) {
  const options = { cwd: __dirname, stdio, shell: process.platform === "win32" };
  return spawnSync("npm", words, options).status === 0;
}

const complete = npm(["ls", "--include=dev"], "ignore") || npm([...INSTALL, ...OPTIONS], "inherit");
process.exitCode = complete && npm(["run", "build"], "inherit") ? 0 : 1;
