/** What a consumer tells of a handler's failure, also of one that a returned HTTP response has. */
const assert = require("node:assert/strict");
const { spawn } = require("node:child_process");
const { once } = require("node:events");
const { createServer, request } = require("node:http");
const { after, before, test } = require("node:test");
const { Worker } = require("node:worker_threads");

const { axios } = require("../../../tests/node/libraries");
const { deliver, deliverBatches, message } = require("../dist/testing");

const server = createServer(({ url }, response) => response.writeHead(Number(url.slice(1))).end());
const url = (status) => `http://127.0.0.1:${server.address().port}/${status}`;

before(() => once(server.listen(0, "127.0.0.1"), "listening"));
after(() => server.close().closeAllConnections());

test("each event has the error, but does not print it", async () => {
  const events = [];
  const error = Object.assign(new Error("no"), { password: "hidden" });

  await deliver(() => Promise.reject(error), [message(1)], { attempts: 2, watch: (event) => void events.push(event) });

  assert.deepEqual(events.map((event) => event.error), [error, error]);
  assert.doesNotMatch(JSON.stringify(events), /hidden/);
});

const LIBRARIES = {
  fetch,
  axios: (address) => axios.get(address, { validateStatus: null, proxy: false }),
  "node:http": (address) => new Promise((resolve) => request(address, resolve).end()),
};
for (const [library, get] of Object.entries(LIBRARIES)) {
  const ways = {
    alone: (...rest) => deliver(({ value }) => get(url(value)), ...rest),
    "in a batch": (...rest) => deliverBatches((messages) => Promise.all(messages.map(({ value }) => get(url(value)))), ...rest),
  };
  for (const [way, run] of Object.entries(ways)) {
    test(`a returned response of ${library} with a failure counts as if it were thrown, ${way}`, async () => {
      const outcome = await run([200, 500, 204].map((status) => message(status)), { attempts: 1 });
      const outage = await run([message(503)], { breaker: 1 });

      assert.deepEqual(outcome.processed.map(({ value }) => value), [200, 204]);
      assert.deepEqual(outcome.deadLetters.map(({ error }) => error.cause.status ?? error.cause.statusCode), [500]);
      assert.equal(outage.waiting.length, 1);
    });
  }
}

test("another result with a status is no response", async () => {
  const outcome = await deliver(({ value }) => value, [message({ status: 500, statusText: "down", headers: {} })]);

  assert.equal(outcome.processed.length, 1);
});

test("a returned process is waited for, also with unread output, and its failure counts as an error", async () => {
  const scripts = ["head -c 1000000 /dev/zero", "exit 3", "kill $$"];

  const outcome = await deliver(({ value }) => spawn("sh", ["-c", value]), scripts.map((script) => message(script)), { attempts: 1 });

  assert.deepEqual(outcome.processed.map(({ value }) => value), scripts.slice(0, 1));
  assert.deepEqual(outcome.deadLetters.map(({ error }) => error.message.split(" ").at(-1)), ["3", "SIGTERM"]);
});

test("a returned process that has ended, or cannot start, does not hang", async () => {
  const ended = spawn("true");
  await once(ended, "close");

  const outcome = await deliver(({ value }) => (value ? ended : spawn("/no/such/program")), [message(1), message(0)], { attempts: 1 });

  assert.deepEqual([outcome.processed.length, outcome.deadLetters.length], [1, 1]);
});

test("a returned worker thread is waited for", async () => {
  const codes = ["0", "process.exit(2)", "throw new Error('no')"];

  const outcome = await deliver(({ value }) => new Worker(value, { eval: true }), codes.map((code) => message(code)), { attempts: 1 });

  assert.deepEqual([outcome.processed.length, outcome.deadLetters.length], [1, 2]);
});
