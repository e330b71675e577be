/** JSON values for a validator that knows only doubles, with a way back to the exact whole numbers. */

import { randomUUID } from "node:crypto";

import { isText } from "../utf8";

/**
 * Rules of validation. A writer follows the current ones; a reader takes what any of them allows.
 *
 * Up to 0.4, Python wrote by `exact`: no tolerance in `multipleOf`, checked content, words of any script.
 * Node.js wrote by `doubles`: each number is a double, and `__proto__` has no schema.
 */
export const DIALECTS = ["current", "exact", "doubles"] as const;
export type Dialect = (typeof DIALECTS)[number];

export const MAY_BE_LARGE = /\d{16}/;
/** Begins the text that stands for a BigInt while JSON is parsed or written. */
export const LARGE = randomUUID();
const STRING_OR_NUMBER = /"(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*/g;
const MAY_BE_UNUSUAL = /\d{16}|\de\+?\d{3,}(?![\w"-])|\\ud/i;
/** Its group is half of a character. */
const ESCAPE = /\\ud[89ab]..\\ud[c-f]..|(\\ud[89a-f]..)|\\./gi;

/** The BigInts of each object or array in which doubles stand for them. */
const largeMembers = new WeakMap<object, Map<string, bigint>>();

/**
 * Whether a value is the same after `JSON.stringify` and `JSON.parse`, has no large number and no half of a character, and
 * is at most so deep. A validator can judge it as it is.
 */
export function isPlain(value: unknown, levels: number): boolean {
  if (typeof value === "number") return Math.abs(value) <= Number.MAX_SAFE_INTEGER;
  if (typeof value === "string") return isText(value);
  if (typeof value !== "object" || value === null) return value === null || typeof value === "boolean";
  if (!levels || "toJSON" in value) return false;
  if (Array.isArray(value)) {
    for (const item of value) if (!isPlain(item, levels - 1)) return false;
    return true;
  }
  if (Object.getPrototypeOf(value) !== Object.prototype) return false;
  let count = 0;
  for (const name in value) {
    if (!isText(name) || !isPlain((value as Record<string, unknown>)[name], levels - 1)) return false;
    count++;
  }
  // A validator sees the properties that are not enumerable, but JSON lacks them.
  return count === Object.getOwnPropertyNames(value).length;
}

/** Parses JSON with a BigInt for each whole number beyond 2^53. */
export function exact(json: string): unknown {
  return JSON.parse(marked(json), (_, part: unknown) => unmarked(part));
}

/** JSON for a validator, as the only item of an array. `parsed` is what `JSON.parse` has made of it. */
export function judged(json: string, parsed: unknown, dialect: Dialect): [unknown] {
  if (!MAY_BE_UNUSUAL.test(json)) return [parsed];
  const mended = `[${withWholeCharacters(json)}]`;
  return JSON.parse(dialect === "doubles" ? mended : marked(mended), function (this: object, name, part: unknown) {
    const value = unmarked(part);
    if (typeof value === "bigint") largeMembers.set(this, (largeMembers.get(this) ?? new Map<string, bigint>()).set(name, value));
    return typeof value === "bigint" || typeof value === "number" ? double(value) : value;
  }) as [unknown];
}

/** Replaces each half of a character in JSON. */
export function withWholeCharacters(json: string): string {
  return json.includes("\\u") ? json.replace(ESCAPE, (escape, half?: string) => (half ? "\\ufffd" : escape)) : json;
}

/** A member of what `judged` has returned, or the BigInt that it stands for. */
export function exactMember<Value>(value: Value, parent: object, name: string | number): Value | bigint {
  const isLarge = typeof value === "number" && Math.abs(value) > Number.MAX_SAFE_INTEGER;
  return (isLarge && largeMembers.get(parent)?.get(String(name))) || value;
}

/** The same text for equal members, and only for those. */
export function canonical(value: unknown, parent: object, name: string | number): string {
  if (typeof value === "number") return String(Number.isInteger(value) ? BigInt(exactMember(value, parent, name)) : value);
  if (typeof value !== "object" || value === null) return JSON.stringify(value);
  if (Array.isArray(value)) return `[${value.map((item, index) => canonical(item, value, index)).join()}]`;
  const members = Object.entries(value).map(([key, member]) => `${JSON.stringify(key)}:${canonical(member, value, key)}`);
  return `{${members.sort().join()}}`;
}

/** The nearest double that is finite. */
export function double(number: number | bigint): number {
  return Math.max(-Number.MAX_VALUE, Math.min(Number(number), Number.MAX_VALUE));
}

function marked(json: string): string {
  return json.replace(STRING_OR_NUMBER, (part) => (/^-?\d+$/.test(part) && !Number.isSafeInteger(Number(part)) ? `"${LARGE}${part}"` : part));
}

function unmarked(part: unknown): unknown {
  return typeof part === "string" && part.startsWith(LARGE) ? BigInt(part.slice(LARGE.length)) : part;
}
