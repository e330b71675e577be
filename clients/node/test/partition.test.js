/** A partition's offset never passes a record that no handler has seen. */
const assert = require("node:assert/strict");
const { test } = require("node:test");

const { Partition } = require("../dist/consuming/partition");
const { until } = require("./until");

const record = (offset) => ({ topic: "t", partition: 0, offset, timestamp: 0, key: null, value: null, headers: [] });
const partitionWith = (take) => new Partition({ topic: "t", partition: 0 }, take, () => undefined, { size: 1 });

test("records and their end that arrive after a revoke are left to the next member", async () => {
  const partition = partitionWith(() => true);
  partition.add([record(4)]);
  await until("the record is done", () => partition.next === 5);

  await partition.leave();
  partition.add([record(5), record(6)]);
  partition.reachEnd(7);

  assert.equal(partition.next, 5);
});

test("the same while a handler is at work", async () => {
  let finish;
  const partition = partitionWith(() => new Promise((resolve) => (finish = resolve)));
  partition.add([record(4)]);
  await until("the handler is called", () => finish);

  const left = partition.leave();
  partition.add([record(5), record(6)]);
  partition.reachEnd(7);
  finish(true);
  await left;

  assert.equal(partition.next, 5);
});
