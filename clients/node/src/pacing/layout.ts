/** Which partition a message will go to, and which lane and broker serve that partition. */

import type { Outgoing } from "../transport";

/** A broker works on so many batches of one producer at a time. */
export const LANES = 5;
/** Stands for the partition of messages that librdkafka may put anywhere, and for an unknown leader. */
export const ANY = -1;
const M = 0x5bd1e995;
const SEED = 0x9747b28c;

/** The leader and the lane of each partition of a topic. */
export interface Layout {
  leaders: number[];
  lanes: number[];
}

/** Predicts the choice of librdkafka's `murmur2_random`. A key always gets the same answer. */
export function partitionOf({ leaders: { length } }: Layout, { key, partition }: Outgoing): number {
  if (partition !== undefined) return partition < length ? partition : ANY;
  if (key === null) return length > 1 ? ANY : 0;
  return murmur2(key) % length;
}

/** Deals the partitions of each leader out to the lanes in turn, across all topics. */
export class LaneDealer {
  readonly #dealt = new Map<number, number>();
  readonly #lanes = new Map<string, number[]>();

  /** A partition keeps its lane when its leader changes. */
  layout(topic: string, leaders: number[]): Layout {
    const known = this.#lanes.get(topic) ?? [];
    const lanes = [...known, ...leaders.slice(known.length).map((leader) => this.#nextLane(leader))];
    this.#lanes.set(topic, lanes);
    return { leaders, lanes: lanes.slice(0, leaders.length) };
  }

  #nextLane(leader: number): number {
    const dealt = this.#dealt.get(leader) ?? 0;
    this.#dealt.set(leader, dealt + 1);
    return dealt % LANES;
  }
}

/** Kafka's hash of a key, without its sign bit. */
export function murmur2(key: Buffer): number {
  const rest = key.length % 4;
  let state = SEED ^ key.length;
  for (let at = 0; at < key.length - rest; at += 4) {
    const mixed = Math.imul(key.readInt32LE(at), M);
    state = Math.imul(state, M) ^ Math.imul(mixed ^ (mixed >>> 24), M);
  }
  if (rest) state = Math.imul(state ^ key.readUIntLE(key.length - rest, rest), M);
  state = Math.imul(state ^ (state >>> 13), M);
  return (state ^ (state >>> 15)) & 0x7fffffff;
}
