/**
 * Keeps the note of finished messages in the group's commits.
 *
 * librdkafka commits a stored note with a higher offset, and before it gives a partition up. While a key waits, the
 * offset stands still, so the consumer commits the new notes itself. The binding's `offset_commit_cb` has neither notes
 * nor the errors of single partitions. So the consumer reads its commits back, and finds refusals in librdkafka's log.
 */

import { NO_OFFSET } from "../consuming/commitPace";
import { nameOf } from "../consuming/fetching";
import type { KeyedPartition } from "./keyedPartition";
import { type Commit, commitsOf, type KafkaConsumer, type Log, NOTE_TOO_LARGE } from "../librdkafka";
import { BUDGET, keysPerNote, MOST_KEYS, type Progress, writeNote } from "./progressNote";

/** Writing a note takes time, so it is not done for each message. */
const STORE_MS = 100;
/** A closing consumer waits for this answer. */
const CONFIRM_MS = 2_000;
/** How librdkafka logs that a note, or a whole commit, is too large, and the brokers' setting for that. */
const SIZE_ADVICE = [
  [NOTE_TOO_LARGE, "offset.metadata.max.bytes to at least 4096"],
  ["Commit offset data size is not valid", "message.max.bytes to at least 1048588"],
] as const;

/** What is known of one partition's commits. */
interface State {
  stored: Commit | undefined;
  confirmed: Commit | undefined;
  /** The highest offset that the group may have. librdkafka commits only higher ones. */
  highest: number;
  /** Whether librdkafka's own commits may not bring `stored`. */
  isLeftOut: boolean;
}

export class NotingCommits {
  readonly #states = new Map<KeyedPartition, State>();
  /** Of each note; 0 once the brokers have refused one. */
  #mostKeys = MOST_KEYS;
  #storeAt = 0;
  #commitAt = 0;
  #confirming: Promise<void> | undefined;

  constructor(
    private readonly intervalMs: number,
    private readonly log: Log,
  ) {}

  /** What librdkafka has got to commit. */
  get stored(): Commit[] {
    return [...this.#states].flatMap(([{ isDeleted }, { stored }]) => (stored && !isDeleted ? [stored] : []));
  }

  /** Begins to store a partition's progress. */
  add(partition: KeyedPartition, inherited: Progress | undefined): void {
    const confirmed = inherited && commitOf(partition, inherited, this.#mostKeys);
    this.#states.set(partition, { stored: undefined, confirmed, highest: inherited?.offset ?? -1, isLeftOut: false });
  }

  /** Forgets the partitions that are no longer assigned. */
  keep(assigned: ReadonlyMap<string, unknown>): void {
    for (const partition of this.#states.keys()) {
      if (assigned.get(nameOf(partition.place)) !== partition) this.#states.delete(partition);
    }
  }

  /** Takes a line of librdkafka's log. */
  note(line: string): void {
    const advice = SIZE_ADVICE.find(([refusal]) => line.includes(refusal))?.[1];
    if (!advice || !this.#mostKeys) return;
    this.#mostKeys = 0;
    this.log(
      4,
      "the brokers refuse the note of finished messages, so a restart repeats all messages behind the oldest unfinished " +
        `one: set their ${advice}, its default`,
    );
  }

  /** Stores and commits what is due. While the consumer rests from commits, it withdraws what it has stored. */
  storeIfDue(consumer: KafkaConsumer, isResting: boolean, isRebalancing = false): void {
    const now = performance.now();
    if (now < this.#storeAt) return;
    this.#storeAt = now + STORE_MS;
    this.store(consumer, isResting);
    if (!this.intervalMs || now < this.#commitAt || this.#confirming || isRebalancing) return;
    this.#commitAt = now + this.intervalMs;
    this.#confirming = this.#commitNotes(consumer).finally(() => (this.#confirming = undefined));
  }

  /** Gives librdkafka the offsets and notes to commit. A store without a note removes the one before. */
  store(consumer: KafkaConsumer, withdraws = false): void {
    const commits = withdraws ? undefined : this.#fittingCommits();
    for (const [partition, state] of this.#states) {
      const commit = commits?.get(partition);
      if (partition.isDeleted || isSame(commit, state.stored)) continue;
      state.stored = commit;
      state.isLeftOut = commit !== undefined && commit.offset <= state.highest;
      state.highest = Math.max(state.highest, commit?.offset ?? -1);
      if (!isSame(commit, state.confirmed)) state.confirmed = undefined;
      try {
        consumer.offsetsStore([commit ?? { ...partition.place, offset: NO_OFFSET }]);
      } catch (error) {
        // It was just revoked: its next consumer processes these messages again.
        this.log(7, String(error));
      }
    }
  }

  /** Resolves when no request is under way, so that the consumer may be closed. */
  async finish(): Promise<void> {
    await this.#confirming;
  }

  async #commitNotes(consumer: KafkaConsumer): Promise<void> {
    const unsent = [...this.#states].flatMap(([{ isDeleted }, state]) =>
      state.stored && state.isLeftOut && !state.confirmed && !isDeleted ? [{ state, commit: state.stored }] : [],
    );
    if (!unsent.length) return;
    const commits = unsent.map(({ commit }) => commit);
    try {
      consumer.commit(commits);
      const answers = new Map((await commitsOf(consumer, commits, CONFIRM_MS)).map((answer) => [nameOf(answer), answer]));
      for (const { state, commit } of unsent) {
        if (state.stored === commit && isSame(commit, answers.get(nameOf(commit)))) state.confirmed = commit;
      }
    } catch (error) {
      this.log(7, `a note is committed later: ${String(error)}`);
    }
  }

  /** Cuts the notes if they exceed their budget, as those of members with fewer partitions can. */
  #fittingCommits(mostKeys = this.#mostKeys): Map<KeyedPartition, Commit> {
    const commits = new Map<KeyedPartition, Commit>();
    for (const partition of this.#states.keys()) {
      const progress = partition.backlog.progress();
      if (progress) commits.set(partition, commitOf(partition, progress, mostKeys));
    }
    const bytes = [...commits.values()].reduce((sum, { metadata = "" }) => sum + metadata.length, 0);
    return bytes > BUDGET ? this.#fittingCommits(keysPerNote(commits.size)) : commits;
  }
}

function commitOf({ place: { topic, partition } }: KeyedPartition, progress: Progress, mostKeys: number): Commit {
  const metadata = writeNote(progress, mostKeys);
  return { topic, partition, offset: progress.offset, ...(metadata && { metadata }) };
}

function isSame(left: Commit | undefined, right: Commit | undefined): boolean {
  return left?.offset === right?.offset && (left?.metadata ?? "") === (right?.metadata ?? "");
}
