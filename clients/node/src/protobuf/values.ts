/** Converts Protobuf messages to plain objects and back, exactly. Fields have the names that the file gives them. */

import { types } from "node:util";

import { create, type DescField, type DescMessage, fromJson, type Message, ScalarType, toJson } from "@bufbuild/protobuf";
import { reflect } from "@bufbuild/protobuf/reflect";
import { FeatureSet_FieldPresence as Presence, isWrapperDesc, type Timestamp } from "@bufbuild/protobuf/wkt";

import { whole } from "../avro/binary";
import { noteDropped } from "../dropped";
import type { Dropped } from "../language";
import { jsonOf } from "./wellKnown";
import { isObject, setOwn, text } from "../values";

export type Read = (value: any) => unknown;

/** The value has a member that the message lacks. */
export class UnknownField extends Error {}

const TIMESTAMP = "google.protobuf.Timestamp";
const ANY = "google.protobuf.Any";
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
  const declared = field.fieldKind === "message" ? undefined : field.getDefaultValue();
  const fallback = field.scalar === ScalarType.FLOAT && typeof declared === "number" ? Math.fround(declared) : declared;
  return (message) => {
    if (Object.hasOwn(message, localName)) return read(message[localName]);
    if (field.presence === Presence.LEGACY_REQUIRED) throw new Error(`it lacks ${field.name}`);
    return fallback === undefined ? null : read(fallback);
  };
}

function scalarReader(type: ScalarType): Read {
  return LONG.has(type) ? (number) => whole(BigInt(number)) : type === ScalarType.BYTES ? (bytes) => Buffer.from(bytes) : same;
}

/** The message for a plain object. The error names each field that does not fit. With `dropped`, unknown members are noted there instead. */
export function messageOf(type: DescMessage, value: unknown, dropped?: Dropped): Message {
  const faults: string[] = [];
  let hasUnknown = false;

  /** Runs a step that the library or `itemOf` may refuse. */
  function attempt(path: string, given: unknown, step: () => void): void {
    try {
      step();
    } catch (error) {
      faults.push(`${path || "the message"} is ${text(given)}: ${(error as Error).message}`);
    }
  }

  function filled(type: DescMessage, given: unknown, path: string, depth: number): Message {
    if (depth > DEEPEST) throw new Error("it is nested too deeply");
    if (type.typeName === TIMESTAMP || AS_JSON.test(type.typeName)) return fromJson(type, jsonOf(type.name, given, DEEPEST - depth));
    if (isWrapperDesc(type) && (given ?? null) === null) throw new Error("it takes a value");
    const members = isWrapperDesc(type) ? { value: given } : given;
    if (!isObject(members)) throw new Error(`it takes the fields of ${type.name}`);
    const message = reflect(type, create(type));
    if (type.typeName === ANY && Object.hasOwn(members, "@type")) {
      faults.push(`${path || "the message"} is an Any with \`@type\`, and takes \`type_url\` and \`value\`, the packed message's bytes: docs/reference/records.md#protobufs-any`);
      return message.message;
    }
    for (const [name, part] of Object.entries(members)) {
      const field = type.fields.find((each) => each.name === name) ?? type.fields.find(({ jsonName }) => jsonName === name);
      const inner = path ? `${path}.${name}` : name;
      if (!field && part !== undefined) {
        hasUnknown = true;
        if (dropped) noteDropped(dropped, members, name);
        else faults.push(`there is no field ${inner}`);
      }
      if (!field || part === null || part === undefined) continue;
      if (name !== field.name && Object.hasOwn(members, field.name) && (members[field.name] ?? null) !== null) {
        faults.push(`${inner} and ${field.name} exclude each other: give one`);
      }
      const item = (each: unknown, at: string): unknown => (field.message ? reflect(field.message, filled(field.message, each, at, depth + 1)) : scalarOf(field, each));
      attempt(inner, part, () => {
        if (field.fieldKind === "list") {
          if (!Array.isArray(part)) throw new Error("it takes a list");
          for (const [index, each] of part.entries()) attempt(`${inner}[${index}]`, each, () => message.get(field).add(item(each, `${inner}[${index}]`)));
        } else if (field.fieldKind === "map") {
          if (!isObject(part) && !types.isMap(part)) throw new Error("it takes an object or a Map");
          for (const [key, each] of types.isMap(part) ? part : Object.entries(part)) {
            attempt(`${inner}[${text(key)}]`, each, () => message.get(field).set(keyOf(field.mapKey, key), item(each, `${inner}[${text(key)}]`)));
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
  if (faults.length) throw new (hasUnknown ? UnknownField : Error)(faults.slice(0, 20).join("; "));
  return message!;
}

/** The library checks types and ranges, but rounds large numbers and takes text for them. */
function scalarOf({ enum: symbols, scalar }: Pick<DescField, "enum" | "scalar">, given: unknown): unknown {
  if (typeof given === "bigint" && !LONG.has(scalar!) && Number.isFinite(Number(given))) given = exactDouble(given);
  if (symbols) {
    const symbol = symbols.values.find(({ name, number }) => name === given || number === given);
    if (symbol || (symbols.open && Number.isInteger(given))) return symbol?.number ?? given;
    throw new Error(`it takes one of ${symbols.values.map(({ name }) => name).join(", ")}`);
  }
  if (!LONG.has(scalar!)) return given;
  if (typeof given === "bigint" || Number.isSafeInteger(given)) return BigInt(given as number);
  throw new Error("it takes a whole number, as a BigInt beyond 2^53");
}

function exactDouble(whole: bigint): number {
  if (BigInt(Number(whole)) !== whole) throw new Error("it is a whole number beyond 2^53, which would be rounded");
  return Number(whole);
}

function keyOf(type: ScalarType, key: unknown): unknown {
  if (typeof key !== "string") return scalarOf({ scalar: type, enum: undefined }, key);
  if (type === ScalarType.BOOL) return key === "true" || (key === "false" ? false : key);
  if (type === ScalarType.STRING) return key;
  if (!/^-?\d{1,20}$/.test(key)) throw new Error("its key takes a whole number");
  return keyOf(type, BigInt(key));
}

/** Refuses a message of generated code that has another type, or fields that would be dropped. */
export function checkGenerated(type: DescMessage, message: Message): void {
  if (message.$typeName !== type.typeName) throw new Error(`the message is a ${message.$typeName}, and the stream takes ${type.typeName}`);
  for (const [name, part] of Object.entries(message as Record<string, any>)) {
    const member = type.members.find(({ localName }) => localName === name);
    const [field, value] = member?.kind === "oneof" ? [member.fields.find(({ localName }) => localName === part.case), part.value] : [member, part];
    if (!field && !name.startsWith("$") && !isUnset(value)) throw new UnknownField(`the stream's schema has no field ${type.name}.${name}`);
    const items: any[] = field?.fieldKind === "list" || field?.fieldKind === "map" ? Object.values(value) : [value];
    for (const item of items) if (field?.message && item?.$typeName) checkGenerated(field.message, item);
  }
}

/** Generated code has a value for each field, and writes none of these. */
function isUnset(value: any): boolean {
  return !value || (typeof value === "object" && Object.values(value).every((part) => part === undefined));
}
