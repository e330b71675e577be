/**
 * Knows whether the consumer takes part in a rebalance, which only librdkafka's debug log says in time.
 *
 * A commit during a rebalance waits behind the request to join, and is then refused for its old generation.
 */

const CHANGE = / changed join state \S+ -> (\S+) /;
const LEAVE = '": leave (in state ';
/** A member that has given partitions up is steady for a moment, before it joins again. */
const SETTLE_MS = 100;

/** Reads the debug log `cgrp`. */
export class JoinState {
  /** Infinity while the member is steady. */
  rebalancingSince = Infinity;
  /** How often the consumer has left its group. */
  leaves = 0;
  #changedAt = -Infinity;

  /** Whether the consumer joins its group, or takes or gives up partitions. */
  get isRebalancing(): boolean {
    return this.rebalancingSince < Infinity;
  }

  /** Whether the last rebalance is over, with all its rounds. */
  get isSettled(): boolean {
    return !this.isRebalancing && performance.now() > this.#changedAt + SETTLE_MS;
  }

  /** Takes a line of librdkafka's log. */
  note(line: string): void {
    if (line.includes(LEAVE)) this.leaves++;
    const state = CHANGE.exec(line)?.[1];
    if (!state) return;
    this.#changedAt = performance.now();
    this.rebalancingSince = state === "steady" ? Infinity : Math.min(this.rebalancingSince, this.#changedAt);
  }
}
