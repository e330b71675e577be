/** Takes records from librdkafka, passes them to the assigned partitions, and pauses those that cannot take more. */

import { setImmediate as nextTurn } from "node:timers/promises";

import type { Consumed, KafkaConsumer, RawHeaders, TopicPartition } from "../librdkafka";
import type { AssignedPartition } from "./partition";
import { type Header, type KafkaError, NO_HEADERS, type Rec } from "../transport";

/** Records that are asked for at once. */
const BATCH = 500;

/** A partition of a consumer or of a table. */
export type Receiver = Pick<AssignedPartition, "place" | "gate" | "isPaused" | "isFull" | "hasRoom" | "add"> & Partial<Pick<AssignedPartition, "checkEnd" | "reachEnd">>;

export interface Received {
  records: Consumed[];
  /** It came after the records. */
  error?: KafkaError;
}

/** Returns the waiting records, once the log about their fetches has arrived. Only `singly` is no error lost. */
export async function receive(consumer: KafkaConsumer, singly: boolean): Promise<Received> {
  const received = singly ? await consumeSingly(consumer) : await consume(consumer, BATCH);
  // librdkafka's thread has signalled the log before it queued the records, but the event loop may serve that later.
  await nextTurn();
  await nextTurn();
  return received;
}

function consume(consumer: KafkaConsumer, most: number): Promise<Received> {
  return new Promise((resolve) => consumer.consume(most, (error, records) => resolve(error ? { records: [], error } : { records })));
}

async function consumeSingly(consumer: KafkaConsumer): Promise<Received> {
  const records: Consumed[] = [];
  while (records.length < BATCH) {
    const next = await consume(consumer, 1);
    if (!next.records.length) return { ...next, records };
    records.push(...next.records);
  }
  return { records };
}

/** Passes records, and then the ends of partitions that came with them, to their partitions. */
export async function handOut(
  consumer: KafkaConsumer,
  records: Consumed[],
  ends: Required<TopicPartition>[],
  partitions: ReadonlyMap<string, Receiver>,
): Promise<void> {
  // librdkafka gives many of a partition in a row.
  const rows: Rec[][] = [];
  let last: Consumed | undefined;
  for (const record of records) {
    if (record.partition !== last?.partition || record.topic !== last.topic) rows.push([]);
    last = record;
    const { topic, partition, offset, timestamp, key, value, headers } = record;
    rows.at(-1)!.push({ topic, partition, offset, timestamp, key, value, headers: headers ? pairs(headers) : NO_HEADERS });
  }
  const admit = async (partition: Receiver | undefined, row: Rec[], isCut: boolean): Promise<void> => {
    const passed = await partition?.gate.admit(row, consumer, isCut);
    if (passed?.length) partition?.add(passed);
  };
  for (const end of ends) partitions.get(nameOf(end))?.checkEnd?.(end.offset);
  // It queues a partition's part of an answer as a whole, so only the last row of a full call can be cut.
  const continued = records[0] && partitions.get(nameOf(records[0]));
  for (const partition of partitions.values()) {
    if (partition.gate.isHolding && partition !== continued) await admit(partition, [], false);
  }
  for (const row of rows) await admit(partitions.get(nameOf(row[0]!)), row, records.length >= BATCH && row === rows.at(-1));
  for (const end of ends) {
    const partition = partitions.get(nameOf(end));
    if (partition?.gate.admitEnd(end.offset)) partition.reachEnd?.(end.offset);
  }
}

/** Passes an error about a damaged batch to the partition that has waited longest for one. */
export function handOutDamage(error: KafkaError, partitions: ReadonlyMap<string, Receiver>): void {
  const gates = [...partitions.values()].map(({ gate }) => gate);
  const first = Math.min(...gates.map(({ approachesSince }) => approachesSince));
  gates.find(({ approachesSince }) => approachesSince === first)?.noteError(error);
}

/** Pauses a partition that is full or waits at a damaged batch. Resumes it afterwards. */
export function pauseOrResume(consumer: KafkaConsumer, partition: Receiver): void {
  const { isClosed } = partition.gate;
  if (!partition.isPaused && (isClosed || partition.isFull)) setPaused(consumer, partition, true);
  else if (partition.isPaused && !isClosed && partition.hasRoom) setPaused(consumer, partition, false);
}

/** Asks twice: librdkafka drops such a call without an error if a rebalance begins at the same moment. */
function setPaused(consumer: KafkaConsumer, partition: Receiver, isPaused: boolean): void {
  const method = isPaused ? "pause" : "resume";
  consumer[method]([partition.place]);
  consumer[method]([partition.place]);
  partition.isPaused = isPaused;
  if (isPaused) partition.gate.notePause();
}

function pairs(headers: RawHeaders): Header[] {
  const all: Header[] = [];
  for (const header of headers) for (const name of Object.keys(header)) all.push([name, header[name]!]);
  return all;
}

/** Returns the key of a partition in maps. */
export function nameOf({ topic, partition }: TopicPartition): string {
  return `${topic}|${partition}`;
}
