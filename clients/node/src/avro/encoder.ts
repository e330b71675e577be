/** Encodes values as Avro data. A value that does not fit its type is refused, never changed. */

import { types } from "node:util";

import { noteDropped } from "../dropped";
import { InvalidMessage } from "../errors";
import { type Dropped, UnknownMember } from "../language";
import { storedDecimal, storedTime } from "./logical";
import { MOST_KEPT_BYTES, Output } from "../output";
import { type Field, Fraction, logicalOf, nameOf, type RecordType, type Type, type Union } from "./schema";
import { isText } from "../utf8";
import { Branch, fieldOf, isObject, isWrapped, text } from "../values";

/** How far a value may be from its type. A union takes the branch that needs the least. */
const EXACT = 0;
/** A record without some fields that have defaults. */
const COMPLETED = 1;
/** Text or a number for a decimal. */
const CONVERTED = 2;
/** A number that a float rounds, a time that is more precise than its type. */
const ROUNDED = 3;
/** March 1973. A smaller number with a fraction is no time in its field's unit: it may be seconds. */
const EARLIEST_NS = 10n ** 17n;

class Writing extends Output {
  leeway = ROUNDED;
  /** Whether a branch of a union is being tried, where the first fault is enough. */
  isTrial = false;
  hasMetUnknown = false;
  /** The unknown members so far, if they may be left out. */
  dropped: [owner: object, name: string][] | undefined;
}

type Encode = (out: Writing, value: unknown) => void;

/** The parts of a value that do not fit. It is no Error, because unions throw many and a stack trace is slow. */
class Misfit {
  constructor(readonly faults: { path: string[]; problem: () => string }[]) {}

  static of(value: unknown, type: Type): Misfit {
    return new Misfit([{ path: [], problem: () => `is ${text(value)}, and takes ${takes(type)}` }]);
  }

  /** A caught Misfit, with the place of its value in front. Throws other errors again. */
  static at(place: string | number | undefined, error: unknown): Misfit {
    if (!(error instanceof Misfit)) throw error;
    if (place !== undefined) for (const { path } of error.faults) path.unshift(String(place));
    return error;
  }
}

const encoders = new WeakMap<Type, Encode>();
const defaults = new WeakMap<Field, Buffer | undefined>();
/** Undefined while it is in use: a default is encoded in the midst of another value. */
let spare: Writing | undefined;

/** A value as Avro data behind a header. Throws InvalidMessage with all that does not fit; `what` names the value. */
export function encode(type: Type, value: unknown, header: Buffer, what: "message" | "key" = "message", dropped?: Dropped): Buffer {
  const out = spare ?? new Writing();
  spare = undefined;
  out.at = 0;
  out.hasMetUnknown = false;
  out.dropped = dropped && [];
  out.fixed(header);
  try {
    encoderOf(type)(out, value);
  } catch (error) {
    if (error instanceof RangeError) throw new InvalidMessage(`the ${what} is nested too deeply, or contains itself`);
    const place = (path: string[]): string => (path.length ? (what === "key" ? "the key: " : "") + path.join(".") : `the ${what}`);
    throw new (out.hasMetUnknown && what === "message" ? UnknownMember : InvalidMessage)(Misfit.at(undefined, error).faults.map(({ path, problem }) => `${place(path)} ${problem()}`).join("; "));
  }
  if (dropped) for (const [owner, name] of out.dropped ?? []) noteDropped(dropped, owner, name);
  if (out.at <= MOST_KEPT_BYTES) spare = out;
  return out.bytes;
}

/** The default of a field as Avro data; undefined if it has none that fits its type. */
export function encodedDefault(field: Field): Buffer | undefined {
  if (field.default !== undefined && !defaults.has(field)) {
    defaults.set(field, undefined); // one that needs itself is none
    defaults.set(field, attempt(field.type, field.default)?.bytes);
  }
  return defaults.get(field);
}

function attempt(type: Type, json: unknown): { value: unknown; bytes: Buffer } | undefined {
  try {
    const value = fromJson(type, json);
    return { value, bytes: encode(type, value, Buffer.alloc(0)) };
  } catch {
    return undefined;
  }
}

/** A default as a program would give it. That of a union belongs to the first branch that it fits. */
function fromJson(type: Type, json: unknown): unknown {
  const isFloating = type.kind === "float" || type.kind === "double";
  if (type.kind === "union") {
    // Text such as "NaN" is a number only if no branch takes text.
    const isLast = ({ kind }: Type): number => Number(typeof json === "string" && (kind === "float" || kind === "double"));
    for (const branch of [...type.branches].sort((one, other) => isLast(one) - isLast(other))) {
      const fitting = attempt(branch, json);
      if (fitting) return new Branch(nameOf(branch), fitting.value);
    }
  } else if (isFloating && (json instanceof Fraction || ["number", "bigint", "string"].includes(typeof json))) {
    const number = json instanceof Fraction ? json.value : Number(json);
    if (typeof json !== "string" || json === "NaN" || !Number.isNaN(number)) return type.kind === "float" ? Math.fround(number) : number;
  } else if (type.kind === "bytes" || type.kind === "fixed") {
    if (typeof json === "string") return Buffer.from(json, "latin1");
  } else if (type.kind === "array" && Array.isArray(json)) {
    return json.map((item) => fromJson(type.items, item));
  } else if (type.kind === "map" && isObject(json) && !(json instanceof Fraction)) {
    return new Map(Object.entries(json).map(([name, item]) => [name, fromJson(type.items, item)]));
  } else if (type.kind === "record" && isObject(json) && !(json instanceof Fraction)) {
    const given = type.fields.filter(({ name }) => Object.hasOwn(json, name));
    return Object.fromEntries(given.map((field) => [field.name, fromJson(field.type, json[field.name])]));
  } else if (!(json instanceof Fraction)) {
    return json;
  }
  throw Misfit.of(json, type);
}

function encoderOf(type: Type): Encode {
  let encoder = encoders.get(type);
  if (encoder) return encoder;
  encoders.set(type, (out, value) => encoder!(out, value)); // a record may contain itself
  encoder = withLogical(type, plainEncoder(type));
  encoders.set(type, encoder);
  return encoder;
}

function plainEncoder(type: Type): Encode {
  const refuse = (value: unknown): never => {
    throw Misfit.of(value, type);
  };
  switch (type.kind) {
    case "null":
      return (_, value) => value === null || refuse(value);
    case "boolean":
      return (out, value) => (typeof value === "boolean" ? out.byte(Number(value)) : refuse(value));
    case "int":
      return (out, value) => {
        const fits = typeof value === "number" && (value | 0) === value;
        return fits && !losesSign(out, value) ? out.long(value) : refuse(value);
      };
    case "long":
      return (out, value) => {
        const fits = typeof value === "bigint" ? BigInt.asIntN(64, value) === value : Number.isSafeInteger(value);
        return fits && !losesSign(out, value) ? out.long(value as number | bigint) : refuse(value);
      };
    case "float":
      return (out, value) => {
        if (typeof value !== "number") return refuse(value);
        const rounded = Math.fround(value);
        const fits = Object.is(rounded, value) || (out.leeway >= ROUNDED && Number.isFinite(rounded));
        return fits ? out.float(value) : refuse(value);
      };
    case "double":
      return (out, value) => (typeof value === "number" ? out.double(value) : refuse(value));
    case "string":
      return (out, value) => (isText(value) ? out.string(value) : refuse(value));
    case "bytes":
      return (out, value) => {
        if (!types.isUint8Array(value)) return refuse(value);
        out.long(value.length);
        return out.fixed(value);
      };
    case "fixed":
      return (out, value) => (types.isUint8Array(value) && value.length === type.size ? out.fixed(value) : refuse(value));
    case "enum": {
      const numbers = new Map<unknown, number>(type.symbols.map((symbol, number) => [symbol, number]));
      return (out, value) => out.long(numbers.get(value) ?? refuse(value));
    }
    case "array": {
      const encodeItem = encoderOf(type.items);
      return (out, value) => {
        if (!Array.isArray(value)) return refuse(value);
        if (value.length) out.long(value.length);
        for (let place = 0; place < value.length; place++) inside(place, encodeItem, out, value[place]);
        return out.byte(0);
      };
    }
    case "map": {
      const encodeItem = encoderOf(type.items);
      return (out, value) => {
        const entries = isObject(value) ? Object.entries(value) : types.isMap(value) ? [...value] : refuse(value);
        if (entries.length) out.long(entries.length);
        for (const [name, item] of entries) {
          out.string(isText(name) ? name : refuse(value));
          inside(name as string, encodeItem, out, item);
        }
        out.byte(0);
      };
    }
    case "record":
      return recordEncoder(type);
    case "union":
      return unionEncoder(type);
  }
}

function inside(place: string | number, encodePart: Encode, out: Writing, value: unknown): void {
  try {
    encodePart(out, value);
  } catch (error) {
    throw Misfit.at(place, error);
  }
}

/** An integer has no negative zero, so a union gives that to a float or double. */
function losesSign(out: Writing, value: unknown): boolean {
  return out.leeway < CONVERTED && Object.is(value, -0);
}

/** Takes decimals, dates and times in the forms that programs have, besides the stored ones. */
function withLogical(type: Type, encodeStored: Encode): Encode {
  const logical = logicalOf(type);
  if (!logical) return encodeStored;
  if (logical.kind === "decimal") {
    const size = type.kind === "fixed" ? type.size : undefined;
    return (out, value) => {
      // From 2^53 on, a number may have been rounded.
      const isExact = typeof value === "number" ? Math.abs(value) <= Number.MAX_SAFE_INTEGER : ["string", "bigint"].includes(typeof value);
      const isNumber = out.leeway >= CONVERTED && isExact;
      encodeStored(out, (isNumber && storedDecimal(String(value), logical.precision, logical.scale, size)) || value);
    };
  }
  const earliest = logical.kind === "timestamp" ? Number(EARLIEST_NS / logical.nanoseconds) : Infinity;
  return (out, value) => {
    if (typeof value === "number" && !Number.isSafeInteger(value) && value >= earliest && value < 2 ** 63 && out.leeway >= ROUNDED) {
      return encodeStored(out, BigInt(Math.floor(value)));
    }
    if (!types.isDate(value) || Number.isNaN(value.getTime())) return encodeStored(out, value);
    const [stored, isExact] = storedTime(logical, value);
    const fits = (isExact || out.leeway >= ROUNDED) && BigInt.asIntN(64, BigInt(stored)) === BigInt(stored);
    return encodeStored(out, fits ? stored : value);
  };
}

function recordEncoder(type: RecordType): Encode {
  const names = new Set(type.fields.map(({ name }) => name));
  const parts = type.fields.map((field) => ({ field, encodePart: encoderOf(field.type) }));
  return (out, value) => {
    if (!isObject(value)) throw Misfit.of(value, type);
    const faults: Misfit["faults"] = [];
    for (const name of Object.keys(value)) {
      if (names.has(name) || value[name] === undefined) continue;
      out.hasMetUnknown = true;
      // In a union, a branch that has all members comes first.
      if (out.dropped && out.leeway >= ROUNDED) out.dropped.push([value, name]);
      else faults.push({ path: [], problem: () => `has no field ${name}. There are: ${[...names].join(", ")}` });
    }
    for (const part of parts) {
      if (faults.length && out.isTrial) break;
      const given = fieldOf(value, part.field.name);
      try {
        const fallback = given === undefined && out.leeway >= COMPLETED && encodedDefault(part.field);
        if (fallback) out.fixed(fallback);
        else part.encodePart(out, given);
      } catch (error) {
        faults.push(...Misfit.at(part.field.name, error).faults);
      }
    }
    if (faults.length) throw new Misfit(faults);
  };
}

/** Takes the branch that a value names, as in `{ "full.Name": {...} }`, or the first of those that it fits best. */
function unionEncoder(type: Union): Encode {
  const branches = type.branches.map((branch, number) => {
    const encodeBranch = encoderOf(branch);
    const encodeNumbered: Encode = (out, value) => {
      out.long(number);
      encodeBranch(out, value);
    };
    return { name: nameOf(branch), kind: branch.kind, encode: encodeNumbered };
  });
  const named = new Map(branches.map(({ name, encode }) => [name, encode]));
  const encodeNull = named.get("null");
  const others = branches.filter(({ kind }) => kind !== "null");
  const ofObjects = others.filter(({ kind }) => kind === "record" || kind === "map");
  const namesComeFirst = isWrapped(type);

  const encodeUnnamed: Encode = (out, value) => {
    const candidates = isObject(value) ? ofObjects : others;
    if (candidates.length === 1) return candidates[0]!.encode(out, value);
    for (let leeway = EXACT; leeway <= out.leeway; leeway++) {
      if (candidates.some(({ encode }) => tried(encode, out, value, leeway))) return undefined;
    }
    throw Misfit.of(value, type);
  };

  return (out, value) => {
    if (value === null && encodeNull) return encodeNull(out, value);
    if (typeof value !== "object") return encodeUnnamed(out, value);
    const names = isObject(value) ? Object.keys(value) : [];
    const encodeNamed = names.length === 1 && named.get(names[0]!);
    if (!encodeNamed) return encodeUnnamed(out, value);
    // A map or a record may have a single entry that is called like a branch.
    const [inner] = Object.values(value as object) as unknown[];
    if (value instanceof Branch) return encodeNamed(out, inner);
    if (namesComeFirst && tried(encodeNamed, out, inner, out.leeway)) return undefined;
    if (tried(encodeUnnamed, out, value, out.leeway)) return undefined;
    if (namesComeFirst && out.isTrial) throw Misfit.of(value, type);
    return encodeNamed(out, inner);
  };
}

/** Writes a value if it fits, and says whether it did. */
function tried(encodeValue: Encode, out: Writing, value: unknown, leeway: number): boolean {
  const before = { at: out.at, leeway: out.leeway, isTrial: out.isTrial, dropped: out.dropped?.length };
  out.leeway = leeway;
  out.isTrial = true;
  try {
    encodeValue(out, value);
    return true;
  } catch (error) {
    if (!(error instanceof Misfit)) throw error;
    out.at = before.at;
    out.dropped?.splice(before.dropped ?? 0);
    return false;
  } finally {
    out.leeway = before.leeway;
    out.isTrial = before.isTrial;
  }
}

/** A type as people read it in a message. */
function takes(type: Type): string {
  const logical = logicalOf(type);
  if (logical?.kind === "decimal") return `a number of ${logical.precision} digits at most, ${logical.scale} of them after the point`;
  if (logical) return `a valid Date or a number that fits ${logical.kind === "date" ? "date" : `timestamp-${logical.unit}`}`;
  if (type.kind === "union") return type.branches.map(takes).join(" or ") || "no value";
  if (type.kind === "enum") return `one of ${type.symbols.join(", ")}`;
  if (type.kind === "long") return '"long" (a BigInt beyond 2^53)';
  return type.kind === "fixed" ? `a Buffer of ${type.size} bytes` : `"${nameOf(type)}"`;
}
