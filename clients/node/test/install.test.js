const assert = require("node:assert/strict");
const { spawn, spawnSync } = require("node:child_process");
const { once } = require("node:events");
const fs = require("node:fs");
const { tmpdir } = require("node:os");
const { join } = require("node:path");
const { afterEach, beforeEach, test } = require("node:test");

const { until } = require("./until");

const OWN = join(__dirname, "..", "librdkafka");
const COMPILED = join("node_modules", "@confluentinc", "kafka-javascript", "build", "Release");
/** An npm that has the library from here. It notes each build, which ends once there is a file `finish`. */
const NPM = `#!/bin/sh
case "$1" in
ci)
  cp -r ${OWN}/node_modules . && rm -r ${COMPILED} ;;
run)
  echo build >> "$FOLDER/builds"
  until [ -e "$FOLDER/finish" ]; do sleep 0.05; done
  cp -r ${OWN}/${COMPILED} ${COMPILED} ;;
esac`;

/** A machine that has nothing in its cache. */
let machine;
let started;
beforeEach(() => {
  machine = fs.mkdtempSync(join(tmpdir(), "install-"));
  started = [];
  fs.mkdirSync(join(machine, "bin"));
  fs.writeFileSync(join(machine, "bin", "npm"), NPM, { mode: 0o755 });
});
afterEach(async () => {
  finish();
  await Promise.all(started.map(({ code }) => code));
  fs.rmSync(machine, { recursive: true });
});

function place(name) {
  const folder = join(machine, name);
  const files = ["install.js", "build.sh", "package.json", "package-lock.json"];
  for (const file of files) fs.cpSync(join(OWN, file), join(folder, file));
  return folder;
}

function environment(path = `${join(machine, "bin")}:${process.env.PATH}`) {
  const cache = join(machine, "cache");
  // Nothing is downloaded.
  return { PATH: path, FOLDER: machine, XDG_CACHE_HOME: cache, npm_config_build_from_source: "true" };
}

function start(folder) {
  const child = spawn(process.execPath, [join(folder, "install.js")], { env: environment(), stdio: "ignore" });
  const installation = { child, code: once(child, "exit").then(([code]) => code) };
  started.push(installation);
  return installation;
}

function builds() {
  const notes = join(machine, "builds");
  return fs.existsSync(notes) ? fs.readFileSync(notes, "utf8").split("\n").length - 1 : 0;
}

const finish = () => fs.writeFileSync(join(machine, "finish"), "");
const installed = (folder) => require(join(folder, "node_modules", "@confluentinc", "kafka-javascript"));

test("of two installations at once, the second takes what the first has built", async () => {
  const [first, second] = [place("first"), place("second")];
  const building = start(first);
  await until("a build", () => builds() === 1, 60);
  const waiting = start(second);
  await until("the second waits", () => spawnSync("pgrep", ["-P", waiting.child.pid, "flock"]).status === 0, 60);

  finish();

  assert.deepEqual([await building.code, await waiting.code], [0, 0]);
  assert.equal(builds(), 1);
  assert.ok(installed(first).features && installed(second).features);
});

test("an interrupted build leaves nothing half-done", async () => {
  const folder = place("application");
  const files = fs.readdirSync(folder);
  const building = start(folder);
  await until("a build", () => builds() === 1, 60);

  building.child.kill("SIGTERM");

  assert.equal(await building.code, 1);
  assert.deepEqual(fs.readdirSync(folder), files);
  finish();
  assert.equal(await start(folder).code, 0);
  assert.ok(installed(folder).features);
});

test("a machine without compilers is told which packages to install", () => {
  const folder = place("application");
  // Beside npm, it has what a shell script needs.
  for (const command of ["sh", "cp", "rm"]) fs.symlinkSync(join("/bin", command), join(machine, "bin", command));

  const options = { env: environment(join(machine, "bin")), encoding: "utf8" };
  const { status, stderr } = spawnSync(process.execPath, [join(folder, "install.js")], options);

  assert.equal(status, 1);
  assert.match(stderr, /apt-get install g\+\+ make python3 libssl-dev libzstd-dev zlib1g-dev/);
});

test("installed without scripts, the first use says which command installs the library", async () => {
  fs.cpSync(join(__dirname, "..", "dist"), join(machine, "dist"), { recursive: true });
  const folder = place("librdkafka");
  const { library } = require(join(machine, "dist", "library.js"));
  finish();

  assert.throws(library, ({ name, message }) => name === "SettingsError" && message.includes(`${folder}/install.js`));

  assert.equal(await start(folder).code, 0);
  assert.ok(library().features);
});

function libraryIn(folder) {
  for (const file of ["library.js", "errors.js"]) fs.cpSync(join(__dirname, "..", "dist", file), join(folder, "dist", file));
  return require(join(folder, "dist", "library.js")).library;
}

test("in a bundle, the first use says that the package must stay outside", () => {
  assert.throws(libraryIn(machine), /--external:iot-platform-messaging/);
});

test("a library that is installed and cannot be loaded says why", () => {
  const binding = join(place("librdkafka"), "node_modules", "@confluentinc", "kafka-javascript");
  fs.mkdirSync(binding, { recursive: true });
  fs.writeFileSync(join(binding, "index.node"), "for another system");

  assert.throws(libraryIn(machine), /is installed, but .* cannot load it: .*index\.node/);
});
