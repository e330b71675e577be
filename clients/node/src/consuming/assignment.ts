/** Takes and gives up partitions as the group decides, and gives librdkafka their offsets to commit. */

import { setTimeout as sleep } from "node:timers/promises";

import { NO_OFFSET } from "./commitPace";
import { nameOf } from "./fetching";
import type { Vitals } from "./health";
import type { Hooks } from "./hooks";
import type { Commit, KafkaConsumer, Log, TopicPartition } from "../librdkafka";
import type { NotingCommits } from "../byKey/notingCommits";
import { type AssignedPartition, Partition } from "./partition";
import { type Progress, readNote } from "../byKey/progressNote";
import { commitsFor, END, startsOf } from "./startOffsets";
import type { KafkaError, Settings } from "../transport";

/** What the group has decided. librdkafka waits until it is carried out. */
interface Change {
  isRevoked: boolean;
  places: TopicPartition[];
  isReady: boolean;
  /** Whether the application is prepared for the messages of assigned partitions. */
  mayRead: boolean;
}

/** What an assignment needs of its reader. */
interface Member {
  settings: Settings;
  log: Log;
  vitals: Vitals;
  hooks: Hooks;
  /** How long a partition that goes elsewhere waits for its handler. */
  patienceMs: number;
  isStopping(): boolean;
  /** Whether other members may have its partitions already. */
  isLost(): boolean;
  create(place: TopicPartition, inherited: Progress | undefined): AssignedPartition;
  /** Hears that a change can be carried out. */
  wake(): void;
  complain(error: KafkaError): void;
}

export class Assignment {
  readonly partitions = new Map<string, AssignedPartition>();
  /** Stores the offsets of a consumer that has `concurrency`. */
  notes: NotingCommits | undefined;
  /** The number of partitions that each topic had at the start. */
  counts = new Map<string, number>();
  /** Whether the consumer has partitions whose offsets it could not get, and so must be replaced. */
  isUnread = false;
  readonly #changes: Change[] = [];
  /** The partitions that were left, and whose last call of the handler has ended. */
  readonly #ended = new WeakSet<AssignedPartition>();
  /** Whether the consumer is about to close, and so takes no further partition. */
  #isLeaving = false;

  constructor(private readonly member: Member) {}

  /** Takes a rebalance event. Revoked partitions wait for their current messages, or another member would process them at the same time. */
  noteChange(isRevoked: boolean, places: TopicPartition[]): void {
    const { member } = this;
    const change = { isRevoked, places, isReady: false, mayRead: false };
    this.#changes.push(change);
    const goOn = (): void => {
      change.isReady = true;
      member.wake();
    };
    if (!isRevoked) {
      member.vitals.noteMember();
      void member.hooks.assign(this.#isLeaving ? [] : places).then((isPrepared) => {
        change.mayRead = isPrepared;
        goOn();
      });
      return;
    }
    const leaving = places.flatMap((place) => this.partitions.get(nameOf(place)) ?? []).map((partition) => this.#leave(partition));
    const isTooLong = sleep(member.patienceMs, true, { ref: false });
    void Promise.race([Promise.all(leaving), isTooLong]).then(async (ended) => {
      if (ended === true) member.log(4, "a partition goes before its handler has ended: its message will be processed again");
      await this.release(places);
      goOn();
    });
  }

  /** Calls the application's hook for partitions that were left; by default, for all. */
  release(places?: TopicPartition[]): Promise<void> {
    return this.member.hooks.revoke(places, (place) => {
      const partition = this.partitions.get(nameOf(place));
      return this.member.isLost() || (partition !== undefined && (partition.isDeleted || !this.#ended.has(partition)));
    });
  }

  /** Between two questions for records, so that none from before a change comes after it. `waits` for handlers, or not. */
  async carryOut(consumer: KafkaConsumer, waits: boolean): Promise<void> {
    for (let change = this.#changes[0]; change; change = this.#changes[0]) {
      if (waits && !change.isReady) return;
      if (change.isRevoked) this.#revoke(consumer, change.places);
      else await this.#assign(consumer, change);
      this.#changes.shift();
    }
  }

  /** Begins no further record, and resolves when those at hand are done. */
  async leave(): Promise<void> {
    this.#isLeaving = true;
    await Promise.all([...this.partitions.values()].map((partition) => this.#leave(partition)));
  }

  async #leave(partition: AssignedPartition): Promise<void> {
    await partition.leave();
    this.#ended.add(partition);
  }

  /** Forgets what a closed consumer had. */
  clear(): void {
    this.partitions.clear();
    this.notes?.keep(this.partitions);
    this.#changes.length = 0;
    this.isUnread = this.#isLeaving = false;
  }

  /** Gives librdkafka the offsets to commit, or withdraws them. */
  store(consumer: KafkaConsumer, withdraws = false): void {
    if (this.notes) return this.notes.store(consumer, withdraws);
    const wanted = (partition: Partition): number | undefined => (withdraws ? undefined : partition.next);
    const done = this.#ordered.filter((partition) => wanted(partition) !== partition.stored);
    if (!done.length) return;
    for (const partition of done) partition.stored = wanted(partition);
    try {
      consumer.offsetsStore(done.map(({ place, stored }) => ({ ...place, offset: stored ?? NO_OFFSET })));
    } catch (error) {
      // One has just gone elsewhere: who has it now does its last records again.
      this.member.log(7, String(error));
    }
  }

  /** What librdkafka has got to commit. */
  get stored(): Commit[] {
    return this.notes?.stored ?? this.#ordered.flatMap(({ place, stored }) => (stored === undefined ? [] : [{ ...place, offset: stored }]));
  }

  /** The partitions of a consumer without `concurrency` whose offsets count. */
  get #ordered(): Partition[] {
    return [...this.partitions.values()].filter((partition): partition is Partition => partition instanceof Partition && !partition.isDeleted);
  }

  #revoke(consumer: KafkaConsumer, places: TopicPartition[]): void {
    this.store(consumer);
    for (const place of places) this.partitions.delete(nameOf(place));
    this.notes?.keep(this.partitions);
    if (consumer.rebalanceProtocol() === "COOPERATIVE") consumer.incrementalUnassign(places);
    else consumer.unassign();
  }

  async #assign(consumer: KafkaConsumer, { places, mayRead }: Change): Promise<void> {
    const { member } = this;
    const commits = await commitsFor(consumer, places, () => member.isStopping(), (error) => this.#noteFault(error));
    // librdkafka waits for an assignment, also if nobody takes its records, or stores an offset.
    let starts: TopicPartition[] = places.map((place) => ({ ...place, offset: END }));
    if (commits && mayRead && !this.#isLeaving) {
      member.vitals.noteUnread("");
      for (const { topic, partition, offset, metadata } of commits) {
        const place = { topic, partition };
        this.partitions.set(nameOf(place), member.create(place, offset >= 0 ? readNote(offset, metadata) : undefined));
      }
      starts = startsOf(commits, member.settings, this.counts);
    } else if (!commits) {
      this.isUnread = true;
    }
    // A partition that was paused when it was revoked returns paused. Resume it before the assignment: afterwards, the
    // call races with the start of its fetcher, and librdkafka may drop either one.
    if (places.length) consumer.resume(places);
    if (consumer.rebalanceProtocol() === "COOPERATIVE") consumer.incrementalAssign(starts);
    else consumer.assign(starts);
  }

  #noteFault({ code, message }: KafkaError): void {
    const fault = `the consumer cannot get its group's committed offsets: ${message}`;
    this.member.vitals.noteMember();
    this.member.vitals.noteUnread(fault);
    this.member.complain({ code, message: `${fault}. It asks again, and reads nothing until then` } as KafkaError);
  }
}
