/** Decodes Protobuf data as plain objects. Fields have the names that the file gives them. */

import { type DescField, type DescMessage, fromBinary, ScalarType, toJson } from "@bufbuild/protobuf";
import { BinaryReader, WireType } from "@bufbuild/protobuf/wire";
import { FeatureSet_FieldPresence as Presence, isWrapperDesc, type Struct, type Timestamp, type Value } from "@bufbuild/protobuf/wkt";

import { whole } from "../avro/binary";
import { classWith, setOwn } from "../values";
import { type Scalar, SCALARS, scalarOf, wireTypeOf } from "./scalars";
import { hasJsonNotation } from "./wellKnown";

/** As in Protobuf's own parsers. */
const DEEPEST = 100;

class Input extends BinaryReader {
  constructor(
    readonly data: Uint8Array,
    public depth: number,
  ) {
    super(data);
  }

  /** Reads a length, and returns where so many bytes end. */
  end(): number {
    const end = this.uint32() + this.pos;
    if (end > this.len) throw new RangeError("premature EOF");
    return end;
  }
}

/** Reads a message, from the input's position to `end`. */
type Read = (input: Input, end: number) => unknown;

/** A field of a message, or the key or value of a map's entry. Its value is in one of the slots of its message. */
interface Part {
  number: number;
  wireType: WireType;
  /** Its value as long as the data has none. */
  initial: unknown;
  /** Reads one occurrence, and returns its value from then on. */
  next: (input: Input, value: never) => unknown;
  /** Reads several numbers of a list. */
  nextPacked?: ((input: Input, value: never) => unknown) | undefined;
  /** Returns the final value. */
  finish?: ((input: Input, value: never) => unknown) | undefined;
  /** The slots of the other fields of its oneof. */
  rivals?: number[] | undefined;
}

/** Makes a function for each message, once. With `isLogical`, a Timestamp is a Date. */
export class Readers {
  readonly #known = new Map<DescMessage, Read>();

  constructor(private readonly isLogical: boolean) {}

  /** Decodes the message from `start` to the end of the bytes. */
  read(type: DescMessage, bytes: Uint8Array, start: number): unknown {
    const input = new Input(bytes, 0);
    input.pos = start;
    return this.#readerOf(type)(input, bytes.length);
  }

  #readerOf(type: DescMessage): Read {
    let read = this.#known.get(type);
    if (read) return read;
    this.#known.set(type, (input, end) => read!(input, end)); // a message may contain itself
    read = hasJsonNotation(type) ? wellKnownReader(type, this.isLogical) : this.#messageReader(type);
    this.#known.set(type, read);
    return read;
  }

  #messageReader(type: DescMessage): Read {
    const readSlots = slotsReader(type.fields.map((field) => this.#partOf(field)));
    const Members = classWith(type.fields.map(({ name }) => name));
    Members.prototype = Object.prototype;
    const isWrapper = isWrapperDesc(type);
    return (input, end) => {
      if (++input.depth > DEEPEST) throw new Error(`cannot decode message ${type.typeName} from binary: maximum recursion depth of ${DEEPEST} reached`);
      const slots = readSlots(input, end);
      input.depth--;
      return isWrapper ? slots[0] : new Members(...slots);
    };
  }

  #partOf(field: DescField): Part {
    if (field.fieldKind === "list") return this.#listPart(field);
    if (field.fieldKind === "map") return this.#mapPart(field);
    const part = field.message ? messagePart(field, this.#readerOf(field.message)) : scalarPart(field);
    part.rivals = field.oneof?.fields.filter((other) => other !== field).map((other) => field.parent.fields.indexOf(other));
    if (field.presence !== Presence.LEGACY_REQUIRED) return part;
    const finish = (input: Input, value: never): unknown => {
      if (value === null) throw new Error(`it lacks ${field.name}`);
      return part.finish ? part.finish(input, value) : value;
    };
    return { ...part, initial: null, finish };
  }

  #listPart(field: DescField): Part {
    const wireType = wireTypeOf(field);
    const readItem = field.message ? itemReader(field, this.#readerOf(field.message)) : scalarReader(field);
    const next = (input: Input, items: unknown[] | null): unknown[] => {
      (items ??= []).push(readItem(input));
      return items;
    };
    const nextPacked = (input: Input, items: unknown[] | null): unknown => {
      const end = input.end();
      while (input.pos < end) items = next(input, items);
      checkEnd(input, end);
      return items;
    };
    return { number: field.number, wireType, initial: null, next, nextPacked: field.message ? undefined : nextPacked, finish: (_, items: unknown) => items ?? [] };
  }

  #mapPart(field: DescField & { fieldKind: "map" }): Part {
    const keys = SCALARS[field.mapKey];
    const key: Part = { number: 1, wireType: keys.wireType, initial: keys.zero, next: checking(keys, field) };
    const value = field.message
      ? { ...messagePart(field, this.#readerOf(field.message)), initial: [] }
      : { ...scalarPart(field), initial: zeroOf(field), next: scalarReader(field) };
    const readEntry = slotsReader([key, { ...value, number: 2 }]);
    const next = (input: Input, entries: object | null): object => {
      const [name, item] = readEntry(input, input.end());
      setOwn((entries ??= {}), String(name), item);
      return entries;
    };
    return { number: field.number, wireType: WireType.LengthDelimited, initial: null, next, finish: (_, entries: unknown) => entries ?? {} };
  }
}

/** Makes the function that gives the value of each part. It passes over unknown fields, and those of another wire type. */
function slotsReader(parts: Part[]): (input: Input, end: number) => unknown[] {
  const slotted = parts.map(({ number, wireType, next, nextPacked, finish, rivals }, slot) => ({ slot, number, wireType, next, nextPacked, finish, rivals }));
  const byNumber: typeof slotted = [];
  for (const part of slotted) byNumber[part.number] = part;
  const unfinished = slotted.filter(({ finish }) => finish);
  const initials = parts.map(({ initial }) => initial);
  return (input, end) => {
    const slots = initials.slice();
    while (input.pos < end) {
      const [number, wireType] = input.tag();
      const part = byNumber[number];
      const next = wireType === part?.wireType ? part.next : wireType === WireType.LengthDelimited ? part?.nextPacked : undefined;
      if (!part || !next) {
        input.skip(wireType, number, DEEPEST - input.depth);
        continue;
      }
      const value = next(input, slots[part.slot] as never);
      if (part.rivals && value !== null) for (const rival of part.rivals) slots[rival] = null;
      slots[part.slot] = value;
    }
    checkEnd(input, end);
    for (const { slot, finish } of unfinished) slots[slot] = finish!(input, slots[slot] as never);
    return slots;
  };
}

function checkEnd(input: Input, end: number): void {
  if (input.pos > end) throw new RangeError("premature EOF");
}

/** The reader of a scalar, which refuses invalid UTF-8 if the field says so. */
function checking(scalar: Scalar, { utf8Validation }: DescField): Scalar["read"] {
  return scalar === SCALARS[ScalarType.STRING] && utf8Validation ? (input) => input.string(true) : scalar.read;
}

function scalarReader(field: DescField): (input: Input) => unknown {
  const read = checking(scalarOf(field), field);
  if (!field.enum) return read;
  const names = new Map(field.enum.values.map(({ number, name }) => [number, name] as const).reverse());
  return (input) => {
    const number = input.int32();
    return names.get(number) ?? number;
  };
}

function scalarPart(field: DescField): Part {
  const read = scalarReader(field);
  const initial = field.presence === Presence.IMPLICIT ? zeroOf(field) : defaultOf(field);
  // A closed enum ignores a number that it lacks.
  const nextKnown = (input: Input, before: unknown): unknown => {
    const symbol = read(input);
    return typeof symbol === "string" ? symbol : before;
  };
  // No two messages share a Buffer.
  const finish = Buffer.isBuffer(initial) ? (_: Input, value: unknown): unknown => (value === initial ? Buffer.from(initial) : value) : undefined;
  return { number: field.number, wireType: wireTypeOf(field), initial, next: field.enum?.open === false ? nextKnown : read, finish };
}

function zeroOf(field: DescField): unknown {
  return field.enum ? field.enum.values[0]!.name : scalarOf(field).zero;
}

/** The default that the file declares, else null. */
function defaultOf(field: DescField): unknown {
  const declared = (field.fieldKind === "scalar" || field.fieldKind === "enum") && !field.oneof ? field.getDefaultValue() : undefined;
  if (declared === undefined) return null;
  if (field.enum) return field.enum.values.find(({ number }) => number === declared)!.name;
  if (declared instanceof Uint8Array) return Buffer.from(declared);
  if (scalarOf(field).isLong) return whole(BigInt(declared));
  return field.scalar === ScalarType.FLOAT ? Math.fround(declared as number) : declared;
}

/** Where the data of one message is. */
type Range = [start: number, end: number];

/** Passes over a message inside another one. */
function rangeOf(input: Input, field: DescField): Range {
  if (wireTypeOf(field) === WireType.LengthDelimited) {
    const end = input.end();
    const start = input.pos;
    input.pos = end;
    return [start, end];
  }
  for (const start = input.pos; ; ) {
    const end = input.pos;
    const [inner, wireType] = input.tag();
    if (wireType === WireType.EndGroup && inner !== field.number) throw new Error("invalid end group tag");
    if (wireType === WireType.EndGroup) return [start, end];
    input.skip(wireType, inner, DEEPEST - input.depth);
  }
}

function readRange(read: Read, input: Input, [start, end]: Range): unknown {
  const { pos } = input;
  input.pos = start;
  const value = read(input, end);
  input.pos = pos;
  return value;
}

function itemReader(field: DescField, read: Read): (input: Input) => unknown {
  if (wireTypeOf(field) === WireType.StartGroup) return (input) => readRange(read, input, rangeOf(input, field));
  return (input) => read(input, input.end());
}

/** The occurrences of a message are merged, which is the same as reading them in a row. So it is read last. */
function messagePart(field: DescField, read: Read): Part {
  const next = (input: Input, ranges: Range[] | null): Range[] => {
    // A map's entries share their empty list.
    if (!ranges?.length) return [rangeOf(input, field)];
    ranges.push(rangeOf(input, field));
    return ranges;
  };
  const finish = (input: Input, ranges: Range[] | null): unknown => {
    if (!ranges) return null;
    if (ranges.length === 1) return readRange(read, input, ranges[0]!);
    const merged = Buffer.concat(ranges.map((range) => input.data.subarray(...range)));
    return read(new Input(merged, input.depth), merged.length);
  };
  return { number: field.number, wireType: wireTypeOf(field), initial: null, next, finish };
}

function wellKnownReader(type: DescMessage, isLogical: boolean): Read {
  return (input, end) => {
    const message = fromBinary(type, input.data.subarray(input.pos, end), { readUnknownFields: false, recursionLimit: DEEPEST - input.depth });
    input.pos = end;
    if (type.name === "Struct") return membersOf(message as Struct);
    if (type.name !== "Timestamp" || !isLogical) return toJson(type, message);
    const { seconds, nanos } = message as Timestamp;
    return new Date(Number(seconds) * 1000 + Math.floor(nanos / 1e6));
  };
}

/** Unlike `toJson`, it takes NaN, and a value without a kind. */
function membersOf({ fields }: Struct): object {
  const plain = ({ kind }: Value): unknown => {
    if (kind.case === "structValue") return membersOf(kind.value);
    if (kind.case === "listValue") return kind.value.values.map(plain);
    return kind.case === "nullValue" ? null : (kind.value ?? null);
  };
  return Object.fromEntries(Object.entries(fields).map(([name, value]) => [name, plain(value)]));
}
