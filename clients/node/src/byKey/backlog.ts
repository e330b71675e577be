/** The unfinished records of one partition, in a queue for each key. Pure. */

import { Heap } from "./heap";
import { isFinished, keyHash, MOST_KEYS, noteUnfinished, plainProgress, type Progress } from "./progressNote";
import type { Rec } from "../transport";

/** Bytes that a record counts for, besides its own. */
const OVERHEAD = 4_000;
const NOTHING = plainProgress(0);

type Key = string | number;

/**
 * Hands out the oldest record whose key is free, and knows what to commit.
 *
 * A key is open while it has an unfinished record before the newest one that has begun. A commit's note lists the open
 * keys, so no further key begins while the note is full.
 */
export class Backlog {
  heldBytes = 0;
  readonly #queues = new Map<Key, Rec[]>();
  /** The oldest unfinished record of each open key. */
  readonly #open = new Map<Key, Rec>();
  /** Those of them that have not begun. */
  readonly #continuing = new Heap<Rec>(({ offset }) => offset);
  /** The oldest record of each other key. */
  readonly #unopened = new Heap<Rec>(({ offset }) => offset);
  /** The records since the partition's offsets went backwards, as after a truncated log. */
  #rewound: Rec[] = [];
  #inherited: Progress;
  #begunTo: number;
  #readTo: number | undefined;

  /** Drops the records that `inherited` calls finished, and those that are not for this group. */
  constructor(
    inherited: Progress | undefined,
    private readonly isOwn: (record: Rec) => boolean,
    private readonly mostKeys: () => number = () => MOST_KEYS,
  ) {
    this.#inherited = inherited ?? NOTHING;
    this.#begunTo = this.#inherited.doneTo;
  }

  get isEmpty(): boolean {
    return !this.#queues.size;
  }

  /** Whether `begin` has a record. */
  get canBegin(): boolean {
    return Boolean(this.#continuing.first ?? (this.#open.size < this.mostKeys() && this.#unopened.first));
  }

  /** Whether `begin` has the first record of a key that the inherited note calls unfinished. */
  get isNextInherited(): boolean {
    const next = this.#continuing.first;
    if (!next || next.offset >= this.#inherited.doneTo) return false;
    return this.#inherited.unfinished.get(keyHash(next.key, next.offset)) === next.offset;
  }

  /** Whether any record waits for something else than the records of its own key. */
  get holdsOthersBack(): boolean {
    return Boolean(this.#continuing.first ?? this.#unopened.first ?? this.#rewound[0]);
  }

  add(records: Rec[]): void {
    for (const record of records) {
      if (this.#rewound.length || record.offset < (this.#readTo ?? this.#inherited.offset)) {
        if (!this.isEmpty) {
          this.#rewound.push(record);
          this.heldBytes += bytesOf(record);
          continue;
        }
        this.#inherited = NOTHING;
        this.#begunTo = 0;
      }
      this.#readTo = record.offset + 1;
      if (!isFinished(this.#inherited, record.key, record.offset) && this.isOwn(record)) this.#queue(record);
    }
  }

  /** Drops the inherited note if the log ends before it: new messages will get offsets that it calls finished. */
  checkEnd(end: number): void {
    if (end >= this.#inherited.doneTo) return;
    this.#inherited = NOTHING;
    this.#begunTo = Math.min(this.#begunTo, this.#readTo ?? 0);
  }

  /** Takes an end of the partition. It may be older than the last records, so only records show a rewound log. */
  reachEnd(end: number): void {
    this.checkEnd(end);
    if (!this.#rewound.length) this.#readTo = Math.max(end, this.#readTo ?? 0);
  }

  /** Returns the next record, if `canBegin`. Its key stays taken until `finish`. */
  begin(): Rec {
    const record = this.#continuing.pop() ?? this.#unopened.pop()!;
    this.#open.set(keyOf(record), record);
    this.#begunTo = Math.max(this.#begunTo, record.offset + 1);
    return record;
  }

  /** Frees the key of a record that needs no more work. */
  finish(record: Rec): void {
    const key = keyOf(record);
    const queue = this.#queues.get(key)!;
    queue.shift();
    this.#open.delete(key);
    this.heldBytes -= bytesOf(record);
    if (queue[0]) return this.#offer(key, queue[0]);
    this.#queues.delete(key);
    if (this.#rewound.length && this.isEmpty) {
      const records = this.#rewound;
      this.#rewound = [];
      this.heldBytes = 0;
      this.add(records);
    }
  }

  /** What to commit; undefined until something was fetched. */
  progress(): Progress | undefined {
    const readTo = this.#readTo;
    if (readTo === undefined) return undefined;
    let doneTo = this.#unopened.first?.offset ?? readTo;
    const offset = lowestOffset(this.#open.values(), doneTo);
    if (this.#rewound.length) return plainProgress(lowestOffset(this.#rewound, offset));
    const unfinished = new Map<number, number>();
    if (readTo < this.#inherited.doneTo) {
      doneTo = this.#inherited.doneTo;
      for (const [hash, first] of this.#inherited.unfinished) unfinished.set(hash, Math.max(first, readTo));
    }
    for (const head of this.#open.values()) noteUnfinished(unfinished, keyHash(head.key, head.offset), head.offset);
    return { offset, doneTo, unfinished };
  }

  #queue(record: Rec): void {
    const key = keyOf(record);
    const queue = this.#queues.get(key);
    this.heldBytes += bytesOf(record);
    if (queue) {
      queue.push(record);
    } else {
      this.#queues.set(key, [record]);
      this.#offer(key, record);
    }
  }

  #offer(key: Key, head: Rec): void {
    if (head.offset < this.#begunTo) {
      this.#open.set(key, head);
      this.#continuing.push(head);
    } else {
      this.#unopened.push(head);
    }
  }
}

/** A record without a key has no order, so its offset stands for a key of its own. */
function keyOf({ key, offset }: Rec): Key {
  return key ? key.toString("latin1") : offset;
}

function bytesOf({ key, value, headers }: Rec): number {
  return headers.reduce((sum, [, content]) => sum + (content?.length ?? 0), OVERHEAD + (key?.length ?? 0) + (value?.length ?? 0));
}

function lowestOffset(records: Iterable<Rec>, limit: number): number {
  let lowest = limit;
  for (const { offset } of records) lowest = Math.min(lowest, offset);
  return lowest;
}
