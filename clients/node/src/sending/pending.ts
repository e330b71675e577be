/** A message on its way to Kafka. */

import { InvalidMessage } from "../errors";
import type { Outgoing } from "../transport";

/** Bytes that Kafka adds to a record at most. */
const RECORD_BYTES = 36;

/** Takes messages to Kafka, and answers each. */
export interface Carrier {
  add(message: Pending): void;
  /** The next message connects again. */
  disconnect(): Promise<void>;
}

/** Messages that a consumer has not waited for. None may be written behind one that it will repeat. */
export interface Chain {
  /** If so, a message that is refused for its content is never sent again, and leaves no gap. */
  hasDeadLetters: boolean;
  /** The first place in the chain that has a gap. */
  brokenAt: number;
}

export class Pending {
  /** The timestamp of a message that was given none, however long it waits. */
  readonly createdAt = Date.now();
  /** About as many bytes as it takes in a batch. */
  readonly size: number;
  /** Its place in the order of its lane. */
  number = 0;
  /** Where a paced message goes that was given no partition; null leaves it to librdkafka. */
  chosenPartition: number | null = null;
  /** Since when the pacer counts it as unanswered. */
  sortedAt = 0;
  /** Whether librdkafka is done with it. */
  isAnswered = false;
  /** Whether it was rejected before that: it may still be written, and must not be overtaken. */
  isExpired = false;
  isWritten = false;
  /** librdkafka's, if Kafka has refused the message. */
  errorCode = 0;
  /** The pacer's callback, which costs less than another promise. It must not send. */
  afterAnswer: ((message: Pending) => void) | undefined;
  #chain: Chain | undefined;
  #placeInChain = 0;

  /** `sentAt` is when its timeout began, by `performance.now()`. `forget` is the writer's callback. */
  constructor(
    readonly record: Outgoing,
    readonly sentAt: number,
    private readonly promise: { resolve(offset: string): void; reject(error: unknown): void },
    private readonly forget: (message: Pending) => void,
  ) {
    let size = RECORD_BYTES + (record.key?.length ?? 0) + (record.value?.length ?? 0);
    for (const [name, content] of record.headers) size += name.length + (content?.length ?? 0);
    this.size = size;
  }

  /** The same for all messages of its topic that must keep their order: a given partition, or the key. */
  get line(): number | string | undefined {
    return this.record.partition ?? this.record.key?.toString("latin1");
  }

  /** The same for all messages of a producer. */
  get sender(): unknown {
    return this.forget;
  }

  /** Whether an earlier message of its chain was refused, which it must not overtake. */
  get isBehindGap(): boolean {
    return this.#chain !== undefined && this.#chain.brokenAt < this.#placeInChain;
  }

  joinChain(chain: Chain, place: number): void {
    this.#chain = chain;
    this.#placeInChain = place;
  }

  resolve(offset: string): void {
    if (this.isAnswered) return;
    this.isWritten = true;
    this.promise.resolve(offset);
    this.#noteAnswer();
  }

  reject(error: unknown): void {
    if (this.isAnswered) return;
    this.#fail(error);
    this.#noteAnswer();
  }

  expire(error: unknown): void {
    this.isExpired = true;
    this.#fail(error);
    this.forget(this);
  }

  /** Lets go of an expired message, which can no longer be written. */
  drop(): void {
    if (!this.isAnswered) this.#noteAnswer();
  }

  #fail(error: unknown): void {
    const chain = this.#chain;
    if (chain && !this.isBehindGap && !(chain.hasDeadLetters && error instanceof InvalidMessage)) chain.brokenAt = this.#placeInChain;
    this.promise.reject(error);
  }

  #noteAnswer(): void {
    this.isAnswered = true;
    this.afterAnswer?.(this);
    if (!this.isExpired) this.forget(this);
  }
}
