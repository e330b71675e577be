/** What becomes of a record: it is done, tried again, or a dead letter. */

import { setTimeout as sleep } from "node:timers/promises";

import type { Breaker } from "./breaker";
import type { Codec } from "./codec";
import { InvalidMessage, isOutage, RegistryError, Unprocessable, Unreadable } from "./errors";
import { isForAnother, letter, queueOf } from "./letters";
import { Message } from "./message";
import type { Rec, Writer } from "./transport";

const FIRST_DELAY = 100;
const LONGEST_DELAY = 5_000;
/** How often a partition asks whether the breaker lets it in. */
const LOOK_MS = 100;

/** Something to count or to watch. */
export interface Event {
  /** `waiting` is for what is away, `stuck` because no queue takes a dead letter. */
  kind: "retry" | "dead letter" | "waiting" | "stuck";
  topic: string;
  partition: number;
  offset: string;
  reason: string;
}

export type Handler = (message: Message) => unknown;

export interface Work {
  codec: Codec;
  breaker: Breaker;
  /** Takes dead letters; without it, an error that remains ends the consumer. */
  letters: Writer | undefined;
  /** Dead letter queues that their streams do without. */
  absent: ReadonlySet<string>;
  handle: Handler;
  group: string;
  service: string;
  attempts: number;
  tombstones: boolean;
  watch: ((event: Event) => void) | undefined;
}

export class Processor {
  constructor(private readonly work: Work) {}

  /** Whether the record is done or a dead letter; false if its partition goes before. */
  take(record: Rec, gone: AbortSignal): boolean | Promise<boolean> {
    if (record.headers.length && isForAnother(record, this.work.group)) return true;
    const ticket = this.work.breaker.enter();
    if (ticket === undefined) return this.#takeLater(record, gone, undefined);
    // Most records are done here; waiting for nothing costs as much as reading one.
    const error = this.#tried(record, 1, ticket);
    if (error === undefined) return true;
    if (!(error instanceof Promise)) return this.#takeLater(record, gone, error);
    return error.then((found: unknown) => found === undefined || this.#takeLater(record, gone, found));
  }

  /** Goes on with a record that has failed, or that had to wait. */
  async #takeLater(record: Rec, gone: AbortSignal, error: unknown): Promise<boolean> {
    const { breaker, attempts } = this.work;
    let attempt = 1;
    let failures = 0;
    let worked: number | undefined;
    for (;;) {
      if (error !== undefined) {
        // Once it works for others while it fails for this message, it is the message.
        const isOther = worked === undefined || worked === breaker.worked;
        const isWaiting = error instanceof RegistryError || (isOutage(error) && isOther);
        if (!isWaiting && (attempt >= attempts || !mayPass(error))) return this.#giveUp(record, gone, error, attempt);
        if (!isWaiting) attempt++;
        worked = breaker.worked;
        this.#report(isWaiting ? "waiting" : "retry", record, error);
        await pause(delay(failures++), gone);
      }
      const ticket = await this.#admitted(gone);
      if (ticket === undefined) return false;
      error = await this.#tried(record, attempt, ticket);
      if (error === undefined) return true;
    }
  }

  /** A ticket of the breaker; undefined if the partition goes before. */
  async #admitted(gone: AbortSignal): Promise<number | undefined> {
    while (!gone.aborted) {
      const ticket = this.work.breaker.enter();
      if (ticket !== undefined) return ticket;
      await pause(LOOK_MS, gone);
    }
    return undefined;
  }

  /** What stopped it, if anything. */
  #tried(record: Rec, attempt: number, ticket: number): unknown {
    const { codec, tombstones } = this.work;
    if (record.value === null && !tombstones) {
      return this.#failed(ticket, new InvalidMessage("it has no value, and this consumer takes no tombstones"));
    }
    const fetched = codec.fetch(record.topic, record.value, record.key);
    if (!fetched) return this.#handled(record, attempt, ticket);
    return fetched.then(
      () => this.#handled(record, attempt, ticket),
      (error: unknown) => this.#failed(ticket, error),
    );
  }

  #handled(record: Rec, attempt: number, ticket: number): unknown {
    const { breaker, codec, handle } = this.work;
    let message: Message;
    try {
      message = new Message(record.value && codec.value(record.topic, record.value), record, codec, attempt);
    } catch (error) {
      return this.#failed(ticket, error);
    }
    try {
      const done = handle(message);
      if (done instanceof Object && "then" in done) {
        return Promise.resolve(done).then(
          () => breaker.leave(ticket, true),
          (error: unknown) => this.#failed(ticket, error, isOutage(error)),
        );
      }
    } catch (error) {
      return this.#failed(ticket, error, isOutage(error));
    }
    return breaker.leave(ticket, true);
  }

  #failed(ticket: number, error: unknown, hasFoundOutage = false): unknown {
    this.work.breaker.leave(ticket, hasFoundOutage ? false : undefined);
    return error ?? new Error("the handler threw nothing");
  }

  /** Tries until a queue takes the dead letter, for else the message would be lost. */
  async #giveUp(record: Rec, gone: AbortSignal, error: unknown, attempt: number): Promise<boolean> {
    const { letters, absent, group, service } = this.work;
    if (!letters) throw error;
    const dead = letter(record, error, attempt, group, service);
    dead.topic = queueOf(dead.topic, absent);
    for (let failures = 0; !gone.aborted; failures++) {
      try {
        await letters.send(dead);
        this.#report("dead letter", record, error);
        return true;
      } catch (refusal) {
        this.#report("stuck", record, `${dead.topic} refuses the dead letter, which blocks the partition: ${String(refusal)}`);
        await pause(delay(failures), gone);
      }
    }
    return false;
  }

  #report(kind: Event["kind"], { topic, partition, offset }: Rec, error: unknown): void {
    const event = { kind, topic, partition, offset: String(offset), reason: String(error) };
    try {
      this.work.watch?.(event);
    } catch (failure) {
      console.error(`watch: ${String(failure)}`);
    }
    if (this.work.watch) return;
    if (kind !== "retry") console.error(`${kind}: ${topic} ${partition}:${offset}: ${event.reason}`);
  }
}

/** Waits, but no longer than until the partition goes. */
async function pause(milliseconds: number, gone: AbortSignal): Promise<void> {
  await sleep(milliseconds, undefined, { signal: gone }).catch(() => undefined);
}

function mayPass(error: unknown): boolean {
  return ![InvalidMessage, Unprocessable, Unreadable, RangeError].some((kind) => error instanceof kind);
}

function delay(failures: number): number {
  return Math.ceil((0.5 + Math.random() / 2) * Math.min(LONGEST_DELAY, FIRST_DELAY * 2 ** failures));
}
