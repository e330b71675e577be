/** An assigned partition of a consumer that has `concurrency`: it holds the records, and the scheduler processes them. */

import { setMaxListeners } from "node:events";

import { Backlog } from "./backlog";
import type { DamageGate } from "../consuming/damage";
import type { TopicPartition } from "../librdkafka";
import type { AssignedPartition } from "../consuming/partition";
import type { Progress } from "./progressNote";
import type { Rec } from "../transport";

/** Bytes of unfinished records beyond which no more are fetched. The records of waiting keys count, too. */
const MOST_HELD = 32_000_000;

/** What a partition needs of the scheduler. */
interface Scheduling {
  readonly processor: { isOwn(record: Rec): boolean };
  readonly throttle: { readonly isFailing: boolean };
  readonly mostKeys: number;
  add(partition: KeyedPartition): void;
  offer(partition: KeyedPartition): void;
  forget(partition: KeyedPartition): void;
}

export class KeyedPartition implements AssignedPartition {
  readonly backlog: Backlog;
  isPaused = false;
  isDeleted = false;
  error: unknown;
  readonly #gone = new AbortController();
  /** Its messages that are in the handler, whose failure is being reported, or whose dead letter is being written. */
  #atWork = 0;
  #finished = 0;
  /** Whether the reader waits for `wake` before it asks for more records. */
  #isReaderResting = false;
  #noteLeft: () => void = () => undefined;
  readonly #left = new Promise<void>((resolve) => (this.#noteLeft = resolve));

  /** `wake` is called when the partition needs more records, or has an error. */
  constructor(
    readonly place: TopicPartition,
    private readonly scheduler: Scheduling,
    private readonly wake: () => void,
    readonly gate: DamageGate,
    inherited: Progress | undefined,
  ) {
    this.backlog = new Backlog(inherited, (record) => scheduler.processor.isOwn(record), () => scheduler.mostKeys);
    scheduler.add(this);
    // Each key listens while it waits for `watch` or for a dead letter queue.
    setMaxListeners(Infinity, this.gone);
  }

  get gone(): AbortSignal {
    return this.#gone.signal;
  }

  get isRevoked(): boolean {
    return this.gone.aborted;
  }

  get isFull(): boolean {
    return this.backlog.heldBytes > MOST_HELD;
  }

  /** Waiting keys keep their records, so fetching must go on long before all is done. */
  get hasRoom(): boolean {
    return this.backlog.heldBytes <= MOST_HELD * 0.75;
  }

  /** A key that waits while the others go on is no standstill. */
  get standsAt(): number | undefined {
    const waitsForAll = !this.backlog.isEmpty && (this.isPaused || this.scheduler.throttle.isFailing);
    return this.#atWork || this.backlog.holdsOthersBack || waitsForAll ? this.#finished : undefined;
  }

  add(records: Rec[]): void {
    if (this.isRevoked) return;
    this.backlog.add(records);
    this.#isReaderResting = true;
    this.scheduler.offer(this);
    this.#askForMore();
  }

  checkEnd(offset: number): void {
    if (!this.isRevoked) this.backlog.checkEnd(offset);
  }

  reachEnd(offset: number): void {
    // `add` has dropped the records before this end.
    if (!this.isRevoked) this.backlog.reachEnd(offset);
  }

  leave(): Promise<void> {
    this.#gone.abort();
    this.scheduler.forget(this);
    if (!this.#atWork) this.#noteLeft();
    return this.#left;
  }

  /** Counts a call of the handler. `release` follows. */
  beginCall(): void {
    this.#atWork++;
    this.#askForMore();
  }

  noteFinished(): void {
    this.#finished++;
    if (this.isPaused && this.hasRoom) this.wake();
  }

  /** Notes that a call and all that follows from it are over. */
  release(): void {
    if (!--this.#atWork && this.isRevoked) this.#noteLeft();
  }

  /** Ends the consumer with an error. */
  crash(error: unknown): void {
    this.error ??= error;
    void this.leave();
    this.wake();
  }

  #askForMore(): void {
    if (!this.#isReaderResting || this.backlog.canBegin) return;
    this.#isReaderResting = false;
    this.wake();
  }
}
