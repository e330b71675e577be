/**
 * Decides how far a partition's calls may run ahead of the deliveries that they have returned.
 *
 * A producer writes the messages of a key in the order of their `send`, so the next call need not wait for Kafka's
 * answer. messaging/client/forwarding.py does the same.
 */

import { deliveriesOf } from "../deliveries";
import type { Chain, Pending } from "../sending/pending";
import type { Attempt } from "./attempt";
import type { Rec } from "../transport";

const MOST_CALLS = 2000;
const MOST_BYTES = 8_000_000;
/** No call begins this much later than an unfinished one. That bounds what a failure or a crash repeats. */
const LEAD_MS = 100;

/** A call of the handler, until its record is finished or its failure is dealt with. */
interface Call {
  record: Rec;
  attempt: Attempt;
  /** All that is left of its work, if that is only deliveries. */
  deliveries: readonly Pending[];
  began: number;
}

/** The unfinished calls of a partition, oldest first. */
export class Lead {
  readonly calls: Call[] = [];
  #bytes = 0;
  #chain: Chain = { hasDeadLetters: true, brokenAt: Infinity };
  /** The producer that has written to each topic since the last failure; null if several have. */
  readonly #senders = new Map<string, unknown>();
  #wentOnAt = 0;

  /** `finish` notes that a record, and all before it, need no more work. */
  constructor(readonly finish: (record: Rec) => void) {}

  /** Takes the newest call, and returns whether another one may begin before it is finished. */
  add(record: Rec, attempt: Attempt, mayGoOn: boolean, hasDeadLetters: boolean): boolean {
    const deliveries = (attempt && deliveriesOf(attempt)) ?? [];
    mayGoOn &&= attempt === undefined || (deliveries.length > 0 && deliveries.every((each) => this.#mayFollow(each)));
    if (!this.calls.length) this.#chain = { hasDeadLetters, brokenAt: Infinity };
    for (const delivery of deliveries) delivery.joinChain(this.#chain, record.offset);
    this.calls.push({ record, attempt, deliveries, began: this.#wentOnAt });
    this.#bytes += record.value?.length ?? 0;
    return mayGoOn;
  }

  /** Whether the oldest call has ended, or must end before another one begins. */
  get isOldestDue(): boolean {
    const { deliveries, began } = this.calls[0]!;
    const isFull = this.calls.length >= MOST_CALLS || this.#bytes >= MOST_BYTES;
    return (deliveries.at(-1)?.isAnswered ?? true) || isFull || this.#chain.brokenAt < Infinity || performance.now() - began > LEAD_MS;
  }

  /** Takes the word that the next call begins now. */
  noteGoingOn(): void {
    this.#wentOnAt = performance.now();
  }

  /** Removes the oldest call, which has ended. */
  takeOldest(hasFailed: boolean): Rec {
    const { record, deliveries } = this.calls.shift()!;
    this.#bytes -= record.value?.length ?? 0;
    if (hasFailed) this.#senders.clear();
    for (const { record: sent, sender } of hasFailed ? [] : deliveries) {
      const known = this.#senders.get(sent.topic);
      this.#senders.set(sent.topic, known === undefined || known === sender ? sender : null);
    }
    return record;
  }

  /** Waits for the deliveries of the unfinished calls, and returns the calls' records. */
  async takeBack(): Promise<Rec[]> {
    const taken = [];
    while (this.calls.length) taken.push(this.takeOldest((await this.calls[0]!.attempt) !== undefined));
    return taken;
  }

  #mayFollow({ record, sender, isAnswered, isWritten }: Pending): boolean {
    return this.#senders.get(record.topic) === sender && (isWritten || !isAnswered);
  }
}
