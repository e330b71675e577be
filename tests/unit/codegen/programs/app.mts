/** tsc must refuse each line that expects an error, and no other. Node.js also runs it. */

import assert from "node:assert/strict";

import { Consumer, type Message, type Producer, Table } from "iot-platform-messaging";
import { deliver, FakeProducer, message } from "iot-platform-messaging/testing";

import * as streams from "./streams.mts";
import { COMMANDS, type Door, DOORS, RAW, type Reading, type ReadingKey, READINGS } from "./streams.mts";

const NOW = new Date("2027-01-01");

function onReading({ value }: Message<Reading>): void {
  assert.deepEqual([value.at.getTime(), value.price?.trim(), value.count], [NOW.getTime(), "1.50", 0]);
  assert.equal(value.cause && "plant.Button" in value.cause && value.cause["plant.Button"].id, 1);
}

function onReadings(batch: Message<Reading, ReadingKey>[]): unknown {
  return batch.map(({ key }) => key);
}

function onDoor({ value: { event, battery = 0 } }: Message<Door>): unknown {
  return event.kind === "opened" ? event.by.length : battery + 1;
}

const fake = new FakeProducer();
await fake.send(READINGS, { sensor: "s", at: NOW, price: 1.5, cause: { "plant.Button": { id: 1 } } });
await fake.send(COMMANDS, { id: 2n ** 63n, priority: "HIGH", reboot: {}, until: NOW, registers: { 1: Uint8Array.of(1) } }, { key: "d" });
await fake.send(DOORS, { door: "d", event: { kind: "jammed", seconds: null }, parts: [["lock"], 1] });
await fake.send(RAW, Buffer.from("bytes"));
for (const reading of await fake.messages(READINGS)) onReading(reading);
assert.equal((await deliver(onDoor, await fake.messages(DOORS))).processed.length, 1);
assert.equal((await fake.messages(COMMANDS))[0]?.value.until?.getTime(), NOW.getTime());
assert.equal((await fake.messages(RAW))[0]?.value.toString("latin1"), "bytes");

export function right(): void {
  new Consumer(READINGS, "monitor", onReading);
  new Consumer(READINGS, "monitor", onReadings, { batchSize: 10 });
  new Consumer("readings", "monitor", onReading);
  new Table(READINGS).get({ sensor: "s" })?.at.getTime();
}

export async function wrong(producer: Producer, reading: Reading): Promise<void> {
  // @ts-expect-error a misspelt stream
  await producer.send(streams.REEDINGS, reading);
  // @ts-expect-error a wrong field
  await producer.send(READINGS, { sensor: "s", at: NOW, cuont: 1 });
  // @ts-expect-error a missing field
  await producer.send(READINGS, { sensor: "s" });
  // @ts-expect-error a wrong type
  await producer.send(READINGS, { sensor: 1, at: NOW });
  // @ts-expect-error a symbol of another stream's enum of that name
  await producer.send(READINGS, { sensor: "s", at: NOW, unit: "K" });
  // @ts-expect-error a wrong key
  await producer.send(READINGS, reading, { key: { sensr: "s" } });
  // @ts-expect-error a wrong field, where all are optional
  await producer.send(COMMANDS, { idd: 5 });
  // @ts-expect-error a field that only this branch requires
  await producer.send(DOORS, { door: "d", event: { kind: "opened" } });
  // @ts-expect-error another stream's value
  await producer.send(DOORS, reading);
  // @ts-expect-error it may be null
  assert.ok(reading.place.room);
  // @ts-expect-error a handler for another stream
  new Consumer(DOORS, "monitor", onReading);
  // @ts-expect-error the same in batches
  new Consumer(DOORS, "monitor", onReadings, { batchSize: 10 });
  // @ts-expect-error a batch without a size
  new Consumer(READINGS, "monitor", onReadings);
  // @ts-expect-error another stream's field in a table
  assert.ok(new Table(DOORS).get("d")?.sensor);
  // @ts-expect-error a wrong key for a table
  new Table(READINGS).get(5);
  // @ts-expect-error a missing field in a test
  await fake.send(READINGS, { sensor: "s" });
  // @ts-expect-error the same in a message
  message({ door: "d" }, { topic: DOORS });
  // @ts-expect-error messages for another handler
  await deliver(onDoor, await fake.messages(READINGS));
}
