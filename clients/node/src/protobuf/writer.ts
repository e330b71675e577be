/** Encodes plain objects as Protobuf data. A value that does not fit its field is refused, never changed. */

import { types } from "node:util";

import { type DescField, type DescMessage, fromJson, ScalarType, toBinary } from "@bufbuild/protobuf";
import { reflect } from "@bufbuild/protobuf/reflect";
import { WireType } from "@bufbuild/protobuf/wire";
import { FeatureSet_FieldPresence as Presence, isWrapperDesc } from "@bufbuild/protobuf/wkt";

import { whole } from "../avro/binary";
import { noteDropped } from "../dropped";
import type { Dropped } from "../language";
import { MOST_KEPT_BYTES, Output } from "../output";
import { isObject, text } from "../values";
import { SCALARS, scalarOf, wireTypeOf } from "./scalars";
import { hasJsonNotation, jsonOf } from "./wellKnown";

/** The value has a member that the message lacks. */
export class UnknownField extends Error {}

const ANY = "google.protobuf.Any";
const ABOUT_ANY = "is an Any with `@type`, and takes `type_url` and `value`, the packed message's bytes: docs/reference/records.md#protobufs-any";
/** Parsers stop at 100 levels, and a map has two. */
const DEEPEST = 49;
const MOST_FAULTS = 20;

/** A part that does not fit. Its path grows as the fault is passed up, so a valid value costs no text. */
interface Fault {
  path: string;
  describe(path: string): string;
}

class Writing extends Output {
  readonly faults: Fault[] = [];
  hasUnknown = false;
  dropped: Dropped | undefined;

  tag(number: number, wireType: WireType): this {
    this.varint(number * 8 + wireType);
    return this;
  }
}

type Write = (out: Writing, given: unknown, depth: number) => void;

const writers = new WeakMap<DescMessage, Write>();
/** Undefined while it is in use: a getter may send another message. */
let spare: Writing | undefined;

/** A value as data behind a prefix. The error names each field that does not fit. With `dropped`, unknown members are noted there instead. */
export function encode(type: DescMessage, value: unknown, prefix: Buffer, dropped?: Dropped): Buffer {
  const out = spare ?? new Writing();
  spare = undefined;
  out.hasUnknown = false;
  out.dropped = dropped;
  out.at = 0;
  out.fixed(prefix);
  attempt(writerOf(type), out, value, 0);
  if (out.faults.length) {
    const sentences = out.faults.slice(0, MOST_FAULTS).map((fault) => fault.describe(fault.path.slice(1) || "the message"));
    throw new (out.hasUnknown ? UnknownField : Error)(sentences.join("; "));
  }
  if (out.at <= MOST_KEPT_BYTES) spare = out;
  return out.bytes;
}

/** Writes a part, and notes why if it is refused. Returns the number of the faults before it. */
function attempt(write: Write, out: Writing, given: unknown, depth: number): number {
  const before = out.faults.length;
  try {
    write(out, given, depth);
  } catch (error) {
    noteRefused(out, given, error as Error);
  }
  return before;
}

function noteRefused(out: Writing, given: unknown, { message }: Error): void {
  out.faults.push({ path: "", describe: (path) => `${path} is ${text(given)}: ${message}` });
}

/** Puts a step in front of the paths of the faults from `first` on. */
function place(out: Writing, first: number, step: string): void {
  for (const fault of out.faults.slice(first)) fault.path = step + fault.path;
}

function writerOf(type: DescMessage): Write {
  let write = writers.get(type);
  if (write) return write;
  writers.set(type, (out, given, depth) => write!(out, given, depth)); // a message may contain itself
  const writeBody: Write = hasJsonNotation(type)
    ? (out, given, depth) => out.fixed(toBinary(type, fromJson(type, jsonOf(type.name, given, DEEPEST - depth))))
    : fieldsWriter(type);
  const isWrapper = isWrapperDesc(type);
  write = (out, given, depth) => {
    if (depth > DEEPEST) throw new Error("it is nested too deeply");
    if (isWrapper && (given ?? null) === null) throw new Error("it takes a value");
    writeBody(out, isWrapper ? { value: given } : given, depth);
  };
  writers.set(type, write);
  return write;
}

/** Writes the fields in the order of their numbers, as Protobuf's libraries do. */
function fieldsWriter(type: DescMessage): Write {
  const fields = type.fields.toSorted((one, other) => one.number - other.number);
  const parts = fields.map((field, slot) => ({
    field,
    slot,
    write: fieldWriter(field),
    isRequired: field.presence === Presence.LEGACY_REQUIRED,
    /** The slots of the earlier fields of its oneof. */
    rivals: field.oneof?.fields.map((other) => fields.indexOf(other)).filter((other) => other < slot),
  }));
  const byName = new Map([...parts.map((part) => [part.field.jsonName, part] as const), ...parts.map((part) => [part.field.name, part] as const)]);
  const unset = fields.map((): unknown => null);
  const isAny = type.typeName === ANY;
  return (out, members, depth) => {
    if (!isObject(members)) throw new Error(`it takes the fields of ${type.name}`);
    if (isAny && Object.hasOwn(members, "@type")) return void out.faults.push({ path: "", describe: (path) => `${path} ${ABOUT_ANY}` });
    const slots = unset.slice();
    for (const name of Object.keys(members)) {
      const given = members[name];
      const part = byName.get(name);
      if (!part && given !== undefined) noteUnknown(out, members, name);
      if (!part || given === null || given === undefined) continue;
      if (slots[part.slot] !== null) noteTwoNames(out, part.field);
      slots[part.slot] = given;
    }
    for (const { field, slot, write, isRequired, rivals } of parts) {
      const given = slots[slot];
      if (given === null) {
        if (isRequired) noteMissing(out, field);
        continue;
      }
      const rival = rivals?.find((other) => slots[other] !== null);
      const before = attempt(rival === undefined ? write : refusal(`it and ${fields[rival]!.name} exclude each other`), out, given, depth);
      if (out.faults.length > before) place(out, before, `.${(members[field.name] ?? null) === null ? field.jsonName : field.name}`);
    }
  };
}

function noteUnknown(out: Writing, members: object, name: string): void {
  out.hasUnknown = true;
  if (out.dropped) noteDropped(out.dropped, members, name);
  else out.faults.push({ path: `.${name}`, describe: (path) => `there is no field ${path}` });
}

function noteTwoNames(out: Writing, { name, jsonName }: DescField): void {
  out.faults.push({ path: `.${jsonName}`, describe: (path) => `${path} and ${name} exclude each other: give one` });
}

function noteMissing(out: Writing, field: DescField): void {
  out.faults.push({ path: "", describe: () => `cannot encode ${field.toString()} to binary: required field not set` });
}

function refusal(reason: string): Write {
  return () => {
    throw new Error(reason);
  };
}

function fieldWriter(field: DescField): Write {
  if (field.fieldKind === "list") return listWriter(field);
  if (field.fieldKind === "map") return mapWriter(field);
  return itemWriter(field, field.number, field.presence === Presence.IMPLICIT);
}

function messageWriter(field: DescField, number: number): Write {
  const write = writerOf(field.message!);
  if (wireTypeOf(field) === WireType.StartGroup) {
    return (out, given, depth) => {
      write(out.tag(number, WireType.StartGroup), given, depth + 1);
      out.tag(number, WireType.EndGroup);
    };
  }
  return (out, given, depth) => {
    const start = out.tag(number, WireType.LengthDelimited).beginPart();
    write(out, given, depth + 1);
    out.endPart(start);
  };
}

/** Writes one value of a field. Without a number, it has no tag. */
function itemWriter(field: DescField, number: number | undefined, omitsZero = false): Write {
  if (field.message) return messageWriter(field, number!);
  const symbols = field.enum;
  const { isLong, fits, write, wireType, zero } = scalarOf(field);
  // A floating-point -0 is written.
  const isFloating = field.scalar === ScalarType.DOUBLE || field.scalar === ScalarType.FLOAT;
  const isBytes = field.scalar === ScalarType.BYTES;
  return (out, given) => {
    const value = symbols ? numberOf(symbols, exact(false, given)) : exact(isLong, given);
    if (!fits(value)) refuse(field, value);
    if (omitsZero && (isFloating ? Object.is(value, 0) : isBytes ? !(value as Uint8Array).length : value === zero)) return;
    write(number ? out.tag(number, wireType) : out, value as never);
  };
}

function listWriter(field: DescField & { fieldKind: "list" }): Write {
  const { number } = field;
  const isPacked = field.packed && !field.message;
  const writeItem = itemWriter(field, isPacked ? undefined : number);
  return (out, items, depth) => {
    if (!Array.isArray(items)) throw new Error("it takes a list");
    if (!items.length) return;
    const start = isPacked ? out.tag(number, WireType.LengthDelimited).beginPart() : 0;
    for (let index = 0; index < items.length; index++) {
      const before = attempt(writeItem, out, items[index], depth);
      if (out.faults.length > before) place(out, before, `[${index}]`);
    }
    if (isPacked) out.endPart(start);
  };
}

function mapWriter(field: DescField & { fieldKind: "map" }): Write {
  const keys = SCALARS[field.mapKey];
  const writeItem = itemWriter(field, 2);
  return (out, entries, depth) => {
    if (!isObject(entries) && !types.isMap(entries)) throw new Error("it takes an object or a Map");
    for (const [name, item] of isObject(entries) ? Object.entries(entries) : entries) {
      const writeEntry: Write = () => {
        const key = keyOf(field.mapKey, name);
        if (!keys.fits(key)) throw misfit(() => reflect(field.parent).get(field).set(key, null));
        const start = out.tag(field.number, WireType.LengthDelimited).beginPart();
        keys.write(out.tag(1, keys.wireType), key as never);
        writeItem(out, item, depth);
        out.endPart(start);
      };
      const before = attempt(writeEntry, out, item, depth);
      if (out.faults.length > before) place(out, before, `[${text(name)}]`);
    }
  };
}

function refuse(field: DescField, value: unknown): never {
  const message = reflect(field.parent);
  throw misfit(() => {
    if (field.fieldKind === "list") message.get(field).add(value);
    else if (field.fieldKind === "map") message.get(field).set(SCALARS[field.mapKey].zero, value);
    else message.set(field, value);
  });
}

/** The library's words for a value that it refuses, without its place, which a fault has already. */
function misfit(put: () => unknown): Error {
  try {
    put();
    return new Error("it does not fit its type");
  } catch (error) {
    return new Error((error as Error).message.replace(/^(list item|map entry) [^:]*: /, ""));
  }
}

/** A number in the place of a BigInt. Only a type of 64 bits keeps one that is no safe integer. */
function exact(isLong: boolean, given: unknown): unknown {
  if (typeof given !== "bigint") {
    if (isLong && !Number.isSafeInteger(given)) throw new Error("it takes a whole number, as a BigInt beyond 2^53");
    return given;
  }
  if (isLong || !Number.isFinite(Number(given))) return whole(given);
  if (BigInt(Number(given)) !== given) throw new Error("it is a whole number beyond 2^53, which would be rounded");
  return Number(given);
}

function numberOf(symbols: NonNullable<DescField["enum"]>, given: unknown): unknown {
  const symbol = symbols.values.find(({ name, number }) => name === given || number === given);
  if (symbol || (symbols.open && Number.isInteger(given))) return symbol?.number ?? given;
  throw new Error(`it takes one of ${symbols.values.map(({ name }) => name).join(", ")}`);
}

function keyOf(type: ScalarType, key: unknown): unknown {
  if (typeof key !== "string") return exact(SCALARS[type].isLong, key);
  if (type === ScalarType.BOOL) return key === "true" || (key === "false" ? false : key);
  if (type === ScalarType.STRING) return key;
  if (!/^-?\d{1,20}$/.test(key)) throw new Error("its key takes a whole number");
  return keyOf(type, BigInt(key));
}
