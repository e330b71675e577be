/** Values and keys into bytes, by schemas that are at hand. Pure. */

import { types } from "node:util";

import { InvalidMessage } from "./errors";
import type { Coder } from "./language";
import { notBytes } from "./mistakes";
import { isText, readUtf8, utf8Of } from "./utf8";
import { text } from "./values";
import type { Written } from "./versions";

export interface Encoded {
  value: Buffer | null;
  key: Buffer | null;
}

/** Adds the key to a written value, which is null for a tombstone. A key that is not given is taken from the value's fields. */
export function withKey(topic: string, value: unknown, written: Written | null, key: unknown, ofKey: Coder | undefined): Encoded {
  const bytes = written && written.bytes;
  if (!ofKey) return { value: bytes, key: plainKey(key) };
  if (!ofKey.writeKey) throw new InvalidMessage(`the schema ${topic}-key is not Avro, and keys are text or Avro`);
  return { value: bytes, key: ofKey.writeKey(key, written?.coder.members && (key ?? null) === null ? written.coder.members(written.bytes) : value) };
}

/** A message of a plain topic. */
export function plainMessage(topic: string, value: unknown, key: unknown): Encoded {
  const mistake = value === undefined ? "the value is missing" : notBytes("value", value);
  if (mistake) throw new InvalidMessage(`${topic} is a plain topic: ${mistake}`);
  return { value: value === null ? null : Buffer.from(value as Buffer), key: plainKey(key) };
}

/** The text of a key; undefined for one that may name a schema, or is not UTF-8. */
export function textOfKey(bytes: Buffer): string | undefined {
  return bytes[0] === 0 ? undefined : readUtf8(bytes);
}

/** A key of a stream that has no schema for keys. */
function plainKey(key: unknown): Buffer | null {
  if (key === undefined || key === null) return null;
  if (types.isUint8Array(key)) return Buffer.from(key);
  const name = String(key); // eslint-disable-line @typescript-eslint/no-base-to-string -- an object without a text of its own is refused below
  // All objects without a text of their own would be one key, and so would texts that differ in half a surrogate pair.
  const hasNoText = typeof key === "object" && name.startsWith("[object ");
  if (!hasNoText && isText(name)) return utf8Of(name);
  throw new InvalidMessage(`the key is ${text(key)}, and takes text or a Buffer: the stream has no schema for keys`);
}
