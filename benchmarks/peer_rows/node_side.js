/**
 * One side of a row of node.py. The first line of the input is the job. Each line starts a round, and is answered with the
 * processor time of all threads for a message, in microseconds.
 */
const assert = require("node:assert/strict");
const { createInterface } = require("node:readline");

/** So many messages are sent before their acknowledgements are awaited. */
const BURST = 5000;

/** Registers OpenTelemetry's SDK; returns a function that counts the spans that have ended. */
function startTracing() {
  const { sdk } = require("../../tests/node/tracing");
  let spans = 0;
  const counter = { onStart() {}, onEnd: () => spans++, forceFlush: async () => {}, shutdown: async () => {} };
  new sdk.NodeTracerProvider({ spanProcessors: [counter] }).register();
  return () => spans;
}

/** Returns a function that does the job once, and resolves to the number of messages that it has handled. */
async function prepare(job) {
  const side = require(`./node_${job.side}`);
  if (job.task !== "send") return () => side[job.task](job);
  const sendBurst = await side.sender(job);
  return async () => {
    let sent = 0;
    while (sent < job.messages) sent += await sendBurst(Math.min(BURST, job.messages - sent));
    return sent;
  };
}

async function main() {
  let job, round, countSpans;
  let rounds = 0;
  for await (const line of createInterface({ input: process.stdin })) {
    job ??= JSON.parse(line);
    countSpans ??= job.tracing && startTracing();
    round ??= await prepare(job);
    const began = process.cpuUsage();
    assert.equal(await round(), job.messages);
    const { user, system } = process.cpuUsage(began);
    if (countSpans) assert.equal(countSpans(), ++rounds * job.messages);
    console.log(String((user + system) / job.messages));
  }
}

void main();
