/**
 * How much a producer sends while Kafka throttles it, as under the disk guard's hold.
 *
 * Kafka stores a request first, and then ignores the connection for the request's size divided by the quota. librdkafka
 * would time out, connect again, and store the next full batch. So a throttled producer sends in rounds that begin with
 * one message, and grow until Kafka throttles again.
 */

/** Rounds grow in spite of such throttles. Those of a quota of requests are no longer. */
export const BRIEF_MS = 1000;
/** The longest wait for a throttle's end. The next message then shows whether the quota is still there. */
export const PAUSE_MS = 5000;
/** The rounds end after so long without a throttle. Kafka measures a rate over 11 seconds. */
export const CALM_MS = 30_000;
export const FIRST_BYTES = 1000;
const GROWTH = 1.5;
/** What the disk guard's hold allows. */
const HELD_BYTES_A_MS = 4.093;

/** What a new producer may send before an answer. A hold takes that much without a throttle. */
export const FIRST_CREDIT = 32_000;

/** What a producer may send, which grows with each of Kafka's answers: it may have begun during a hold. */
export class Credit {
  bytes = FIRST_CREDIT;
  #renewedAt = 0;

  /** Notes a message that Kafka has taken or refused. */
  earn(size: number): void {
    this.bytes += 3 * size;
  }

  /** Gives the first credit again each second, so that a partition without answers stops no other. */
  renew(now: number): void {
    if (now - this.#renewedAt >= 1000) [this.bytes, this.#renewedAt] = [Math.max(this.bytes, FIRST_CREDIT), now];
  }
}

/** The rounds of one producer that Kafka has throttled. */
export class Allowance {
  /** Undefined until the first round: only a write shows whether Kafka still throttles. */
  #calmSince: number | undefined;
  #bytes = FIRST_BYTES;

  constructor(
    private throttleMs: number,
    private throttledAt: number,
  ) {}

  /** Notes one more throttle. */
  noteThrottle(throttleMs: number, now: number): void {
    if (throttleMs > BRIEF_MS) [this.throttleMs, this.throttledAt, this.#calmSince, this.#bytes] = [throttleMs, now, undefined, FIRST_BYTES];
    else if (this.#calmSince !== undefined) this.#calmSince = now;
  }

  /** Whether the producer may send freely again. */
  isOver(now: number): boolean {
    return now - (this.#calmSince ?? now) > CALM_MS;
  }

  /**
   * Returns the bytes that may be sent now, of which the last message may take more; 0 in the pause. A large message
   * waits for as long as a hold would charge for it.
   */
  beginRound(firstSize: number, now: number): number {
    if (this.#calmSince === undefined) {
      const pause = Math.min(this.throttleMs, Math.max(PAUSE_MS, firstSize / HELD_BYTES_A_MS));
      if (now < this.throttledAt + pause) return 0;
      this.#calmSince = now;
    }
    return this.#bytes;
  }

  /** Lets the next round be larger if this one was full. */
  noteRound(sentBytes: number): void {
    if (sentBytes >= this.#bytes) this.#bytes = Math.floor(sentBytes * GROWTH);
  }
}
