/** The records of one assigned partition that are fetched and not done yet; each is processed after the one before. */

import { setImmediate as breathe } from "node:timers/promises";

import { Collector } from "./collector";
import type { DamageGate } from "./damage";
import { Lead } from "./forwarding";
import type { TopicPartition } from "../librdkafka";
import { Signal } from "./signal";
import type { Rec } from "../transport";

/** Milliseconds that all partitions may take before other work of the process gets its turn. */
const TURN_MS = 50;
/** Bytes that a record takes besides its own. */
const OVERHEAD = 4_000;
/** The most that a whole batch counts for that, so that several large ones fit into a partition. */
const BATCH_OVERHEAD = 1_000_000;
/** Bytes that may wait in a partition before no more are fetched for it. */
const MOST_HELD = 8_000_000;

/**
 * Processes a record, and says whether the next may follow; `gone` ends all waiting. The record is done, unless it has
 * joined the partition's `lead`. Without a record, it finishes those of the lead.
 */
export type Take = (record: Rec | undefined, gone: AbortSignal, lead: Lead) => boolean | Promise<boolean>;

/** The same for batches; `finish` notes the parts that are done before the whole is. */
export interface TakeBatches {
  size: number;
  waitMs: number;
  take(records: Rec[], gone: AbortSignal, finish: (part: Rec[]) => void): Promise<boolean>;
}

/** An assigned partition, as the reader sees it. */
export interface AssignedPartition {
  readonly place: TopicPartition;
  readonly gate: DamageGate;
  isPaused: boolean;
  /** Whether its topic was replaced by a new one, in which its offsets must not be stored. */
  isDeleted: boolean;
  /** What ends the consumer. */
  readonly error: unknown;
  /** Whether no more should be fetched for it. */
  readonly isFull: boolean;
  /** Whether a paused partition has processed enough to fetch again. */
  readonly hasRoom: boolean;
  /** A number that changes with each finished message; undefined while there is no work. */
  readonly standsAt: number | undefined;
  add(records: Rec[]): void;
  /** Takes an end of the partition before the records that came with it. */
  checkEnd?(offset: number): void;
  /** Takes that end after these records, some of which may be newer. */
  reachEnd(offset: number): void;
  /** Begins no further record, and resolves when those at hand are done. */
  leave(): Promise<void>;
}

export class Partition implements AssignedPartition {
  #held = 0;
  /** The offset to go on from, once a record is done. */
  next: number | undefined;
  /** What librdkafka knows of it. */
  stored: number | undefined;
  isPaused = false;
  isDeleted = false;
  /** What `take` has thrown. */
  error: unknown;
  /** Where the partition ended when it had no more. */
  #end = 0;
  #waiting: Rec[][] = [];
  #working: Promise<void> | undefined;
  readonly #gone = new AbortController();
  readonly #arrived = new Signal();
  readonly #overhead: number;
  readonly #lead = new Lead((record) => (this.next = record.offset + 1));
  #collector: Collector | undefined;
  #isFilling = false;

  /** `rested` is called when no record waits here any more, or a batch needs more. */
  constructor(
    readonly place: TopicPartition,
    private readonly take: Take | TakeBatches,
    private readonly rested: () => void,
    private readonly all: { size: number },
    readonly gate: DamageGate,
  ) {
    this.#overhead = typeof take === "function" ? OVERHEAD : Math.min(OVERHEAD, Math.floor(BATCH_OVERHEAD / take.size));
  }

  /** Bytes of the records that wait here. A batch that is still filling does not count, or a pause would starve it. */
  get held(): number {
    return this.#collector?.deadline ? 0 : this.#held;
  }

  get isFull(): boolean {
    return this.held > MOST_HELD;
  }

  get hasRoom(): boolean {
    return this.held < MOST_HELD / 4;
  }

  get standsAt(): number | undefined {
    return this.#working && !this.#isFilling ? (this.next ?? 0) : undefined;
  }

  add(records: Rec[]): void {
    if (this.#gone.signal.aborted) return;
    this.#held += bytes(records, this.#overhead);
    if (typeof this.take === "function") {
      this.#waiting.push(records);
      this.#working ??= this.#work(this.take);
    } else {
      this.#collector ??= new Collector(this.take);
      this.#collector.add(records, performance.now());
      this.#arrived.give();
      this.#working ??= this.#workInBatches(this.take, this.#collector);
    }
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
    this.#arrived.give();
    await this.#working;
  }

  async #work(take: Take): Promise<void> {
    const { signal } = this.#gone;
    const lead = this.#lead;
    // A handler that leaves must find this work begun.
    await undefined;
    let turn = Date.now();
    try {
      for (let records = this.#waiting.shift(); records; records = this.#waiting.shift()) {
        for (const record of records) {
          if (signal.aborted) return void (lead.calls.length && (await take(undefined, signal, lead)));
          const isDone = take(record, signal, lead);
          // Waiting for nothing costs as much as reading a record.
          if (!(isDone === true || (await isDone))) return;
          if (!lead.calls.length) lead.finish(record);
          if (Date.now() - turn > TURN_MS / this.all.size) {
            await breathe();
            turn = Date.now();
          }
        }
        this.#held -= bytes(records, this.#overhead);
        if (lead.calls.length && !this.#waiting.length) {
          this.rested(); // more records are fetched meanwhile
          if (!(await take(undefined, signal, lead))) return;
        }
      }
      this.#working = undefined;
      this.#goToEnd();
    } catch (error) {
      this.error = error;
    } finally {
      // Or their messages could land behind those of the partition's next consumer.
      if (lead.calls.length) await lead.takeBack();
      this.rested();
    }
  }

  async #workInBatches(batches: TakeBatches, collector: Collector): Promise<void> {
    const { signal } = this.#gone;
    const finish = (part: Rec[]): void => void (this.next = part.at(-1)!.offset + 1);
    try {
      while (collector.deadline !== undefined) {
        await breathe();
        if (signal.aborted) return;
        const wait = collector.deadline - performance.now();
        this.#isFilling = wait > 0;
        if (this.#isFilling) {
          this.rested();
          await this.#arrived.wait(wait);
          continue;
        }
        const records = collector.take();
        this.#held -= bytes(records, this.#overhead);
        // The next batch is fetched while the handler works.
        if (collector.deadline !== 0) this.rested();
        if (!(await batches.take(records, signal, finish))) return;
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

function bytes(records: Rec[], overhead: number): number {
  return records.reduce((sum, { key, value }) => sum + overhead + (key?.length ?? 0) + (value?.length ?? 0), 0);
}
