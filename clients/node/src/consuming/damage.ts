/**
 * Holds a partition back at a damaged batch, and fetches it again until a replica gives an intact one.
 *
 * librdkafka reports such a batch, and means to go on behind it. The binding drops that error if a message precedes it in
 * the same call, and never says whose it is. But librdkafka logs how many messages and events a fetch adds to the queue,
 * before it adds them: an event that is no message is an error. The partition then goes back to its last message, and the
 * reader asks for one event at a time, so that it gets all messages before the error, and the error itself.
 */

import * as librdkafka from "../librdkafka";
import type { KafkaConsumer, Log, TopicPartition } from "../librdkafka";
import { OffsetOrder } from "./offsetOrder";
import { BEGINNING } from "./startOffsets";
import type { KafkaError, Rec } from "../transport";

export const RUNBOOK = "docs/runbooks/disks.md#a-batch-is-damaged";
/** The code with which a broker says that it cannot read its own log. */
export const CORRUPT_MESSAGE = 2;
/** A wrong checksum, broken compression, and an unknown format. */
const CODES = [-199, -198, -170];
const ENQUEUED = /\/(\d+): Enqueue (\d+) message\(s\) \(\d+ bytes, (\d+) ops\) on (\S+) \[(\d+)\] fetch queue/;
const RETRY_MS = 5_000;
const TRY_MS = 10_000;
/** How often the log repeats that a partition still waits. */
const REPEAT_MS = 60_000;
const SILENCE_MS = 60_000;
const ANSWER_MS = 5_000;
const END_MS = 2_000;

/** What one answer of a broker has for a partition. */
export interface Fetch extends TopicPartition {
  broker: number;
  hasError: boolean;
}

/** Returns the fetch that a line of the debug log `msg` is about, if any. */
export function fetchIn(line: string): Fetch | undefined {
  const [, broker, messages, events, topic, partition] = ENQUEUED.exec(line) ?? [];
  if (topic === undefined) return undefined;
  return { topic, partition: Number(partition), broker: Number(broker), hasError: Number(events) > Number(messages) };
}

/** Returns whether an error of a consumer reports a damaged batch. */
export function isDamage(error: KafkaError): boolean {
  return CODES.includes(error.code);
}

/** Passes the records of one partition up to a damaged batch, and none until they are fetched again. */
export class DamageGate {
  /** `probing` waits for the first fetch after a try, and `approaching` for the error that this fetch has brought. */
  #state: "open" | "closed" | "probing" | "approaching" = "open";
  readonly #order = new OffsetOrder();
  /** Whether the last try has ended at offsets out of order, which the log about a fetch does not show. */
  #isOutOfOrder = false;
  /** Where a group without an offset goes back to, if no record has passed yet. */
  #lowest: number | undefined;
  #retryAt = 0;
  #changedAt = 0;
  #broker: number | undefined;
  #logged = { text: "", at: 0 };
  #hasWarned = false;
  /** Since when the broker owes records, or the word that there are no more; Infinity if it does not. */
  expectedSince = performance.now();
  /** When Kafka last said anything about the partition. */
  quietSince = performance.now();
  /** Whether Kafka has given a record, or the partition's end. */
  hasPosition = false;
  /** Why the partition's leader does not say where its log ends. */
  fault = "";

  constructor(
    private readonly place: TopicPartition,
    private readonly log: Log,
    private readonly startsAtBeginning = true,
    /** Where a reader without a group begins. */
    start?: number,
  ) {
    this.#order.next = start;
  }

  /** The offset after all that has passed. */
  get next(): number | undefined {
    return this.#order.next;
  }

  /** Whether the partition waits for its next try. */
  get isClosed(): boolean {
    return this.#state === "closed";
  }

  /** Whether nothing has passed since a damaged batch. */
  get isDamaged(): boolean {
    return this.#logged.text !== "";
  }

  /** Whether it is time for `reopen`. */
  get isDue(): boolean {
    return this.isClosed && this.#retryAt <= performance.now();
  }

  /** Whether the reader must ask for one event at a time. */
  get needsSingleEvents(): boolean {
    return this.#state === "probing" || this.#state === "approaching";
  }

  /** When the fetch was logged whose error it waits for. Errors arrive in that order. */
  get approachesSince(): number {
    return this.#state === "approaching" ? this.#changedAt : Infinity;
  }

  /** Whether records wait for the rest of the broker's answer. */
  get isHolding(): boolean {
    return this.#order.isHolding;
  }

  /** Returns the records that may be processed. `isCut` says that the broker's answer may have more. */
  async admit(records: Rec[], consumer: KafkaConsumer, isCut: boolean): Promise<Rec[]> {
    this.#noteEvent();
    if (this.isClosed) return [];
    const logEnd = { cached: () => librdkafka.cachedEnd(consumer, this.place), ask: () => librdkafka.askEnd(consumer, this.place, END_MS) };
    const { passed, doubt } = await this.#order.take(records, logEnd, isCut);
    if (doubt) {
      this.#isOutOfOrder = true;
      this.#lowest = doubt.lowest;
      if (doubt.damage) this.#wait(doubt.offset, doubt.damage);
      else this.#close(0);
    } else if (passed.length && this.#isOutOfOrder) {
      this.#isOutOfOrder = false;
      this.#noteProgress();
    }
    return passed;
  }

  /** Has the waiting records fetched again, because a pause drops those that follow them. */
  notePause(): void {
    if (this.isHolding && !this.isClosed) this.#close(0);
  }

  /** Returns whether an end of the partition counts. It may be older than the records that came with it. */
  admitEnd(end: number): boolean {
    this.#noteEvent();
    if (this.isClosed || this.isHolding) return false;
    if (end < (this.#order.next ?? 0)) return true;
    this.#order.next = end;
    this.expectedSince = Infinity;
    return true;
  }

  /** Takes the leader's word on where the quiet partition's log ends, or why there is none. */
  noteLogEnd(end: number | string): void {
    this.quietSince = performance.now();
    const hasFailed = typeof end === "string";
    if (hasFailed && !this.fault) {
      const advice = "The consumer keeps trying; `messaging health` shows whether a broker is down";
      this.log(4, `${this.#name} is not read: its leader does not say where its log ends (${end}). ${advice}`);
    }
    this.fault = hasFailed ? end : "";
    const isBehind = hasFailed || end > (this.#order.next ?? -1);
    this.expectedSince = isBehind ? Math.min(this.expectedSince, this.quietSince) : Infinity;
  }

  /** Warns once of a partition that stops before its end: a damaged length or index causes no error. */
  warnOfSilence(isPaused: boolean): void {
    const now = performance.now();
    if (isPaused) this.quietSince = now;
    if (isPaused && this.expectedSince < Infinity) this.expectedSince = now;
    if (now < this.expectedSince + SILENCE_MS || this.#hasWarned || this.fault) return;
    this.#hasWarned = true;
    const { next } = this.#order;
    const where = `${next === undefined ? "" : ` at offset ${next}`}${this.#broker === undefined ? "" : ` on broker ${this.#broker}`}`;
    const advice = `If \`messaging health\` finds no fault, that replica may be damaged: see ${RUNBOOK}`;
    this.log(4, `Kafka gave no records of ${this.#name}${where} for ${SILENCE_MS / 1000} s. ${advice}`);
  }

  /** Ends a try that has no result, as while the partition has no leader: single events slow the others down. */
  endLongTry(): void {
    if (this.needsSingleEvents && performance.now() > this.#changedAt + TRY_MS) this.#close(TRY_MS);
  }

  /** Takes a fetch, before its records arrive. */
  noteFetch({ broker, hasError }: Fetch): void {
    this.#broker = broker;
    if (this.#state === "open" && hasError) this.#close(0);
    if (this.#state !== "probing") return;
    this.#state = hasError ? "approaching" : "open";
    this.#changedAt = performance.now();
    if (!hasError && !this.#isOutOfOrder) this.#noteProgress();
  }

  /** Takes the error that it has waited for. */
  noteError(error: KafkaError): void {
    if (this.#state === "approaching") this.#wait(this.#order.next, error.message);
  }

  /** Moves the paused partition back to its last record, its committed offset or its beginning. If that fails, it stays closed. */
  async reopen(consumer: KafkaConsumer): Promise<void> {
    try {
      this.#order.dropHeld();
      this.#order.next ??= await librdkafka.committed(consumer, this.place, ANSWER_MS);
      const offset = this.#order.next ?? (this.startsAtBeginning ? undefined : this.#lowest) ?? BEGINNING;
      await librdkafka.seek(consumer, { ...this.place, offset }, ANSWER_MS);
      this.#state = "probing";
      this.#changedAt = performance.now();
    } catch (error) {
      this.log(7, `cannot go back to the damaged batch yet: ${String(error)}`);
      this.#close(RETRY_MS);
    }
  }

  get #name(): string {
    return `${this.place.topic}-${this.place.partition}`;
  }

  #wait(offset: number | undefined, damage: string): void {
    this.#close(RETRY_MS);
    const where = offset === undefined ? "where its group begins to read" : `at offset ${offset}`;
    const text = `${this.#name} has a damaged batch ${where} on broker ${this.#broker} (${damage})`;
    if (text === this.#logged.text && performance.now() < this.#logged.at + REPEAT_MS) return;
    this.#logged = { text, at: performance.now() };
    this.log(3, `${text}. Rebuild that replica: see ${RUNBOOK}. The consumer waits there, and its other partitions go on`);
  }

  #noteEvent(): void {
    this.expectedSince = this.quietSince = performance.now();
    this.hasPosition = true;
    this.fault = "";
    this.#hasWarned = false;
  }

  #noteProgress(): void {
    if (!this.#logged.text) return;
    this.#logged = { text: "", at: 0 };
    this.log(4, `${this.#name} is read again: the damaged batch is gone`);
  }

  #close(milliseconds: number): void {
    this.#state = "closed";
    this.#retryAt = performance.now() + milliseconds;
  }
}
