/**
 * Detects that the consumer, as its group's leader, has given partitions to no member.
 *
 * librdkafka shares out the partitions that the coordinator names at that moment. If that broker lacks some, and no
 * other answer does, librdkafka sees no change and never rebalances again. Only its debug log shows that.
 */

import type { JoinState } from "./joinState";
import type { Log } from "../librdkafka";

/** Time for librdkafka to find that a topic is really gone, and for the coordinator to catch up. */
const WAIT_MS = 3_000;
const NEW_TOPICS = "effective subscription list changed";
const TOPIC = / Topic \S+ with (\d+) partition\(s\)$/;
const JOINS = " -> wait-join ";
const SHARE = / Member ".* assigned (\d+) partition\(s\):$/;

/** Reads the debug log `cgrp`. */
export class UnassignedWatcher {
  /** The number of partitions in the consumer's topics. */
  #subscribed = 0;
  #assigned = 0;
  #checkAt = Infinity;

  constructor(private readonly log: Log) {}

  /** Takes a line of librdkafka's log. */
  note(line: string): void {
    if (line.includes(NEW_TOPICS)) this.#subscribed = 0;
    this.#subscribed += Number(TOPIC.exec(line)?.[1] ?? 0);
    if (line.includes(JOINS)) [this.#assigned, this.#checkAt] = [0, Infinity];
    const share = SHARE.exec(line);
    if (!share) return;
    this.#assigned += Number(share[1]);
    this.#checkAt = performance.now() + WAIT_MS;
  }

  /** Whether the consumer must join again; true once for an assignment, with a warning. */
  takeGap(joinState: JoinState): boolean {
    if (performance.now() < this.#checkAt || !joinState.isSettled) return false;
    this.#checkAt = Infinity;
    const hasGap = this.#assigned < this.#subscribed;
    if (hasGap) this.log(4, `the group has assigned only ${this.#assigned} of ${this.#subscribed} partitions, and the consumer joins it again`);
    return hasGap;
  }
}
