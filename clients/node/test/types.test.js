const assert = require("node:assert/strict");
const { spawnSync } = require("node:child_process");
const { join } = require("node:path");
const { test } = require("node:test");

test("tsc --strict accepts the right programs, and refuses each wrong line", () => {
  const tsc = join(__dirname, "..", "node_modules", ".bin", "tsc");
  const { status, stdout, stderr } = spawnSync(tsc, ["--project", join(__dirname, "types")], { encoding: "utf8" });
  assert.deepEqual([stdout + stderr, status], ["", 0]);
});
