/** Decides what becomes of records: processed, tried again, waiting, or a dead letter. The testing module runs it, too. */

import { setTimeout as sleep } from "node:timers/promises";

import type { Attempt, Failure } from "./attempt";
import type { Breaker } from "./breaker";
import { deliveriesOf, marked, withMarks } from "../deliveries";
import { BrokenTable, Fatal, InvalidMessage, RegistryError, SettingsError } from "../errors";
import type { Lead } from "./forwarding";
import { Uncompilable } from "../language";
import { isForAnother, isQueue, letter, queueOf } from "../letters";
import { Message } from "./message";
import { decisive, isPermanent, isRateLimit, isTimeout, ofTable, outageIn, outageText } from "../outages";
import type { Decoder } from "./reading";
import { finished } from "../results";
import type { Event, Rules } from "./rules";
import { tracebackOf } from "../tracebacks";
import type { Rec, Writer } from "../transport";

/** How often a batch that times out is repeated before it is halved. */
const BATCH_REPEATS = 2;
const FIRST_DELAY = 100;
const LONGEST_DELAY = 5_000;
/** How often a partition asks whether the breaker lets it in. */
const LOOK_MS = 100;

/** Processes a message. The consumer waits for a promise that it returns, or for an array of them. */
export type Handler<Given = Message> = (message: Given) => unknown;
/** Processes messages of one partition, which are in order. After a failure, it gets parts of them again. */
export type BatchHandler<Given = Message> = (messages: Given[]) => unknown;
export type Handling = { handle: Handler; isBatch?: false } | { handle: BatchHandler; isBatch: true };

export type Work = Handling &
  Omit<Rules, "breaker" | "enableDLQ"> & {
    codec: Decoder;
    breaker: Breaker;
    /** Takes dead letters; without it, an error that remains ends the consumer. */
    letters: Pick<Writer, "send"> | undefined;
    /** Dead letter queues that their streams do without. */
    absent: ReadonlySet<string>;
    group: string;
  };

/** What has happened to a message or a batch so far. */
export interface Tries {
  attempt: number;
  failures: number;
  /** The breaker's count of successes at the last outage. */
  worked: number | undefined;
}

export function firstTry(): Tries {
  return { attempt: 1, failures: 0, worked: undefined };
}

interface Repeat {
  delayMs: number;
  /** Whether it waits for the end of an outage, which costs no attempt. */
  isWaiting: boolean;
}

export class Processor {
  constructor(private readonly work: Work) {}

  /** As `Take` documents it: false if the partition goes before. Without a `lead`, each record is finished at once. */
  take(record: Rec | undefined, gone: AbortSignal, lead?: Lead): boolean | Promise<boolean> {
    const isAhead = lead !== undefined && lead.calls.length > 0;
    if (!record) return !isAhead || this.#catchUp(lead, gone, true);
    if (!this.isOwn(record)) return !isAhead || this.#goOn(record, undefined, lead, gone);
    const records = [record];
    const ticket = this.work.breaker.enter();
    if (ticket === undefined && isAhead) return this.#catchUp(lead, gone, true).then((isDone) => isDone && this.take(record, gone, lead));
    if (ticket === undefined) return this.#settle(records, gone).then(Boolean);
    // Most records are done here; waiting for nothing costs as much as reading one.
    const attempt = this.#tried(records, 1, ticket);
    if (lead && (isAhead || (attempt && deliveriesOf(attempt)))) return this.#goOn(record, attempt, lead, gone);
    if (attempt === undefined) return true;
    return Promise.resolve(attempt).then((failure) => !failure || this.#settle(records, gone, failure).then(Boolean));
  }

  #goOn(record: Rec, attempt: Attempt, lead: Lead, gone: AbortSignal): boolean | Promise<boolean> {
    const mayGoOn = lead.add(record, attempt, !this.work.breaker.isOpen, this.work.letters !== undefined);
    if (!mayGoOn || lead.isOldestDue) return this.#catchUp(lead, gone, !mayGoOn);
    lead.noteGoingOn();
    return true;
  }

  /** Finishes the lead's oldest calls in their order, or all of them. */
  async #catchUp(lead: Lead, gone: AbortSignal, isForAll: boolean): Promise<boolean> {
    while (lead.calls.length && (isForAll || lead.isOldestDue)) {
      const failure = await lead.calls[0]!.attempt;
      const record = lead.takeOldest(failure !== undefined);
      if (!failure) lead.finish(record);
      else if (!(await this.#repeat(record, failure, lead, gone))) return false;
      isForAll ||= failure !== undefined;
    }
    lead.noteGoingOn();
    return true;
  }

  /** If the handler gets the record again, it then gets those that ran ahead, so that each key ends with its newest. */
  async #repeat(record: Rec, failure: Failure, lead: Lead, gone: AbortSignal): Promise<boolean> {
    const later: Rec[] = [];
    const takeBack = async (): Promise<void> => void later.push(...(await lead.takeBack()));
    if (!(await this.#settle([record], gone, failure, takeBack))) return false;
    lead.finish(record);
    for (const each of later) {
      if (gone.aborted || !(await this.take(each, gone, lead))) return false;
      if (!lead.calls.length) lead.finish(each);
    }
    return true;
  }

  /** The same for a batch. Calls `finish` with each part that needs no more work, in order. */
  async takeBatch(records: Rec[], gone: AbortSignal, finish: (part: Rec[]) => void): Promise<boolean> {
    const parts = [records.filter((record) => this.isOwn(record))];
    for (let part = parts.pop(); part; part = parts.pop()) {
      if (!part.length) continue;
      const outcome = await this.#settle(part, gone);
      if (outcome === false) return false;
      if (outcome === true) finish(part);
      else parts.push(...outcome.reverse());
    }
    finish(records);
    return true;
  }

  /** Whether the records are finished, or else the parts in which to search for those at fault. */
  async #settle(records: Rec[], gone: AbortSignal, failure?: Failure, beforeRepeat?: () => Promise<void>): Promise<boolean | Rec[][]> {
    const tries = firstTry();
    for (;;) {
      if (failure) {
        const outcome = await this.afterFailure(records, failure, tries, gone);
        if (typeof outcome === "boolean" || Array.isArray(outcome)) return outcome;
        await this.pause(outcome.delayMs, gone, outcome.isWaiting);
        await beforeRepeat?.();
      }
      const ticket = await this.#admitted(gone);
      if (ticket === undefined) return false;
      failure = await this.#tried(records, tries.attempt, ticket);
      if (!failure) return true;
    }
  }

  /** Whether a record is for this group, and not a replay for another. */
  isOwn(record: Rec): boolean {
    return !(record.headers.length && isForAnother(record, this.work.group));
  }

  /** Calls the handler once, for a caller that has a throttle. The processor's breaker must never open. */
  attempt(record: Rec, tries: Tries): Attempt {
    return this.#tried([record], tries.attempt, this.work.breaker.enter()!);
  }

  /** Reports a failure, and returns the delay until the next try. If there is none, it returns what `#settle` does. */
  async afterFailure(records: Rec[], failure: Failure, tries: Tries, gone: AbortSignal): Promise<Repeat | boolean | Rec[][]> {
    const { breaker, attempts, delays } = this.work;
    const first = records[0]!;
    const { error } = failure;
    if (error instanceof Fatal) throw error.cause;
    const tableError = ofTable(error);
    if (tableError instanceof BrokenTable) throw tableError;
    if (error instanceof Uncompilable) {
      if (failure.unread) return this.#split(records, failure, gone); // the messages before it are finished first
      throw new SettingsError(`stopped at ${first.topic} ${first.partition}:${first.offset}: ${error.message}`);
    }
    // Once it works for others while it fails for this message, it is the message.
    const isOther = this.work.alwaysWait || tries.worked === undefined || tries.worked === breaker.worked;
    const isWaiting = error instanceof RegistryError || tableError !== undefined || (failure.isOutage && (isOther || isRateLimit(error)));
    if (records.length > 1 && tries.failures >= BATCH_REPEATS && isTimeout(error)) return this.#split(records, failure, gone);
    let delayMs = delay(tries.failures++);
    if (!isWaiting) {
      if (records.length > 1) return this.#split(records, failure, gone);
      if (tries.attempt >= attempts || isPermanent(error)) return this.giveUp(first, gone, error, tries.attempt);
      delayMs = delays[tries.attempt - 1] ?? delays.at(-1) ?? delayMs;
      tries.attempt++;
    }
    // Successes of others count only between two outages in quick succession.
    tries.worked = failure.isOutage && (isWaiting || !delays.length) ? breaker.worked : undefined;
    const hidden = failure.isOutage && failure.outage !== error ? ` (the outage: ${outageText(failure.outage)})` : "";
    await this.#report(isWaiting ? "waiting" : "retry", first, error, String(error) + hidden, gone);
    return { delayMs, isWaiting };
  }

  async #split(records: Rec[], { error, unread }: Failure, gone: AbortSignal): Promise<Rec[][]> {
    if (unread !== undefined) return [records.slice(0, unread), [records[unread]!], records.slice(unread + 1)];
    await this.#report("retry", records[0]!, error, `a batch of ${records.length} is halved: ${String(error)}`, gone);
    const half = Math.floor(records.length / 2);
    return [records.slice(0, half), records.slice(half)];
  }

  /** A ticket of the breaker; undefined if the partition goes before. */
  async #admitted(gone: AbortSignal): Promise<number | undefined> {
    while (!gone.aborted) {
      const ticket = this.work.breaker.enter();
      if (ticket !== undefined) return ticket;
      await this.pause(LOOK_MS, gone);
    }
    return undefined;
  }

  /** Decodes the records that are not in `messages` yet, then calls the handler. A failed one may have changed its values. */
  #tried(records: Rec[], attempt: number, ticket: number, messages: Message[] = [], fetched?: Rec): Attempt {
    const { codec, tombstones } = this.work;
    try {
      while (messages.length < records.length) {
        const record = records[messages.length]!;
        if (record.value === null && !tombstones) throw new InvalidMessage("it has no value, and this consumer takes no tombstones");
        const fetching = record === fetched ? undefined : codec.fetch(record.topic, record.value, record.key);
        if (fetching) {
          return fetching.then(
            () => this.#tried(records, attempt, ticket, messages, record),
            (error: unknown) => this.#failed(ticket, error, messages.length),
          );
        }
        messages.push(new Message(record.value && codec.value(record.topic, record.value), record, codec, attempt));
      }
    } catch (error) {
      return this.#failed(ticket, error, messages.length);
    }
    return this.#handled(messages, ticket);
  }

  #handled(messages: Message[], ticket: number): Attempt {
    const { breaker, handle, isBatch } = this.work;
    try {
      const done = finished("handler", isBatch ? handle(messages) : withMarks(handle, messages[0]!));
      if (done) {
        const attempt = done.then(
          () => void breaker.leave(ticket, true),
          (error: unknown) => this.#failed(ticket, error, undefined, messages),
        );
        return marked(attempt, deliveriesOf(done));
      }
    } catch (error) {
      return this.#failed(ticket, error, undefined, messages);
    }
    return void breaker.leave(ticket, true);
  }

  #failed(ticket: number, thrown: unknown, unread?: number, messages: Message[] = []): Failure {
    const error = decisive(thrown) ?? new Error("the handler threw nothing");
    const outage = unread === undefined ? outageIn(error, messages.map(({ value }): unknown => value)) : undefined;
    const failure = { error, unread, outage, isOutage: outage !== undefined };
    this.work.breaker.leave(ticket, failure.isOutage ? false : undefined);
    return failure;
  }

  /** Whether the record is in a dead letter queue; false if its partition goes before. */
  protected async giveUp(record: Rec, gone: AbortSignal, error: unknown, attempt: number): Promise<boolean> {
    const { letters } = this.work;
    if (!letters) throw error;
    // A record of a queue is a dead letter already, and a copy would come back to the queue's consumers.
    const isStored = isQueue(record.topic) || (await this.#store(letters, record, gone, error, attempt));
    if (isStored) await this.#report("dead letter", record, error, String(error), gone);
    return isStored;
  }

  /** Tries until a queue takes the dead letter, for else the message would be lost. */
  async #store(letters: Pick<Writer, "send">, record: Rec, gone: AbortSignal, error: unknown, attempt: number): Promise<boolean> {
    const { absent, group, service } = this.work;
    const dead = letter(record, error, attempt, group, service);
    dead.topic = queueOf(dead.topic, absent);
    const blocked = this.work.concurrency ? "its key" : "the partition";
    for (let failures = 0; !gone.aborted; failures++) {
      try {
        await letters.send(dead);
        return true;
      } catch (refusal) {
        await this.#report("stuck", record, error, `${dead.topic} refuses the dead letter, which blocks ${blocked}: ${String(refusal)}`, gone);
        await this.pause(delay(failures), gone);
      }
    }
    return false;
  }

  /** Waits, but no longer than until the partition goes. */
  protected async pause(milliseconds: number, gone: AbortSignal, _isOutage = false): Promise<void> {
    await sleep(milliseconds, undefined, { signal: gone }).catch(() => undefined);
  }

  async #report(kind: Event["kind"], { topic, partition, offset }: Rec, error: unknown, reason: string, gone: AbortSignal): Promise<void> {
    if (!this.work.watch) {
      const traceback = kind === "dead letter" ? tracebackOf(error) : "";
      if (kind !== "retry") console.error(`${kind}: ${topic} ${partition}:${offset}: ${reason}${traceback && `\n${traceback}`}`);
      return;
    }
    const event = Object.defineProperty({ kind, topic, partition, offset: String(offset), reason, error }, "error", { enumerable: false });
    // `watch` may return the promise of `stop()`, which waits for this partition.
    await new Promise<void>((resolve, reject) => {
      const leave = (): void => resolve();
      gone.addEventListener("abort", leave);
      void this.#watched(event).then(resolve, reject).finally(() => gone.removeEventListener("abort", leave));
      if (gone.aborted) leave();
    });
  }

  async #watched(event: Event): Promise<void> {
    try {
      await finished("option watch", this.work.watch?.(event));
    } catch (failure) {
      if (failure instanceof Fatal) throw failure.cause;
      console.error(`watch: ${String(decisive(failure))}`);
    }
  }
}

function delay(failures: number): number {
  return Math.ceil((0.5 + Math.random() / 2) * Math.min(LONGEST_DELAY, FIRST_DELAY * 2 ** failures));
}
