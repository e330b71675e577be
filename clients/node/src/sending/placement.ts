/** Checks the partition and the timestamp that an application gives a message. */

import { inspect, types } from "node:util";

import { InvalidMessage } from "../errors";
import type { Placement } from "../transport";

/** In March 1973. Times in seconds are below it, and so is 0, which librdkafka would take as "now". */
const EARLIEST = 1e11;
/** The end of the year 9999. Times in microseconds are above it. */
const LATEST = 253_402_300_799_999;
const LAST_PARTITION = 2 ** 31 - 1;
const ALLOWED = "milliseconds since 1970, or a Date";

export interface PlacementOptions {
  /** The partition's number, from 0. Default: chosen by the key. */
  partition?: number | null | undefined;
  /** Milliseconds since 1970, or a Date; retention counts from it. Default: the present time. */
  timestamp?: number | Date | null | undefined;
}

export const PLACEMENT_OPTIONS = ["partition", "timestamp"];

/** Throws a TypeError for a wrong type, and an InvalidMessage for a value that no topic takes. */
export function placementOf(topic: string, { partition, timestamp }: PlacementOptions): Placement {
  return {
    partition: partition == null ? undefined : checkedPartition(topic, partition),
    timestamp: timestamp == null ? undefined : checkedTimestamp(topic, timestamp),
  };
}

function checkedPartition(topic: string, given: number): number {
  if (Number.isInteger(given) && given >= 0 && given <= LAST_PARTITION) return given;
  const subject = `the partition for ${topic} is ${inspect(given)}`;
  if (!Number.isInteger(given)) throw new TypeError(`${subject}: give a whole number, or leave it out to choose by the key`);
  throw new InvalidMessage(`${subject}: give 0 to ${LAST_PARTITION}, or leave it out to choose by the key`);
}

function checkedTimestamp(topic: string, given: unknown): number {
  const milliseconds = types.isDate(given) ? given.getTime() : given;
  if (typeof milliseconds !== "number") throw new TypeError(`the timestamp for ${topic} is ${inspect(given)}: give ${ALLOWED}`);
  if (milliseconds >= EARLIEST && milliseconds <= LATEST) return Math.floor(milliseconds);
  throw new InvalidMessage(
    `the timestamp for ${topic} is ${inspect(given)}, ${problemOf(milliseconds)}. Give ${ALLOWED}, or leave it out for the present time`,
  );
}

function problemOf(milliseconds: number): string {
  if (milliseconds > 0 && milliseconds < EARLIEST) return "which is before March 1973, and looks like seconds in the place of milliseconds";
  if (milliseconds > LATEST && milliseconds < Infinity) return "which is after the year 9999, and looks like microseconds or nanoseconds";
  return "which is not a time between March 1973 and the year 9999";
}
