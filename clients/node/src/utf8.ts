/** Converts between text and UTF-8. For short ASCII, a loop is faster than a call into Node.js. */

import { isUtf8 } from "node:buffer";

const SHORT = 32;
const LAST_ASCII = 0x7f;
/** An array of each short length. */
const CODES = Array.from({ length: SHORT + 1 }, (_, length) => Array.from({ length }, () => 0));

function isShortAscii(text: string): boolean {
  if (text.length > SHORT) return false;
  for (let place = 0; place < text.length; place++) if (text.charCodeAt(place) > LAST_ASCII) return false;
  return true;
}

/** Whether a value is a text that UTF-8 can hold: one without half of a character. */
export function isText(value: unknown): value is string {
  return typeof value === "string" && (isShortAscii(value) || value.isWellFormed());
}

/** The bytes that a text takes. */
export function utf8Length(text: string): number {
  return isShortAscii(text) ? text.length : Buffer.byteLength(text);
}

/** Writes a text that takes `length` bytes. */
export function writeUtf8(text: string, length: number, target: Buffer, at: number): void {
  if (length > SHORT || length !== text.length) target.write(text, at);
  else for (let place = 0; place < length; place++) target[at + place] = text.charCodeAt(place);
}

/** The bytes of a text, after a prefix. */
export function utf8Of(text: string, prefix?: Buffer): Buffer {
  const [start, length] = [prefix?.length ?? 0, utf8Length(text)];
  const bytes = Buffer.allocUnsafe(start + length);
  if (prefix) bytes.set(prefix);
  writeUtf8(text, length, bytes, start);
  return bytes;
}

/** The text of some bytes; undefined if they are not UTF-8. */
export function readUtf8(bytes: Buffer, start = 0, end = bytes.length): string | undefined {
  if (end - start <= SHORT) {
    const codes = CODES[end - start]!;
    let place = 0;
    while (place < codes.length && (codes[place] = bytes[start + place]!) <= LAST_ASCII) place++;
    if (place === codes.length) return String.fromCharCode(...codes);
  }
  const text = bytes.toString(undefined, start, end);
  return text.includes("\ufffd") && !isUtf8(bytes.subarray(start, end)) ? undefined : text;
}
