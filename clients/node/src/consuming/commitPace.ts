/**
 * Commits less often while the group's coordinator is slow.
 *
 * librdkafka commits at each interval, even if earlier commits are unanswered, and the coordinator takes them one by one.
 * If each takes longer than the interval, they pile up until all requests time out, the heartbeats too, and the consumer
 * loses its partitions. Only stored offsets are committed, so the reader withdraws them for a while.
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
  #timedOutAt = -Infinity;
  /** The highest offset that librdkafka may have committed, also in an earlier assignment. */
  readonly #highest = new Map<string, number>();
  #checkAt = 0;

  constructor(private readonly intervalMs: number) {}

  /** Takes a line of librdkafka's log. */
  note(line: string): void {
    this.joinState.note(line);
    if (TIMED_OUT.test(line)) this.#timedOutAt = performance.now();
  }

  /** Commits the offsets that went back, as after a reset of the group. librdkafka's commits never do. */
  commitLower(consumer: KafkaConsumer, stored: () => Commit[]): void {
    if (this.joinState.isRebalancing || performance.now() < this.#checkAt) return;
    this.#checkAt = performance.now() + CHECK_MS;
    const commits = stored();
    const lower = commits.filter((each) => each.offset < (this.#highest.get(nameOf(each)) ?? 0));
    for (const each of commits) this.#highest.set(nameOf(each), each.offset);
    commit(consumer, lower);
  }

  get isResting(): boolean {
    const [since, period] = [performance.now() - this.#timedOutAt, REST_MS + this.intervalMs];
    return since < RESTS * period && since % period < REST_MS;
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
