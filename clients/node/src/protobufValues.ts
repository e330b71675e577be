/** Converts Protobuf messages to plain objects and back, exactly. Fields have the names that the file gives them. */

import { types } from "node:util";

import { create, type DescField, type DescMessage, fromJson, type JsonValue, type Message, ScalarType, toJson } from "@bufbuild/protobuf";
import { reflect } from "@bufbuild/protobuf/reflect";
import { FeatureSet_FieldPresence as Presence, isWrapperDesc, type Timestamp } from "@bufbuild/protobuf/wkt";

import { whole } from "./binary";
import { isObject, setOwn, text } from "./values";

export type Read = (value: any) => unknown;

const TIMESTAMP = "google.protobuf.Timestamp";
const AS_JSON = /^google\.protobuf\.(Duration|FieldMask|ListValue|Struct|Value)$/;
const LONG = new Set([ScalarType.INT64, ScalarType.UINT64, ScalarType.SINT64, ScalarType.FIXED64, ScalarType.SFIXED64]);
/** Parsers stop at 100 levels, and a map has two. */
const DEEPEST = 49;
const same: Read = (value) => value;

/** The function that makes a value of a message. `known` holds those that are made. */
export function readerOf(type: DescMessage, known: Map<DescMessage, Read>, isLogical: boolean): Read {
  if (type.typeName === TIMESTAMP) {
    return ({ seconds, nanos }: Timestamp) => (isLogical ? new Date(Number(seconds) * 1000 + Math.floor(nanos / 1e6)) : toJson(type, { $typeName: TIMESTAMP, seconds, nanos } as Timestamp));
  }
  if (AS_JSON.test(type.typeName)) {
    // The library unwraps a Struct that is a field.
    return (message) => (type.name === "Struct" && message.$typeName !== type.typeName ? message : toJson(type, message));
  }
  if (isWrapperDesc(type)) {
    const read = scalarReader(type.fields[0].scalar);
    return (message) => read(message.$typeName ? message.value : message);
  }
  if (known.has(type)) return known.get(type)!;
  const fields: [string, Read][] = [];
  known.set(type, (message) => {
    const values = {};
    for (const [name, read] of fields) setOwn(values, name, read(message));
    return values;
  });
  for (const field of type.fields) fields.push([field.name, fieldReader(field, known, isLogical)]);
  return known.get(type)!;
}

function fieldReader(field: DescField, known: Map<DescMessage, Read>, isLogical: boolean): Read {
  const { localName, oneof, enum: symbols } = field;
  const names = new Map(symbols?.values.map(({ number, name }) => [number, name] as const).reverse());
  const read: Read = field.message ? readerOf(field.message, known, isLogical) : symbols ? (number) => names.get(number) ?? number : scalarReader(field.scalar!);
  if (field.fieldKind === "list") return (message) => message[localName].map(read);
  if (field.fieldKind === "map") return (message) => Object.fromEntries(Object.entries(message[localName]).map(([key, item]) => [key, read(item)]));
  if (oneof) return (message) => (message[oneof.localName].case === localName ? read(message[oneof.localName].value) : null);
  const fallback = field.fieldKind === "message" ? undefined : field.getDefaultValue();
  return (message) => {
    if (Object.hasOwn(message, localName)) return read(message[localName]);
    if (field.presence === Presence.LEGACY_REQUIRED) throw new Error(`it lacks ${field.name}`);
    return fallback === undefined ? null : read(fallback);
  };
}

function scalarReader(type: ScalarType): Read {
  return LONG.has(type) ? (number) => whole(BigInt(number)) : type === ScalarType.BYTES ? (bytes) => Buffer.from(bytes) : same;
}

/** The message for a plain object. The error names each field that does not fit. */
export function messageOf(type: DescMessage, value: unknown): Message {
  const faults: string[] = [];

  /** Runs a step that the library or `itemOf` may refuse. */
  function attempt(path: string, given: unknown, step: () => void): void {
    try {
      step();
    } catch (error) {
      faults.push(`${path || "the message"} is ${text(given)}: ${(error as Error).message}`);
    }
  }

  function filled(type: DescMessage, given: unknown, path: string, depth: number): Message {
    if (type.typeName === TIMESTAMP) return fromJson(type, timeOf(given));
    if (AS_JSON.test(type.typeName)) return fromJson(type, plainJson(given, depth));
    const members = isWrapperDesc(type) ? { value: given } : given;
    if (!isObject(members)) throw new Error(`it takes the fields of ${type.name}`);
    if (depth > DEEPEST) throw new Error("it is nested too deeply");
    const message = reflect(type, create(type));
    for (const [name, part] of Object.entries(members)) {
      const field = type.fields.find((each) => each.name === name) ?? type.fields.find(({ jsonName }) => jsonName === name);
      const inner = path ? `${path}.${name}` : name;
      if (!field) faults.push(`there is no field ${inner}`);
      if (!field || part === null || part === undefined) continue;
      const item = (each: unknown, at: string): unknown => (field.message ? reflect(field.message, filled(field.message, each, at, depth + 1)) : scalarOf(field, each));
      attempt(inner, part, () => {
        if (field.fieldKind === "list") {
          if (!Array.isArray(part)) throw new Error("it takes a list");
          for (const [index, each] of part.entries()) attempt(`${inner}[${index}]`, each, () => message.get(field).add(item(each, `${inner}[${index}]`)));
        } else if (field.fieldKind === "map") {
          if (!isObject(part) && !types.isMap(part)) throw new Error("it takes an object or a Map");
          for (const [key, each] of types.isMap(part) ? part : Object.entries(part)) {
            attempt(`${inner}[${text(key)}]`, each, () => message.get(field).set(keyOf(field.mapKey, String(key)), item(each, `${inner}[${text(key)}]`)));
          }
        } else {
          const other = field.oneof && message.oneofCase(field.oneof);
          if (other) throw new Error(`it and ${other.name} exclude each other`);
          message.set(field, item(part, inner));
        }
      });
    }
    return message.message;
  }

  let message: Message | undefined;
  attempt("", value, () => (message = filled(type, value, "", 0)));
  if (faults.length) throw new Error(faults.slice(0, 20).join("; "));
  return message!;
}

/** The library would take 31 February for 3 March. */
function timeOf(given: unknown): JsonValue {
  if (types.isDate(given)) return given.toISOString();
  const day = String(given).slice(0, 10);
  if (typeof given === "string" && new Date(day).toJSON()?.slice(0, 10) !== day) throw new Error("it takes a time of a day that exists");
  return given as JsonValue;
}

/** The library would take a Date, a Map or bytes for an object without members. */
function plainJson(given: unknown, depth: number): JsonValue {
  if (typeof given !== "object" || given === null) return given as JsonValue;
  if (depth > DEEPEST) throw new Error("it is nested too deeply");
  if (!Array.isArray(given) && !isObject(given)) throw new Error(`it takes only JSON, and has ${text(given)}`);
  for (const part of Object.values(given)) plainJson(part, depth + 1);
  return given as JsonValue;
}

/** The library checks types and ranges, but rounds large numbers and takes text for them. */
function scalarOf({ enum: symbols, scalar }: DescField, given: unknown): unknown {
  if (symbols) {
    const symbol = symbols.values.find(({ name, number }) => name === given || number === given);
    if (symbol || (symbols.open && Number.isInteger(given))) return symbol?.number ?? given;
    throw new Error(`it takes one of ${symbols.values.map(({ name }) => name).join(", ")}`);
  }
  if (!LONG.has(scalar!)) return given;
  if (typeof given === "bigint" || Number.isSafeInteger(given)) return BigInt(given as number);
  throw new Error("it takes a whole number, as a BigInt beyond 2^53");
}

function keyOf(type: ScalarType, key: string): unknown {
  if (type === ScalarType.BOOL) return key === "true" || (key === "false" ? false : key);
  return type === ScalarType.STRING || !/^-?\d+$/.test(key) ? key : LONG.has(type) ? BigInt(key) : Number(key);
}

/** Refuses a message of generated code that has another type, or fields that would be dropped. */
export function checkGenerated(type: DescMessage, message: Message): void {
  if (message.$typeName !== type.typeName) throw new Error(`the message is a ${message.$typeName}, and the stream takes ${type.typeName}`);
  for (const [name, part] of Object.entries(message as Record<string, any>)) {
    const member = type.members.find(({ localName }) => localName === name);
    const [field, value] = member?.kind === "oneof" ? [member.fields.find(({ localName }) => localName === part.case), part.value] : [member, part];
    if (!field && !name.startsWith("$") && !isUnset(value)) throw new Error(`the stream's schema has no field ${type.name}.${name}`);
    const items: any[] = field?.fieldKind === "list" || field?.fieldKind === "map" ? Object.values(value) : [value];
    for (const item of items) if (field?.message && item?.$typeName) checkGenerated(field.message, item);
  }
}

/** Generated code has a value for each field, and writes none of these. */
function isUnset(value: any): boolean {
  return !value || (typeof value === "object" && Object.values(value).every((part) => part === undefined));
}
