/** Reads Avro's binary encoding of single values. */

import { readUtf8 } from "../utf8";

/** Any number of values that take no bytes would fit into a message. */
const MOST_WITHOUT_BYTES = 100_000;

/** A BigInt only beyond 2^53. */
export function whole(number: bigint): number | bigint {
  return Number.isSafeInteger(Number(number)) ? Number(number) : number;
}

/** Reads values one after the other, and throws rather than read past the end. */
export class Input {
  #withoutBytes = 0;

  constructor(
    readonly data: Buffer,
    public at: number,
  ) {}

  long(): number | bigint {
    const start = this.at;
    let byte = this.byte();
    if (byte < 0x80) return (byte >> 1) ^ -(byte & 1);
    const isNegative = byte & 1;
    let half = (byte & 0x7f) >> 1;
    for (let factor = 0x40; byte >= 0x80; factor *= 0x80) {
      if (this.at - start === 10) throw new Error("a number has more than ten bytes");
      byte = this.byte();
      half += (byte & 0x7f) * factor;
    }
    if (half >= Number.MAX_SAFE_INTEGER) return this.#large(start);
    return isNegative ? -half - 1 : half;
  }

  int(): number {
    const number = this.long();
    if (typeof number !== "number" || (number | 0) !== number) throw new Error(`${number} is too large for an int`);
    return number;
  }

  byte(): number {
    if (this.at >= this.data.length) throw new Error("it ends too early");
    return this.data[this.at++]!;
  }

  float(): number {
    return this.data.readFloatLE(this.#skip(4));
  }

  double(): number {
    return this.data.readDoubleLE(this.#skip(8));
  }

  /** A copy: a dead letter must have the original, whatever a handler does. */
  fixed(size: number): Buffer {
    return Buffer.from(this.data.subarray(this.#skip(size), this.at));
  }

  string(): string {
    const text = readUtf8(this.data, this.#skip(this.int()), this.at);
    if (text === undefined) throw new Error("a string is not UTF-8");
    return text;
  }

  /** The number of items in the next block of an array or a map; 0 at its end. */
  block(): number {
    const count = this.int();
    if (count < 0) this.long(); // the block's size in bytes
    return Math.abs(count);
  }

  /** Counts a value that took no bytes. */
  countEmpty(): void {
    if (++this.#withoutBytes > MOST_WITHOUT_BYTES + this.data.length) throw new Error("more values than fit into memory");
  }

  /** Passes over bytes, and returns where they begin. */
  #skip(count: number): number {
    const start = this.at;
    if (count < 0 || count > this.data.length - start) {
      throw new Error(`${count} bytes are wanted at byte ${start} of ${this.data.length}`);
    }
    this.at += count;
    return start;
  }

  #large(start: number): number | bigint {
    let zigzag = 0n;
    for (let at = this.at - 1; at >= start; at--) zigzag = (zigzag << 7n) | BigInt(this.data[at]! & 0x7f);
    if (zigzag >> 64n) throw new Error("a number has more than 64 bits");
    return whole((zigzag >> 1n) ^ -(zigzag & 1n));
  }
}
