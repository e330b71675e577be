/**
 * Finds a batch whose base offset has changed, which no checksum covers, by the order of the records. Pure.
 *
 * A batch that has moved forward shows as a gap, and then as offsets beyond the log's end or as a step back. One that has
 * moved back shows as a step back. Neither a gap nor a step proves damage: compaction and transactions leave gaps, and
 * librdkafka itself goes back if a log was cut. But only damage shows the same step on a second fetch.
 *
 * messaging/kafka/offset_order.py does the same.
 */

import type { Rec } from "../transport";

/** So many records in a row count as more than one batch: librdkafka's `batch.num.messages`. */
const MOST_AFTER_GAP = 10_000;
/** So many records count as more than one answer of a broker. */
const MOST_IN_DOUBT = 200_000;

/** Tells where a partition's log ends; undefined if that is unknown. */
export interface LogEnd {
  /** Returns the high watermark of the last fetch. */
  cached(): number | undefined;
  /** Asks the leader. */
  ask(): Promise<number | undefined>;
}

/** Why a partition must be fetched again, from `OffsetOrder.next` on. */
export interface Doubt {
  /** What is wrong; empty unless it is certain. */
  damage: string;
  /** Where the intact records end, if there were any. */
  offset: number | undefined;
  /** The first offset to fetch again if `next` is unknown, unless no offset can be trusted. */
  lowest: number | undefined;
}

export interface Verdict {
  passed: Rec[];
  doubt?: Doubt;
}

/** Passes on the records of one partition as far as their offsets can be trusted. */
export class OffsetOrder {
  /** The offset after the last record that has passed. */
  next: number | undefined;
  /** The first offset that has arrived. */
  #first: number | undefined;
  #held: Rec[] = [];
  /** The offsets on both sides of the last step back, until a second fetch has got past them. */
  #step: { from: number; to: number } | undefined;

  /** Whether records wait for those that follow them. */
  get isHolding(): boolean {
    return this.#held.length > 0;
  }

  /** Forgets the waiting records, before they are fetched again. */
  dropHeld(): void {
    this.#held = [];
  }

  /** Returns the records that may pass. `isCut` says that the broker's answer may have more. */
  async take(arrived: Rec[], logEnd: LogEnd, isCut: boolean): Promise<Verdict> {
    const records = this.isHolding ? this.#held.concat(arrived) : arrived;
    this.dropHeld();
    if (!records.length) return { passed: [] };
    this.#first ??= records[0]!.offset;
    const { gaps, rising } = this.#gaps(records);
    const lastGap = gaps.at(-1);
    // A fetch that fails leaves no watermark, and a new leader's can be behind.
    if (lastGap !== undefined && records[rising - 1]!.offset >= (logEnd.cached() ?? 0)) {
      return this.#beyondEnd(records.slice(0, rising), gaps, await logEnd.ask());
    }
    if (rising < records.length) return this.#stepBack(records, gaps, rising);
    let count = records.length;
    if (this.#step && isCut && records.at(-1)!.offset <= this.#step.from && count < MOST_IN_DOUBT) count = 0;
    else if (lastGap !== undefined && isCut && count - lastGap <= MOST_AFTER_GAP) count = lastGap;
    if (count) this.#step = undefined;
    this.#held = records.slice(count);
    return { passed: this.#pass(records, count) };
  }

  /** Returns the indexes of the records that follow a gap, and how many come before a step back. */
  #gaps(records: Rec[]): { gaps: number[]; rising: number } {
    const gaps = [];
    let expected = this.next ?? 0;
    let rising = 0;
    for (const { offset } of records) {
      if (offset < expected) break;
      if (offset > expected) gaps.push(rising);
      expected = offset + 1;
      rising++;
    }
    return { gaps, rising };
  }

  #beyondEnd(records: Rec[], gaps: number[], end: number | undefined): Verdict {
    const beyond = records.findIndex(({ offset }) => offset >= (end ?? Infinity));
    // If no gap leads there, the log was cut.
    const moved = gaps.filter((gap) => gap <= beyond).at(-1);
    const intact = moved ?? gaps[0]!;
    const offset = this.#before(records, intact);
    const doubt =
      moved === undefined
        ? { damage: "", offset, lowest: records[0]!.offset }
        : { damage: `it claims offset ${records[beyond]!.offset}, but the log ends at ${end}`, offset, lowest: undefined };
    return { passed: this.#pass(records, intact), doubt };
  }

  /** Passes the records before both batches, so that each later fetch shows the step again. */
  #stepBack(records: Rec[], gaps: number[], rising: number): Verdict {
    const [from, to] = [(this.#before(records, rising) ?? 0) - 1, records[rising]!.offset];
    const intact = gaps.filter((gap) => (this.#before(records, gap) ?? 0) <= to).at(-1) ?? rising;
    const damage = this.#step?.from === from && this.#step.to === to ? `offset ${to} follows offset ${from}` : "";
    // Asked for the very offset that a batch has moved back to, a broker may begin with that batch.
    const again = intact === rising && to > (this.#first ?? 0) ? to - 1 : to;
    const doubt = { damage, offset: this.#before(records, intact), lowest: Math.min(records[0]!.offset, again) };
    this.#step = { from, to };
    const fetchedAgain = records.findIndex(({ offset }) => offset >= again);
    const passed = this.#pass(records, Math.min(intact, fetchedAgain));
    if (this.next !== undefined) this.next = Math.min(this.next, again);
    return { passed, doubt };
  }

  /** Returns the offset that this record would have without a gap. */
  #before(records: Rec[], index: number): number | undefined {
    return index ? records[index - 1]!.offset + 1 : this.next;
  }

  #pass(records: Rec[], count: number): Rec[] {
    this.next = this.#before(records, count);
    return count === records.length ? records : records.slice(0, count);
  }
}
