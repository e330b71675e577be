/** The records of one assigned partition that are fetched and not done yet; each is processed after the one before. */

import { setImmediate as breathe } from "node:timers/promises";

import type { TopicPartition } from "./librdkafka";
import type { Rec, Take } from "./transport";

/** Milliseconds that all partitions may take before other work of the process gets its turn. */
const TURN_MS = 50;
/** Bytes that a record takes besides its own. */
const OVERHEAD = 4_000;

export class Partition {
  /** Bytes of the records that wait here. */
  held = 0;
  /** The offset to go on from, once a record is done. */
  next: number | undefined;
  /** What librdkafka knows of it. */
  stored: number | undefined;
  isPaused = false;
  /** What `take` has thrown. */
  error: unknown;
  /** Where the partition ended when it had no more. */
  #end = 0;
  #waiting: Rec[][] = [];
  #working: Promise<void> | undefined;
  readonly #gone = new AbortController();

  /** `rested` is called when no record waits here any more. */
  constructor(
    readonly place: TopicPartition,
    private readonly take: Take,
    private readonly rested: () => void,
    private readonly all: { size: number },
  ) {}

  add(records: Rec[]): void {
    if (this.#gone.signal.aborted) return;
    this.#waiting.push(records);
    this.held += bytes(records);
    this.#working ??= this.#work();
  }

  /** Goes on from here once all that waits is done: behind the last record, the end of a transaction takes an offset. */
  reachEnd(offset: number): void {
    // `add` has dropped the records before this end.
    if (this.#gone.signal.aborted) return;
    this.#end = offset;
    if (!this.#working) this.#goToEnd();
  }

  /** Begins no further record, and resolves when the one at hand is done. */
  async leave(): Promise<void> {
    this.#gone.abort();
    await this.#working;
  }

  async #work(): Promise<void> {
    const { signal } = this.#gone;
    // A handler that leaves must find this work begun.
    await undefined;
    let turn = Date.now();
    try {
      for (let records = this.#waiting.shift(); records; records = this.#waiting.shift()) {
        for (const record of records) {
          if (signal.aborted) return;
          const isDone = this.take(record, signal);
          // Waiting for nothing costs as much as reading a record.
          if (!(isDone === true || (await isDone))) return;
          this.next = record.offset + 1;
          if (Date.now() - turn > TURN_MS / this.all.size) {
            await breathe();
            turn = Date.now();
          }
        }
        this.held -= bytes(records);
      }
      this.#working = undefined;
      this.#goToEnd();
    } catch (error) {
      this.error = error;
    } finally {
      this.rested();
    }
  }

  #goToEnd(): void {
    if (this.#end > (this.next ?? -1)) this.next = this.#end;
  }
}

function bytes(records: Rec[]): number {
  return records.reduce((sum, { key, value }) => sum + OVERHEAD + (key?.length ?? 0) + (value?.length ?? 0), 0);
}
