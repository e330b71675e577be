/**
 * Holds a partition back at a damaged batch, and fetches it again until a replica gives an intact one.
 *
 * librdkafka reports such a batch, and means to go on behind it. The binding drops that error if a message precedes it in
 * the same call, and never says whose it is. But librdkafka logs how many messages and events a fetch adds to the queue,
 * before it adds them: an event that is no message is an error. The partition then goes back to its last message, and the
 * reader asks for one event at a time, so that it gets all messages before the error, and the error itself.
 */

import { BEGINNING } from "./addedPartitions";
import * as librdkafka from "./librdkafka";
import type { KafkaConsumer, Log, TopicPartition } from "./librdkafka";
import type { KafkaError } from "./transport";

export const RUNBOOK = "docs/runbooks.md#a-batch-is-damaged";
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
  /** The offset after the last record that has passed. */
  #next: number | undefined;
  #retryAt = 0;
  #changedAt = 0;
  #broker: number | undefined;
  #logged = { text: "", at: 0 };
  /** Since when the broker owes records, or the word that there are no more. */
  #expectedSince = performance.now();

  constructor(
    private readonly place: TopicPartition,
    private readonly log: Log,
  ) {}

  /** Whether the partition waits for its next try. */
  get isClosed(): boolean {
    return this.#state === "closed";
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

  /** Returns whether the records before this offset may be processed. */
  admit(next: number): boolean {
    if (!this.isClosed) this.#next = next;
    this.#expectedSince = performance.now();
    return !this.isClosed;
  }

  /** Returns whether an end of the partition counts. It may be older than the records that came with it. */
  admitEnd(end: number): boolean {
    const isOld = end < (this.#next ?? 0);
    const isAdmitted = this.admit(Math.max(end, this.#next ?? 0));
    if (isAdmitted && !isOld) this.#expectedSince = Infinity;
    return isAdmitted;
  }

  /** Warns once of a partition that stops before its end: a damaged length or index causes no error. */
  warnOfSilence(isPaused: boolean): void {
    if (isPaused && this.#expectedSince < Infinity) this.#expectedSince = performance.now();
    if (performance.now() < this.#expectedSince + SILENCE_MS) return;
    this.#expectedSince = Infinity;
    const where = `${this.#next === undefined ? "" : ` at offset ${this.#next}`}${this.#broker === undefined ? "" : ` on broker ${this.#broker}`}`;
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
    if (hasError || !this.#logged.text) return;
    this.#logged = { text: "", at: 0 };
    this.log(4, `${this.#name} is read again: the damaged batch is gone`);
  }

  /** Takes the error that it has waited for. */
  noteError(error: KafkaError): void {
    if (this.#state !== "approaching") return;
    this.#close(RETRY_MS);
    const offset = this.#next === undefined ? "where its group begins to read" : `at offset ${this.#next}`;
    const text = `${this.#name} has a damaged batch ${offset} on broker ${this.#broker} (${error.message})`;
    if (text === this.#logged.text && performance.now() < this.#logged.at + REPEAT_MS) return;
    this.#logged = { text, at: performance.now() };
    this.log(3, `${text}. Rebuild that replica: see ${RUNBOOK}. The consumer waits there, and its other partitions go on`);
  }

  /** Moves the paused partition back to its last record, its committed offset or its beginning. If that fails, it stays closed. */
  async reopen(consumer: KafkaConsumer): Promise<void> {
    try {
      this.#next ??= (await librdkafka.committed(consumer, this.place, ANSWER_MS));
      await librdkafka.seek(consumer, { ...this.place, offset: this.#next ?? BEGINNING }, ANSWER_MS);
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

  #close(milliseconds: number): void {
    this.#state = "closed";
    this.#retryAt = performance.now() + milliseconds;
  }
}
