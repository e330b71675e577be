/** What a table has read of one topic, and up to which time that is complete. */

import { DamageGate } from "../consuming/damage";
import { nameOf, type Receiver } from "../consuming/fetching";
import type { Log, TopicPartition } from "../librdkafka";
import type { Rec } from "../transport";
import { NewestValues } from "./newestValues";
import type { Survey } from "./surveys";

/** Takes a partition's records as `handOut` gives them. It is never full. */
export class TablePartition implements Receiver {
  readonly isFull = false;
  readonly hasRoom = true;
  isPaused = false;
  gate: DamageGate;
  /** The highest end that a survey has shown. A broker that is cut off may show a lower one. */
  end: number;
  /** When it last got further, or was at its end. */
  movedAt = performance.now();
  #noted: number;

  /** Its log begins at `start`. */
  constructor(
    readonly place: TopicPartition,
    public start: number,
    readonly add: (records: Rec[]) => void,
    private readonly log: Log,
  ) {
    this.gate = new DamageGate(place, log, true, start);
    this.end = this.#noted = start;
  }

  /** The offset to read next. */
  get position(): number {
    return this.gate.next ?? 0;
  }

  /** Prepares for another consumer. */
  restart(): void {
    this.gate = new DamageGate(this.place, this.log, true, this.position);
    this.isPaused = false;
  }

  noteProgress(now: number): void {
    if (this.position > this.#noted) [this.#noted, this.movedAt] = [this.position, now];
  }
}

/** A reload replaces it as a whole. */
export class Contents {
  readonly values = new NewestValues();
  readonly partitions = new Map<string, TablePartition>();
  /** The records that have passed their gates, and are not among the values yet. */
  readonly arrived: Rec[][] = [];
  /** It has each record that was acknowledged before this time of `performance.now`. */
  completeAt = -Infinity;
  #topicId: string | undefined;
  /** The oldest and the newest survey that are not reached yet. */
  readonly #goals: { askedAt: number; ends: [TablePartition, number][] }[] = [];

  constructor(
    private readonly topic: string,
    private readonly log: Log,
  ) {}

  /** The offset to read next, by partition. */
  get positions(): Map<number, number> {
    return new Map(this.partitions.values().map(({ place, position }) => [place.partition, position]));
  }

  /** Which partition is not read to its end; empty if all are. */
  get lag(): string {
    for (const { place, gate, position, end } of this.partitions.values()) {
      if (gate.isDamaged) return `partition ${place.partition} has a damaged batch at offset ${position}: see the log`;
      if (position >= end) continue;
      return `partition ${place.partition} is read up to offset ${position} of ${end}. If it stays there, look for an open transaction, and run \`messaging health\``;
    }
    return "";
  }

  /** Why the topic is no longer the one that was read, or empty. `positions` are from before the survey. */
  contradiction({ topicId, ends }: Survey, positions: Map<number, number>): string {
    if ((this.#topicId ?? topicId) !== topicId) return "it was deleted and created again";
    return positions.entries().some(([partition, position]) => position > (ends.get(partition) ?? -1)) ? "its log was cut" : "";
  }

  /** Takes a survey, and returns the partitions that are new. */
  aimAt({ askedAt, topicId, starts, ends }: Survey): TablePartition[] {
    this.#topicId = topicId;
    const added: TablePartition[] = [];
    let isTrimmed = false;
    for (const [number, start] of starts) {
      const place = { topic: this.topic, partition: number };
      let partition = this.partitions.get(nameOf(place));
      if (!partition) {
        partition = new TablePartition(place, start, (records) => this.arrived.push(records), this.log);
        this.partitions.set(nameOf(place), partition);
        added.push(partition);
      }
      isTrimmed ||= start > partition.start;
      partition.start = Math.max(partition.start, start);
      partition.end = Math.max(partition.end, ends.get(number) ?? 0);
    }
    if (isTrimmed) this.values.trim(starts);
    this.#goals.splice(1, 1, { askedAt, ends: [...this.partitions.values()].map((partition) => [partition, partition.end]) });
    return added;
  }

  /** Advances `completeAt` to the newest survey whose ends are reached. */
  noteProgress(): void {
    const now = performance.now();
    for (const partition of this.partitions.values()) partition.noteProgress(now);
    for (let goal = this.#goals[0]; goal; goal = this.#goals[0]) {
      const reached = goal.ends.filter(([{ position }, end]) => position >= end);
      for (const [partition] of reached) partition.movedAt = now;
      if (reached.length < goal.ends.length) return;
      this.completeAt = goal.askedAt;
      this.values.forgetTombstones(now, goal.askedAt);
      this.#goals.shift();
    }
  }
}
