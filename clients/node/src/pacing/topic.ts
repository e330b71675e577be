/** What a paced producer knows of one topic: whether it is slow, and how its messages change lanes in order. */

import { ANY, type Layout, partitionOf } from "./layout";
import { Backlog, LATE_MS } from "./schedule";
import type { Pending } from "../sending/pending";

/** The lane of messages that are not paced. */
export const DIRECT = -1;
const SLOW_MS = 50;
/** A topic is paced once its messages have waited for longer than `SLOW_MS`, without a pause, for so long. */
const BUSY_MS = 500;

/**
 * Without a layout, all messages go to the direct lane. With another layout, keys belong to other lanes, so new messages
 * wait until all earlier ones are answered. If those get stuck, the former layout stays, and other partitions go on.
 */
export class PacedTopic {
  lookUpAt = 0;
  #layout: Layout | undefined;
  readonly #backlogs = new Map<number, Backlog<Pending>>();
  #next: Layout | undefined;
  readonly #later: Pending[] = [];
  /** Messages without an answer, apart from those that wait for a switch. */
  #unanswered = 0;
  #answeredAt = 0;
  /** Since when no message was answered quickly. */
  #slowSince = 0;
  /** When the last switch got stuck, and how many messages from before are still unanswered. */
  #stuck = { before: 0, count: 0 };

  get isPaced(): boolean {
    return this.#layout !== undefined;
  }

  get isSwitching(): boolean {
    return this.#next !== undefined;
  }

  get isIdle(): boolean {
    return !this.#unanswered && !this.#next;
  }

  /** Whether its layout should be known. It counts up to the last answer: in an outage, more connections would not help. */
  get isBusy(): boolean {
    return this.isPaced || this.#answeredAt - this.#slowSince > BUSY_MS;
  }

  /** Counts a message, and returns where it waits for its turn; undefined if it goes to the direct lane at once. */
  sort(message: Pending): Backlog<Pending> | undefined {
    this.#unanswered++;
    const layout = this.#layout;
    if (!layout) return undefined;
    const partition = partitionOf(layout, message.record);
    message.chosenPartition = partition === ANY ? null : partition;
    if (!this.#backlogs.has(partition)) {
      this.#backlogs.set(partition, new Backlog(layout.lanes[partition] ?? DIRECT, layout.leaders[partition] ?? ANY));
    }
    return this.#backlogs.get(partition);
  }

  /** Pacing ends with each pause: no order is at stake then. */
  restIfIdle(now: number): void {
    if (!this.isIdle) return;
    this.#slowSince = now;
    this.#use(undefined);
  }

  answered(sentAt: number, now: number): void {
    this.#unanswered--;
    this.#answeredAt = now;
    if (now - sentAt < SLOW_MS) this.#slowSince = now;
    if (sentAt < this.#stuck.before) this.#stuck.count--;
  }

  /** Takes a layout over, or begins to switch to it. */
  offer(layout: Layout, now: number): void {
    if (this.#layout?.lanes.length === layout.lanes.length) {
      this.#layout = layout;
      for (const [partition, backlog] of this.#backlogs) backlog.leader = layout.leaders[partition] ?? ANY;
    } else if (!this.#next && this.#stuck.count <= 0) {
      this.#next = layout;
      this.#answeredAt = now;
    }
  }

  /** Keeps a message until the switch has ended. */
  wait(message: Pending): void {
    this.#later.push(message);
  }

  /** Ends the switch if it can, or is stuck; returns the messages that have waited for it. */
  endSwitch(now: number): Pending[] {
    if (this.#unanswered && now - this.#answeredAt < LATE_MS) return [];
    if (this.#unanswered) this.#stuck = { before: now, count: this.#unanswered };
    else this.#use(this.#next);
    this.#next = undefined;
    return this.#later.splice(0);
  }

  #use(layout: Layout | undefined): void {
    this.#layout = layout;
    if (this.#backlogs.size) this.#backlogs.clear();
  }
}
