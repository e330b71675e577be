/**
 * Commits less often while the group's coordinator is slow.
 *
 * librdkafka commits at each interval, even if earlier commits are unanswered, and the coordinator takes them one by one.
 * If each takes longer than the interval, they pile up until all requests time out, the heartbeats too, and the consumer
 * loses its partitions. Only stored offsets are committed, so the reader withdraws them for a while. It ends each such
 * rest with a commit of its own: librdkafka's timer may miss a gap between two.
 */

import { nameOf } from "./fetching";
import { JoinState } from "./joinState";
import type { Commit, KafkaConsumer } from "../librdkafka";

/** Withdraws a stored offset. */
export const NO_OFFSET = -1001;
/** The time without commits after a timeout, and between the next commits. */
const REST_MS = 10_000;
const RESTS = 3;
const CHECK_MS = 100;
const TIMED_OUT = /GroupCoordinator\S* Timed out \d+ in-flight/;

/** Says when librdkafka must have no offsets to commit, and commits those that it would leave out. */
export class CommitPace {
  readonly joinState = new JoinState();
  #slowUntil = -Infinity;
  #restUntil = -Infinity;
  /** The highest offset that librdkafka may have committed, also in an earlier assignment. */
  readonly #highest = new Map<string, number>();
  #checkAt = 0;

  constructor(
    private readonly intervalMs: number,
    private readonly now: () => number = () => performance.now(),
  ) {}

  /** Takes a line of librdkafka's log. */
  note(line: string): void {
    this.joinState.note(line);
    if (!TIMED_OUT.test(line)) return;
    this.#restUntil = this.now() + this.#restMs;
    this.#slowUntil = this.now() + RESTS * this.#restMs;
  }

  /** Commits all offsets after a rest, and else those that went back, as after a reset of the group. librdkafka's commits never do. */
  commitLeftOut(consumer: KafkaConsumer, stored: () => Commit[]): void {
    const isRested = this.#isSlow && !this.isResting;
    if (this.joinState.isRebalancing || (!isRested && this.now() < this.#checkAt)) return;
    this.#checkAt = this.now() + CHECK_MS;
    const commits = stored();
    const lower = commits.filter((each) => each.offset < (this.#highest.get(nameOf(each)) ?? 0));
    for (const each of commits) this.#highest.set(nameOf(each), each.offset);
    commit(consumer, isRested ? commits : lower);
    if (isRested && commits.length) this.#restUntil = this.now() + this.#restMs;
  }

  get isResting(): boolean {
    return this.#isSlow && (this.now() < this.#restUntil || this.joinState.isRebalancing || !this.intervalMs);
  }

  get #isSlow(): boolean {
    return this.now() < this.#slowUntil;
  }

  get #restMs(): number {
    return Math.max(REST_MS, this.intervalMs);
  }
}

/** Sends a commit, unless it would be empty. librdkafka logs a refusal. */
export function commit(consumer: KafkaConsumer, commits: Commit[]): void {
  try {
    if (commits.length) consumer.commit(commits);
  } catch {
    // The consumer has failed, and its next one processes these messages again.
  }
}
