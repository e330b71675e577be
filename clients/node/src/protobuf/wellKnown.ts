/**
 * Checks values of the well-known types that have a notation of their own in JSON, such as a Timestamp or a Struct.
 *
 * Protobuf's libraries each take other malformed texts, and write values that they cannot read. The Python client has the same checks.
 */

import { types } from "node:util";

import type { DescMessage, JsonValue } from "@bufbuild/protobuf";

import { isText } from "../utf8";
import { isObject, text } from "../values";

const NOTATIONS: Record<string, [pattern: RegExp, takes: string]> = {
  Timestamp: [/^(?!0000)\d{4}-\d\d-\d\dT([01]\d|2[0-3]):[0-5]\d:[0-5]\d(\.\d{1,9})?(Z|[+-]([01]\d|2[0-3]):[0-5]\d)$/, 'a time with its zone, such as "2026-01-31T12:00:00Z"'],
  Duration: [/^-?\d+(\.\d{1,9})?s$/, 'seconds as text, such as "1.5s"'],
  FieldMask: [/^[^_\x80-\uffff]*$/, 'paths in camel case, such as "id,place.roomName"'],
};

export function hasJsonNotation({ typeName }: DescMessage): boolean {
  return /^google\.protobuf\.(Duration|FieldMask|ListValue|Struct|Timestamp|Value)$/.test(typeName);
}

/** The JSON for a value of the type `name`, which may be `levels` deep. */
export function jsonOf(name: string, given: unknown, levels: number): JsonValue {
  const notation = NOTATIONS[name];
  if (name.endsWith("Int64Value") && Number.isInteger(given) && !Number.isSafeInteger(given)) {
    throw new Error("it has a whole number beyond 2^53, which may have been rounded: give it as text");
  }
  if (!notation) return plainJson(given, levels);
  const [pattern, takes] = notation;
  const written = name === "Timestamp" && types.isDate(given) ? given.toISOString() : given;
  if (typeof written !== "string" || !pattern.test(written)) throw new Error(`it takes ${takes}`);
  // The library would take 31 February for 3 March.
  const day = written.slice(0, 10);
  if (name === "Timestamp" && new Date(day).toJSON()?.slice(0, 10) !== day) throw new Error("it takes a time of a day that exists");
  return written;
}

/** The library would take a Date, a Map or bytes for an object without members. */
function plainJson(given: unknown, levels: number): JsonValue {
  if (levels < 0) throw new Error("it is nested too deeply");
  if (Array.isArray(given)) return given.map((part) => plainJson(part, levels - 1));
  if (isObject(given)) return Object.fromEntries(Object.entries(given).map(([name, part]) => [plainJson(name, levels) as string, plainJson(part, levels - 1)]));
  if (typeof given === "bigint") {
    if (Number.isFinite(Number(given)) && BigInt(Number(given)) === given) return Number(given);
    throw new Error("it has a whole number beyond 2^53, which would be rounded");
  }
  if (isText(given) || given === null || typeof given === "boolean" || Number.isFinite(given)) return given as JsonValue;
  throw new Error(`it takes only JSON, and has ${text(given)}`);
}
