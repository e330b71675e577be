/** Decides which message is tried next, over all partitions of a consumer. Pure. */

import type { Backlog } from "./backlog";
import { Heap } from "./heap";
import { firstTry, type Tries } from "../consuming/processor";
import type { Throttle } from "./throttle";
import type { Rec } from "../transport";

/** A key that the last consumer has left unfinished may be down. So it goes among those that wait. */
const INHERITED_OUTAGES = 2;

/** What the schedule needs of a partition. */
export interface Source {
  readonly backlog: Backlog;
  /** Whether no further message may be begun. */
  readonly isRevoked: boolean;
}

/** A message from its first attempt until it is finished. */
export interface Job<Partition> {
  readonly partition: Partition;
  readonly record: Rec;
  readonly tries: Tries;
  /** How many its calls have met in a row. */
  outages: number;
  dueAt: number;
}

/** Messages whose delay is over go first. Then the partitions take turns. */
export class Schedule<Partition extends Source> {
  readonly #turns = new Set<Partition>();
  /** Delayed messages that wait for the end of an outage. */
  readonly #waiting = new Heap<Job<Partition>>(({ dueAt }) => dueAt);
  /** The other delayed messages. */
  readonly #retries = new Heap<Job<Partition>>(({ dueAt }) => dueAt);

  constructor(
    private readonly throttle: Throttle,
    private readonly now: () => number = () => performance.now(),
  ) {}

  /** Whether no message waits for a call. */
  get isEmpty(): boolean {
    return !(this.#turns.size || this.#waiting.first || this.#retries.first);
  }

  /** When the next delay is over, not counting messages that only the throttle held back at `time`. */
  dueAfter(time: number): number {
    const times = [this.#waiting.first, this.#retries.first].map((job) => (job && job.dueAt > time ? job.dueAt : Infinity));
    return Math.min(...times);
  }

  /** Gives a partition a turn if it has a message to begin. */
  offer(partition: Partition): void {
    if (!partition.isRevoked && partition.backlog.canBegin) this.#turns.add(partition);
  }

  /** Returns a job whose call may begin now. After `endCall` comes `finish` or `delay`, unless its partition is revoked. */
  take(): Job<Partition> | undefined {
    return this.#takeDue(this.#waiting) ?? this.#takeDue(this.#retries) ?? this.#takeNew();
  }

  /** Lets another call begin. The job still holds its key. `worked` is as for a breaker. */
  endCall(job: Job<Partition>, worked: boolean | undefined): void {
    this.throttle.leave(job.outages, worked);
    job.outages = worked === false ? job.outages + 1 : 0;
  }

  /** Takes back a job whose message is processed, or a dead letter. */
  finish({ partition, record }: Job<Partition>): void {
    partition.backlog.finish(record);
    this.offer(partition);
  }

  /** Takes back a job that is to be tried again. */
  delay(job: Job<Partition>, milliseconds: number): void {
    job.dueAt = this.now() + milliseconds;
    if (!job.partition.isRevoked) (job.outages ? this.#waiting : this.#retries).push(job);
  }

  /** Drops the messages of a partition. Call it as soon as that is revoked. */
  forget(partition: Partition): void {
    this.#turns.delete(partition);
    for (const jobs of [this.#waiting, this.#retries]) jobs.keep((job) => job.partition !== partition);
  }

  #takeDue(jobs: Heap<Job<Partition>>): Job<Partition> | undefined {
    const job = jobs.first;
    return job && job.dueAt <= this.now() && this.throttle.enter(job.outages) ? jobs.pop() : undefined;
  }

  #takeNew(): Job<Partition> | undefined {
    for (const partition of this.#turns) {
      while (partition.backlog.isNextInherited) {
        this.#waiting.push({ partition, record: partition.backlog.begin(), tries: firstTry(), outages: INHERITED_OUTAGES, dueAt: this.now() });
      }
      if (!partition.backlog.canBegin) {
        this.#turns.delete(partition);
        continue;
      }
      if (!this.throttle.enter(0)) break;
      const record = partition.backlog.begin();
      this.#turns.delete(partition);
      this.offer(partition);
      return { partition, record, tries: firstTry(), outages: 0, dueAt: 0 };
    }
    return this.#takeDue(this.#waiting);
  }
}
