/**
 * What a consumer with `concurrency` has finished beyond its committed offset, as a commit's metadata. Pure.
 *
 * docs/internals/clients.md defines the format, which both clients read and write. It names keys, not only offsets,
 * because compaction can remove a key's first unfinished message.
 */

/** So many fit into the 4,096 bytes that Kafka allows for a commit's metadata. */
export const MOST_KEYS = 370;
/** Bytes for all notes of a consumer. Kafka writes a commit as one batch, by default of at most 1 MiB. */
export const BUDGET = 400_000;
/** Bytes of a note besides its keys, at most. */
const FRAME = 50;
/** The distance of a key's first unfinished message from the committed offset, and the key's hash. */
const ENTRY_BYTES = 8;
const FARTHEST = 2 ** 32 - 1;
/** Both clients' bindings send the zero byte that ends their text, too. */
const FORMAT = /^keys1 (\d{1,19}) (\d{1,19}) ((?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?)\0?$/;
/** Node.js has `zlib.crc32` only since 20.15. */
const CRC_TABLE = Uint32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte;
  for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? 0xedb88320 ^ (crc >>> 1) : crc >>> 1;
  return crc;
});

/** A group's progress in one partition. */
export interface Progress {
  /** The committed offset: every message before it is finished. */
  offset: number;
  /** The messages before this offset are finished, too, except those of `unfinished`. */
  doneTo: number;
  /** For the hash of each key with unfinished messages before `doneTo`, the offset of the first. */
  unfinished: ReadonlyMap<number, number>;
}

/** The progress of a commit without a note. */
export function plainProgress(offset: number): Progress {
  return { offset, doneTo: offset, unfinished: new Map() };
}

/** Whether a message at or after the committed offset needs no more work. */
export function isFinished({ doneTo, unfinished }: Progress, key: Buffer | null, offset: number): boolean {
  return offset < doneTo && offset < (unfinished.get(keyHash(key, offset)) ?? doneTo);
}

/** Identifies a key in a note, by its CRC-32. A message without a key counts as a key of its own. */
export function keyHash(key: Buffer | null, offset: number): number {
  let crc = ~0;
  for (const byte of key ?? Buffer.from(`\0${offset}`)) crc = CRC_TABLE[(crc ^ byte) & 0xff]! ^ (crc >>> 8);
  return ~crc >>> 0;
}

/** How many keys each note may list, so that those of so many partitions fit into `BUDGET`. */
export function keysPerNote(partitions: number): number {
  const base64Bytes = Math.floor(BUDGET / Math.max(1, partitions)) - FRAME;
  return Math.max(0, Math.min(MOST_KEYS, Math.floor((base64Bytes * 3) / 4 / ENTRY_BYTES)));
}

/** Returns a commit's metadata; empty if the offset says everything. What does not fit counts as unread. */
export function writeNote(progress: Progress, mostKeys = MOST_KEYS): string {
  const { offset } = progress;
  const entries = [...progress.unfinished].map(([hash, first]) => ({ hash, first }));
  entries.sort((left, right) => left.first - right.first || left.hash - right.hash);
  const doneTo = Math.min(progress.doneTo, offset + FARTHEST, entries[mostKeys]?.first ?? Infinity);
  if (doneTo <= offset || !mostKeys) return "";
  const listed = entries.filter(({ first }) => first < doneTo);
  const bytes = Buffer.alloc(listed.length * ENTRY_BYTES);
  listed.forEach(({ hash, first }, index) => {
    bytes.writeUInt32BE(first - offset, index * ENTRY_BYTES);
    bytes.writeUInt32BE(hash, index * ENTRY_BYTES + 4);
  });
  return `keys1 ${offset} ${doneTo} ${bytes.toString("base64")}`;
}

/** Reads a commit. Other clients' metadata, and a note for another offset, are ignored. */
export function readNote(offset: number, metadata = ""): Progress {
  const [, from, to, keys = ""] = FORMAT.exec(metadata) ?? [];
  const bytes = Buffer.from(keys, "base64");
  if (Number(from) !== offset || Number(to) <= offset || bytes.length % ENTRY_BYTES) return plainProgress(offset);
  const unfinished = new Map<number, number>();
  for (let start = 0; start < bytes.length; start += ENTRY_BYTES) {
    noteUnfinished(unfinished, bytes.readUInt32BE(start + 4), offset + bytes.readUInt32BE(start));
  }
  return { offset, doneTo: Number(to), unfinished };
}

/** Adds a key's first unfinished offset. Keys that share a hash share the lowest one. */
export function noteUnfinished(unfinished: Map<number, number>, hash: number, first: number): void {
  unfinished.set(hash, Math.min(first, unfinished.get(hash) ?? first));
}
