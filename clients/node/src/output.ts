/** Writes single values in the binary forms that Avro and Protobuf share. Numbers are little-endian. */

import { utf8Length, writeUtf8 } from "./utf8";

/** The memory of a larger message is not worth keeping for the next one. */
export const MOST_KEPT_BYTES = 64 * 1024;

/** Collects values. Setting `at` back drops what was written since. */
export class Output {
  at = 0;
  #data = Buffer.allocUnsafeSlow(1024);
  #view = new DataView(this.#data.buffer);

  /** A copy of what was written. */
  get bytes(): Buffer {
    const bytes = Buffer.allocUnsafe(this.at);
    this.#data.copy(bytes, 0, 0, this.at);
    return bytes;
  }

  /** Seven bits a byte. A negative number takes all 64 bits. */
  varint(number: number | bigint): void {
    const data = this.#room(10);
    if (typeof number === "number" && number >= 0) {
      let rest = number;
      for (; rest > 0x7f; rest = Math.floor(rest / 0x80)) data[this.at++] = (rest & 0x7f) | 0x80;
      data[this.at++] = rest;
      return;
    }
    let rest = BigInt.asUintN(64, BigInt(number));
    for (; rest > 0x7fn; rest >>= 7n) data[this.at++] = Number(rest & 0x7fn) | 0x80;
    data[this.at++] = Number(rest);
  }

  /** A varint with the sign as its lowest bit. */
  long(number: number | bigint): void {
    // Twice a larger number is not exact.
    if (typeof number === "number" && Math.abs(number) < 2 ** 52) this.varint(number < 0 ? -2 * number - 1 : 2 * number);
    else this.varint((BigInt(number) << 1n) ^ (BigInt(number) >> 63n));
  }

  byte(byte: number): void {
    this.#room(1)[this.at++] = byte;
  }

  float(number: number): void {
    const start = this.#take(4);
    this.#view.setFloat32(start, number, true);
  }

  double(number: number): void {
    const start = this.#take(8);
    this.#view.setFloat64(start, number, true);
  }

  /** With or without a sign. */
  fixed32(number: number): void {
    const start = this.#take(4);
    this.#view.setUint32(start, number, true);
  }

  /** With or without a sign. */
  fixed64(number: number | bigint): void {
    const start = this.#take(8);
    this.#view.setBigUint64(start, BigInt(number), true);
  }

  fixed(bytes: Uint8Array): void {
    const start = this.#take(bytes.length);
    // For a header or a default, a loop is faster.
    if (bytes.length > 8) this.#data.set(bytes, start);
    else for (let place = 0; place < bytes.length; place++) this.#data[start + place] = bytes[place]!;
  }

  /** A text after its length, which Avro writes with a sign. */
  string(text: string, hasSign = true): void {
    const length = utf8Length(text);
    this.varint(hasSign ? 2 * length : length);
    const start = this.#take(length);
    writeUtf8(text, length, this.#data, start);
  }

  /** Begins a part that follows its length. Returns what `endPart` takes. */
  beginPart(): number {
    return this.#take(1);
  }

  endPart(start: number): void {
    const length = this.at - start - 1;
    const more = length < 0x80 ? 0 : Math.floor((31 - Math.clz32(length)) / 7);
    if (more) this.#room(more).copyWithin(start + 1 + more, start + 1, this.at);
    this.at = start;
    this.varint(length);
    this.at += length;
  }

  /** Passes over bytes that are written next, and returns where they begin. It may replace the memory. */
  #take(count: number): number {
    this.#room(count);
    this.at += count;
    return this.at - count;
  }

  #room(count: number): Buffer {
    if (this.at + count > this.#data.length) this.#grow(2 * this.at + count);
    return this.#data;
  }

  #grow(size: number): void {
    const data = Buffer.allocUnsafeSlow(size);
    this.#data.copy(data);
    this.#data = data;
    this.#view = new DataView(data.buffer);
  }
}
