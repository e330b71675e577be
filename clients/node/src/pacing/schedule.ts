/**
 * Decides when the held messages of a partition are handed to their lane. Order does not depend on these decisions: a
 * partition's messages leave in their order, all for the same lane.
 */

/** A batch without an answer for so long no longer occupies its connection: its partition may be offline. */
export const LATE_MS = 1000;
/** No message is held for longer. */
export const HOLD_MS = 8000;
/** Where all answers are slow, as on full processors, a batch is late only after so many usual waits. */
const USUAL_WAITS = 3;
/** Of the last answer in the usual wait. */
const WEIGHT = 0.2;

/** The held messages of one partition. */
export class Backlog<Message> {
  messages: Message[] = [];
  /** When the first of them was added. */
  since = 0;
  late: Batch<Message> | undefined;

  constructor(
    readonly lane: number,
    public leader: number,
  ) {}

  /** Whether a late batch still has no answer. */
  get isStuck(): boolean {
    return this.late !== undefined && !this.late.isAnswered;
  }
}

/** Messages of one partition that are handed over together. */
export interface Batch<Message> {
  backlog: Backlog<Message>;
  messages: Message[];
  sentAt: number;
  isAnswered: boolean;
}

/** The connection of one lane to one broker. */
interface Connection<Message> {
  batch?: Batch<Message> | undefined;
  waiting: Backlog<Message>[];
}

/** Gives each connection one batch at a time: that of the partition which has waited longest. */
export class Schedule<Message> {
  readonly #connections = new Map<string, Connection<Message>>();
  /** These do not wait for a turn, in which they would hold up the other partitions again. */
  readonly #stuck: Backlog<Message>[] = [];
  #usualMs = 0;

  add(backlog: Backlog<Message>, message: Message, now: number): void {
    if (!backlog.messages.length) {
      backlog.since = now;
      (backlog.isStuck ? this.#stuck : this.#connectionOf(backlog).waiting).push(backlog);
    }
    backlog.messages.push(message);
  }

  /** Frees a batch's connection. */
  noteAnswer(batch: Batch<Message>, now: number): void {
    batch.isAnswered = true;
    const waitMs = Math.min(now - batch.sentAt, 2 * this.#lateMs); // an outage is not usual
    this.#usualMs += (waitMs - this.#usualMs) * WEIGHT;
  }

  /** The batches to hand over now. The caller notes the answer to each. */
  due(now: number): Batch<Message>[] {
    const batches = this.#stuck.splice(0).map((backlog) => take(backlog, now));
    for (const connection of this.#connections.values()) {
      const { waiting } = connection;
      while (waiting.length && isFree(connection, now - this.#lateMs)) {
        const batch = take(waiting.shift()!, now);
        connection.batch = batch.backlog.isStuck ? undefined : batch;
        batches.push(batch);
      }
      while (waiting[0] && now - waiting[0].since > HOLD_MS) batches.push(take(waiting.shift()!, now));
    }
    return batches;
  }

  get #lateMs(): number {
    return Math.max(LATE_MS, USUAL_WAITS * this.#usualMs);
  }

  #connectionOf({ lane, leader }: Backlog<Message>): Connection<Message> {
    const name = `${lane} ${leader}`;
    if (!this.#connections.has(name)) this.#connections.set(name, { waiting: [] });
    return this.#connections.get(name)!;
  }
}

function isFree<Message>({ batch }: Connection<Message>, lateBefore: number): boolean {
  if (!batch || batch.isAnswered) return true;
  if (batch.sentAt >= lateBefore) return false;
  batch.backlog.late = batch;
  return true;
}

function take<Message>(backlog: Backlog<Message>, now: number): Batch<Message> {
  return { backlog, messages: backlog.messages.splice(0), sentAt: now, isAnswered: false };
}
