/** Tells a probe whether a consumer is alive, ready and making progress. Pure. */

import type { JoinState } from "./joinState";
import type { AssignedPartition } from "./partition";

/** How long a consumer stays ready without its group's coordinator, which moves when a broker restarts. */
const GRACE_MS = 10_000;
/** How long an assigned partition may take to give its first record, or its end. */
const POSITION_MS = 10_000;
const LOOK_MS = 200;
const GROUP = /"cgrp": ?\{ ?"state": ?"up",[^}]*?"join_state": ?"([a-z-]+)"/;

/** A consumer's state, for probes. */
export interface Health {
  /** It runs, and polls Kafka. An outage of Kafka or of the handler's service does not change that. */
  alive: boolean;
  /** It is a member of its group, with or without partitions, reaches Kafka, and is not stopping. */
  ready: boolean;
  /** It is ready, and no partition stands still with unfinished or unfetched messages. */
  progressing: boolean;
  /** Why the first of these is false; empty if all are true. */
  reason: string;
}

export function notAlive(reason: string): Health {
  return { alive: false, ready: false, progressing: false, reason };
}

export function notReady(reason: string): Health {
  return { alive: true, ready: false, progressing: false, reason };
}

/** The worst of several consumers' states, with the reasons of all that are in it. */
export function worstOf(states: Health[]): Health {
  const rankOf = ({ alive, ready, progressing }: Health): number => Number(alive) + Number(ready) + Number(progressing);
  const lowest = Math.min(...states.map(rankOf));
  const worst = states.filter((state) => rankOf(state) === lowest);
  if (!worst[0]) return notAlive("the consumer has not been started");
  return { ...worst[0], reason: [...new Set(worst.map(({ reason }) => reason))].join("; ") };
}

/** What a reader's loop sees of itself. */
export class Vitals {
  #turnedAt: number | undefined;
  #memberAt = -Infinity;
  /** The partitions that have work, with where each stands, and since when. */
  #standing = new Map<AssignedPartition, { point: number; since: number }>();
  /** The other partitions. */
  #idle: AssignedPartition[] = [];
  #unread = "";

  /** `patienceMs` is the longest time between two turns of a loop that is alive. */
  constructor(
    private readonly statisticsMs: number,
    private readonly patienceMs: number,
    private readonly joinState: JoinState,
    private readonly now: () => number = () => performance.now(),
  ) {}

  /** Takes a sign that the consumer is in its group. */
  noteMember(): void {
    this.#memberAt = this.now();
  }

  /** Takes the reason why assigned partitions cannot be started; empty once they are. */
  noteUnread(reason: string): void {
    this.#unread = reason;
  }

  /** Takes librdkafka's statistics. A member stays one through a rebalance. */
  noteStatistics(statistics: string): void {
    const joinState = GROUP.exec(statistics)?.[1];
    if (joinState && (joinState === "steady" || this.#isMember)) this.noteMember();
  }

  /** Takes the partitions at each turn of the loop. */
  noteTurn(partitions: Iterable<AssignedPartition>): void {
    const now = this.now();
    if (this.#turnedAt !== undefined && now < this.#turnedAt + LOOK_MS) return;
    this.#turnedAt = now;
    const before = this.#standing;
    this.#standing = new Map();
    this.#idle = [];
    for (const partition of partitions) {
      const point = pointOf(partition);
      const earlier = before.get(partition);
      if (point === undefined) this.#idle.push(partition);
      else this.#standing.set(partition, earlier?.point === point ? earlier : { point, since: now });
    }
  }

  health(stalledAfterMs: number, isStopping: boolean): Health {
    const now = this.now();
    const secondsSince = (time: number): number => Math.round((now - time) / 1000);
    if (isStopping) return notReady("the consumer is stopping");
    if (this.#turnedAt !== undefined && now > this.#turnedAt + this.patienceMs) {
      return notAlive(`the consumer has not polled Kafka for ${secondsSince(this.#turnedAt)} s`);
    }
    if (this.#memberAt === -Infinity) return notReady("the consumer has not joined its group yet");
    if (!this.#isMember) return notReady(`the consumer has not reached its group for ${secondsSince(this.#memberAt)} s`);
    const unfinished = [...this.#standing]
      .filter(([partition, { point, since }]) => now > since + stalledAfterMs && pointOf(partition) === point)
      .map(([{ place }, { since }]) => `${place.topic} ${place.partition} has finished no message for ${secondsSince(since)} s`);
    const unfetched = this.#idle
      .filter(({ gate }) => now > gate.expectedSince + (gate.hasPosition ? stalledAfterMs : Math.min(stalledAfterMs, POSITION_MS)))
      .map(({ place, gate: { expectedSince, fault } }) => {
        return `${place.topic} ${place.partition} has got no records from Kafka for ${secondsSince(expectedSince)} s${fault && `: ${fault}`}`;
      });
    const { rebalancingSince } = this.joinState;
    const rejoining = now > rebalancingSince + stalledAfterMs ? [`the consumer has been rejoining its group for ${secondsSince(rebalancingSince)} s`] : [];
    const reason = this.#unread || [...rejoining, ...unfinished.sort(), ...unfetched.sort()].join("; ");
    return { alive: true, ready: true, progressing: !reason, reason };
  }

  get #isMember(): boolean {
    return this.now() < this.#memberAt + GRACE_MS + this.statisticsMs;
  }
}

function pointOf({ gate, standsAt }: AssignedPartition): number | undefined {
  return gate.isDamaged ? -1 : standsAt;
}
