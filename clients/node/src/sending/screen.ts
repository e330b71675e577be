/**
 * Keeps doubtful messages out of the batches of a topic in which Kafka has refused one.
 *
 * A client may not be allowed to read a topic's limits, and they depend on the broker's clock. So Kafka stays the judge:
 * a message that is unlike all accepted ones is sent alone, and only the messages of its line wait for it.
 */

import type { Pending } from "./pending";
import { INVALID_TIMESTAMP } from "../refusals";

export const MOST_PARKED = 1000;
export const MOST_ALONE = 64;
const LEAST_MARGIN_MS = 1000;
/** Beyond it, lines without an unanswered message are forgotten. */
const FEW_LINES = 1000;

type Line = Pending["line"];

/** What is known of a topic's limit for the distance of a timestamp from the present, in one direction. */
class TimeLimit {
  coveredMs = Infinity;
  #refusedMs = Infinity;

  /** Covers twice as much, but only half the way to a refused time, so that few messages go alone. */
  accept(distanceMs: number): void {
    if (distanceMs >= this.#refusedMs) this.#refusedMs = Infinity; // the limit was raised
    const marginMs = Math.max(LEAST_MARGIN_MS, Math.min(distanceMs, (this.#refusedMs - distanceMs) / 2));
    this.coveredMs = Math.max(this.coveredMs, Math.max(distanceMs, 0) + marginMs);
  }

  refuse(distanceMs: number): void {
    if (distanceMs > 0) this.#refusedMs = Math.min(this.#refusedMs, distanceMs);
  }
}

/** The sizes, times and keys that Kafka is known to take in a topic. At first, nothing is in doubt. */
export class Accepted {
  #largest = Infinity;
  readonly #past = new TimeLimit();
  readonly #future = new TimeLimit();
  #takesKeyless = true;

  /** Forgets which sizes pass. */
  doubtSizes(): void {
    this.#largest = 0;
  }

  /** Forgets which times pass, and whether a message needs a key. */
  doubtRecords(): void {
    this.#past.coveredMs = this.#future.coveredMs = -Infinity;
    this.#takesKeyless = false;
  }

  /** Whether Kafka has taken a message of that size alone. */
  hasProvedSize({ size }: Pending): boolean {
    return size <= this.#largest && this.#largest < Infinity;
  }

  /** Whether the message is like accepted ones. */
  covers(message: Pending): boolean {
    const ahead = aheadMs(message);
    const isInTime = -this.#past.coveredMs <= ahead && ahead <= this.#future.coveredMs;
    return isInTime && (this.#takesKeyless || message.record.key !== null) && message.size <= this.#largest;
  }

  /** Learns from Kafka's answer to one message. */
  noteAnswer(message: Pending): void {
    const ahead = aheadMs(message);
    if (message.isWritten) {
      this.#past.accept(-ahead);
      this.#future.accept(ahead);
      this.#takesKeyless ||= message.record.key === null;
      this.#largest = Math.max(this.#largest, message.size);
    } else if (message.errorCode === INVALID_TIMESTAMP) {
      this.#past.refuse(-ahead);
      this.#future.refuse(ahead);
    }
  }
}

/** Decides for each message of one topic whether it joins a batch, goes alone, or waits for its line. */
export class Screen {
  readonly accepted = new Accepted();
  readonly parked: Pending[] = [];
  /** The messages that were sent alone, until their answers are noted. */
  readonly #alone = new Set<Pending>();
  /** Counts the parked messages, and those that went alone. */
  readonly #heldLines = new Map<Line, number>();
  /** The message of each line that has left last. */
  readonly #last = new Map<Line, Pending>();
  #mostLines = FEW_LINES;
  /** One acceptance may clear all doubts, so more go alone at a time only while Kafka refuses them. */
  #mostAlone = 1;

  /** Whether a message that went alone has no answer yet. */
  get isAsking(): boolean {
    return this.#alone.values().some(({ isAnswered }) => !isAnswered);
  }

  /** Whether the message may join a batch now. */
  letsPass(message: Pending): boolean {
    return !this.#heldLines.has(message.line) && this.accepted.covers(message);
  }

  /** Notes a message that has left, so that a doubtful one of its line waits for its answer. */
  noteSent(message: Pending): void {
    this.#last.set(message.line, message);
    if (this.#last.size <= this.#mostLines) return;
    for (const [line, { isAnswered }] of this.#last) if (isAnswered) this.#last.delete(line);
    this.#mostLines = FEW_LINES + 2 * this.#last.size;
  }

  /** Keeps a message that may not pass. */
  park(message: Pending): void {
    this.#heldLines.set(message.line, (this.#heldLines.get(message.line) ?? 0) + 1);
    this.parked.push(message);
  }

  /** Gives `send` the parked messages that may leave, until it does not take one. */
  sendDue(send: (message: Pending, isAlone: boolean) => boolean): void {
    this.#noteAnswers();
    for (let [message] = this.parked; message; [message] = this.parked) {
      const isAlone = !this.accepted.covers(message);
      const last = this.#last.get(message.line);
      const wouldOvertake = last?.isAnswered === false && this.#alone.has(last) !== isAlone;
      if (wouldOvertake || (isAlone && this.#alone.size >= this.#mostAlone) || !send(message, isAlone)) return;
      this.noteSent(message);
      this.parked.shift();
      if (isAlone) this.#alone.add(message);
      else this.#release(message);
    }
  }

  /** Returns all parked messages, and forgets their lines. None may be under way. */
  takeParked(): Pending[] {
    this.#noteAnswers();
    this.#heldLines.clear();
    this.#last.clear();
    return this.parked.splice(0);
  }

  #noteAnswers(): void {
    for (const message of this.#alone) {
      if (!message.isAnswered) continue;
      this.#alone.delete(message);
      this.accepted.noteAnswer(message);
      this.#mostAlone = message.isWritten ? 1 : Math.min(this.#mostAlone + 1, MOST_ALONE);
      this.#release(message);
    }
  }

  #release({ line }: Pending): void {
    const count = this.#heldLines.get(line)! - 1;
    if (count) this.#heldLines.set(line, count);
    else this.#heldLines.delete(line);
  }
}

function aheadMs({ record, createdAt }: Pending): number {
  return (record.timestamp ?? createdAt) - createdAt;
}
