/**
 * The newest value of each key of a topic, whatever the order in which its partitions are read. Pure.
 *
 * Within a partition, the higher offset is newer. A key can be in several, as after partitions were added: then the
 * later timestamp wins. So a tombstone is remembered until no older value of its key can still arrive.
 *
 * messaging/kafka/newest_values.py does the same. Bytes are kept as Latin-1 strings, which need less memory than Buffers.
 */

/** The memory that each key is counted with, besides its own bytes and those of its value. */
export const KEY_BYTES = 200;

/** A key's last record in a partition. */
export interface Entry {
  readonly partition: number;
  readonly offset: number;
  readonly timestamp: number;
  /** null is a tombstone. */
  readonly value: string | null;
}

export class NewestValues {
  /** The memory that it needs, in bytes. */
  bytes = 0;
  /** Whether a key was seen in two partitions. */
  hasMovedKeys = false;
  readonly #newest = new Map<string, Entry>();
  /** The last record in each partition, for keys that are in several or have a tombstone. */
  readonly #rivals = new Map<string, Entry[]>();
  #tombstones: [string, Entry][] = [];
  readonly #marked: { at: number; tombstones: [string, Entry][] }[] = [];

  /** The keys that have a value. */
  get newest(): ReadonlyMap<string, Entry> {
    return this.#newest;
  }

  /** Takes the next record of a partition. */
  put(key: string, entry: Entry): void {
    const old = this.#newest.get(key);
    if (entry.value === null || this.#rivals.has(key) || (old && old.partition !== entry.partition)) {
      const others = this.#recordsOf(key).filter(({ partition }) => partition !== entry.partition);
      this.hasMovedKeys ||= others.length > 0;
      this.#replace(key, [...others, entry]);
      if (entry.value !== null) return;
      this.#tombstones.push([key, entry]);
      this.bytes += KEY_BYTES;
    } else {
      this.#newest.set(key, entry);
      this.bytes += bytesOf(key, entry) - (old ? bytesOf(key, old) : 0);
    }
  }

  /** Forgets the records before these offsets, which Kafka has deleted. */
  trim(starts: ReadonlyMap<number, number>): void {
    const isKept = ({ partition, offset }: Entry): boolean => offset >= (starts.get(partition) ?? 0);
    const keys = [...this.#rivals.keys()];
    for (const [key, entry] of this.#newest) if (!isKept(entry)) keys.push(key);
    for (const key of keys) this.#replace(key, this.#recordsOf(key).filter(isKept));
  }

  /** Takes the word that all records are read that were written before the time `readUntil`. */
  forgetTombstones(now: number, readUntil: number): void {
    if (this.#tombstones.length) this.#marked.push({ at: now, tombstones: this.#tombstones });
    this.#tombstones = [];
    while (this.#marked[0] && this.#marked[0].at < readUntil) {
      for (const [key, entry] of this.#marked.shift()!.tombstones) {
        this.bytes -= KEY_BYTES;
        const rivals = this.#rivals.get(key);
        if (rivals?.length === 1 && rivals[0] === entry) this.#replace(key, []);
      }
    }
  }

  #recordsOf(key: string): Entry[] {
    const newest = this.#newest.get(key);
    return this.#rivals.get(key) ?? (newest ? [newest] : []);
  }

  #replace(key: string, records: Entry[]): void {
    for (const old of this.#recordsOf(key)) this.bytes -= bytesOf(key, old);
    for (const record of records) this.bytes += bytesOf(key, record);
    const winner = records.toSorted((one, other) => one.timestamp - other.timestamp || one.partition - other.partition).at(-1);
    if (winner && winner.value !== null) this.#newest.set(key, winner);
    else this.#newest.delete(key);
    if (records.length > Number(this.#newest.has(key))) this.#rivals.set(key, records);
    else this.#rivals.delete(key);
  }
}

function bytesOf(key: string, { value }: Entry): number {
  return KEY_BYTES + key.length + (value?.length ?? 0);
}
