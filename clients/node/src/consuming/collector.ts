/** Collects records into batches that are bounded by count, bytes and time. */

import type { BatchOptions } from "./rules";
import type { Rec } from "../transport";

/** Limit of a batch's encoded values. A larger message is a batch by itself. */
export const BATCH_BYTES = 8_000_000;

interface Batch {
  records: Rec[];
  bytes: number;
  deadline: number;
}

export class Collector {
  /** All but the last are full. */
  readonly #batches: Batch[] = [];

  constructor(private readonly bounds: Required<BatchOptions>) {}

  /** Takes records that were fetched at this time. */
  add(records: Rec[], arrival: number): void {
    let last = this.#batches.at(-1);
    for (const record of records) {
      const bytes = record.value?.length ?? 0;
      if (!last || last.records.length >= this.bounds.size || last.bytes + bytes > BATCH_BYTES) {
        last = { records: [], bytes: 0, deadline: arrival + this.bounds.waitMs };
        this.#batches.push(last);
      }
      last.records.push(record);
      last.bytes += bytes;
    }
  }

  /** When the next batch is due: 0 if it is full, undefined without records. */
  get deadline(): number | undefined {
    const [first, second] = this.#batches;
    if (!first) return undefined;
    return second || first.records.length >= this.bounds.size || first.bytes >= BATCH_BYTES ? 0 : first.deadline;
  }

  /** Removes the next batch. */
  take(): Rec[] {
    return this.#batches.shift()?.records ?? [];
  }
}
