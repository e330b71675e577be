/** Makes the calls that the schedule allows, for all partitions of a consumer that has `concurrency`. */

import { RegistryError } from "../errors";
import type { KeyedPartition } from "./keyedPartition";
import type { Failure } from "../consuming/attempt";
import type { Processor } from "../consuming/processor";
import { keysPerNote, MOST_KEYS } from "./progressNote";
import { type Job, Schedule } from "./schedule";
import type { Throttle } from "./throttle";

/** How often the scheduler asks whether the throttle allows a call again. */
const TICK_MS = 100;
/** How long it begins calls before other work of the process gets its turn. */
const TURN_MS = 10;

export class Scheduler {
  /** How many keys of each partition may be open: as many as its note can list. */
  mostKeys = MOST_KEYS;
  readonly #partitions = new Set<KeyedPartition>();
  readonly #schedule: Schedule<KeyedPartition>;
  #timer: NodeJS.Timeout | undefined;
  #wakesAt = Infinity;
  /** Undefined if no call was begun in this turn of the event loop. */
  #turnEndsAt: number | undefined;

  constructor(
    readonly processor: Processor,
    readonly throttle: Throttle,
  ) {
    this.#schedule = new Schedule(throttle);
  }

  /** Counts an assigned partition. */
  add(partition: KeyedPartition): void {
    this.#partitions.add(partition);
    this.#shareNotes();
  }

  /** Looks at a partition that has new records. */
  offer(partition: KeyedPartition): void {
    this.#schedule.offer(partition);
    this.#startCalls();
  }

  /** Drops the messages of a revoked partition. */
  forget(partition: KeyedPartition): void {
    this.#schedule.forget(partition);
    this.#partitions.delete(partition);
    this.#shareNotes();
  }

  #shareNotes(): void {
    this.mostKeys = Math.max(1, keysPerNote(this.#partitions.size));
  }

  #startCalls(): void {
    let now = performance.now();
    // The limit spans all calls of this method: handlers that await no I/O never return to the event loop either.
    while (now < (this.#turnEndsAt ?? Infinity)) {
      const job = this.#schedule.take();
      if (!job) return this.#setTimer(now);
      this.#turnEndsAt ??= this.#beginTurn(now);
      this.#call(job);
      now = performance.now();
    }
  }

  #beginTurn(now: number): number {
    setImmediate(() => {
      this.#turnEndsAt = undefined;
      this.#startCalls();
    });
    return now + TURN_MS;
  }

  #setTimer(now: number): void {
    if (this.#schedule.isEmpty) return;
    const wakesAt = Math.min(now + TICK_MS, this.#schedule.dueAfter(now));
    if (wakesAt >= this.#wakesAt) return;
    clearTimeout(this.#timer);
    this.#wakesAt = wakesAt;
    const wake = (): void => {
      this.#wakesAt = Infinity;
      this.#startCalls();
    };
    this.#timer = setTimeout(wake, Math.ceil(wakesAt - now)).unref();
  }

  #call(job: Job<KeyedPartition>): void {
    job.partition.beginCall();
    const attempt = this.processor.attempt(job.record, job.tries);
    if (attempt) void this.#follow(job, attempt);
    else this.#succeed(job);
  }

  #succeed(job: Job<KeyedPartition>): void {
    this.#schedule.endCall(job, true);
    this.#finish(job);
    job.partition.release();
  }

  async #follow(job: Job<KeyedPartition>, attempt: Failure | Promise<Failure | undefined>): Promise<void> {
    const failure = await attempt;
    if (failure) await this.#fail(job, failure);
    else this.#succeed(job);
    this.#startCalls();
  }

  /** Reports the failure, or writes the dead letter. Both may take long, so other calls begin meanwhile. */
  async #fail(job: Job<KeyedPartition>, failure: Failure): Promise<void> {
    const { partition, record, tries } = job;
    this.#schedule.endCall(job, failure.isOutage || failure.error instanceof RegistryError ? false : undefined);
    // Not at once: an error that ends the consumer should first stop its partition.
    setImmediate(() => this.#startCalls());
    try {
      const outcome = await this.processor.afterFailure([record], failure, tries, partition.gone);
      if (outcome === true) this.#finish(job);
      else if (outcome && "delayMs" in outcome) this.#schedule.delay(job, outcome.delayMs);
    } catch (error) {
      partition.crash(error);
    }
    partition.release();
  }

  #finish(job: Job<KeyedPartition>): void {
    this.#schedule.finish(job);
    job.partition.noteFinished();
  }
}
