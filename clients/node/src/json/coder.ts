/** JSON Schema: after the schema's id comes UTF-8 text, which is validated in both directions. */

import type { ValidateFunction } from "ajv";

import { InvalidMessage } from "../errors";
import { Inspector, type Members, placeOf, put } from "./members";
import { compiled, normalForm, passes } from "./validation";
import { type Dialect, DIALECTS, exact, isPlain, judged, LARGE, MAY_BE_LARGE, withWholeCharacters } from "./values";
import { type Coder, failureOf, HEADER, Mismatch, type Source, UnknownMember } from "../language";
import { isText, readUtf8, utf8Of } from "../utf8";
import { isInstance, isObject, text } from "../values";

const DEEPEST = 100;
const HALF_CHARACTER = "has half of a character, which UTF-8 cannot hold";
/** Python parses no longer whole number. */
const MOST_DIGITS = 4300;
const TOO_LARGE = 10n ** BigInt(MOST_DIGITS);
const WRITTEN_LARGE = new RegExp(`"${LARGE}(-?\\d+)"`, "g");

export function coder(source: Source): Coder {
  return new JsonCoder(source);
}

class JsonCoder implements Coder {
  readonly id: number;
  readonly #validate: ValidateFunction;
  /** Finds all faults, which takes longer. */
  #explain: ValidateFunction | undefined;
  /** By dialect, and by whether they take properties that the schema does not know: a newer version may have added them. */
  readonly #forReading = new Map<string, ValidateFunction>();
  #inspector: Inspector | undefined;
  #fingerprint: string | undefined;
  /** Whether each reader has the same schema, which spares it a second validation. */
  readonly #isSame = new Map<JsonCoder, boolean>([[this, true]]);

  constructor(private readonly source: Source) {
    this.id = source.id;
    this.#validate = compiled(source, "current");
  }

  read(bytes: Buffer, reader: this): unknown {
    const json = readUtf8(bytes, HEADER);
    if (json === undefined) throw new Error("it is not valid UTF-8");
    const value: unknown = JSON.parse(json);
    const isUsual = isPlain(value, DEEPEST);
    const holder: [unknown] = isUsual ? [value] : judged(json, parsed(json), "current");
    if (!passes(this.#validate, holder) && !this.#takes(json, value, [false])) {
      throw new InvalidMessage(`it breaks its schema ${this.id}: ${this.#faults(holder)}`);
    }
    if (!this.#isSame.has(reader)) this.#isSame.set(reader, this.fingerprint() === reader.fingerprint());
    const fits = this.#isSame.get(reader) || passes(reader.#validate, holder);
    if (!fits && !reader.#takes(json, value, [true, false])) throw new Mismatch(faults(reader.#validator("current", true)));
    const whole = !isUsual && MAY_BE_LARGE.test(json) ? exact(json) : value;
    if (!fits && reader.source.isExact) for (const pointer of reader.#inspect(holder).unknown) put(whole, pointer, undefined);
    return whole;
  }

  /** An object that this version leaves open must not let a misspelt name in. */
  unreadableBy(reader: this, bytes: Buffer): string {
    const json = bytes.toString("utf8", HEADER);
    const holder = judged(json, parsed(json), "current");
    const { declared } = this.#inspect(holder);
    const undeclared = reader.#inspect(holder).unknown.filter((pointer) => !declared.has(pointer));
    return undeclared.length ? `neither declares ${undeclared.map(dotted).join(", ")}` : failureOf(() => this.read(bytes, reader));
  }

  fingerprint(): string {
    const { schema, shared } = this.source;
    return (this.#fingerprint ??= JSON.stringify([normalForm(schema), [...shared].map(([name, json]) => `${name} ${normalForm(json)}`).sort()]));
  }

  write(value: unknown): Buffer {
    try {
      const isUsual = isPlain(value, DEEPEST);
      let json = isUsual ? JSON.stringify(value) : jsonOf(value);
      if (withWholeCharacters(json) !== json) throw new Error(`a text ${HALF_CHARACTER}`);
      const holder: [unknown] = isUsual ? [value] : judged(json, parsed(json), "current");
      if (!passes(this.#validate, holder)) json = this.#withoutNulls(value, json, holder);
      return utf8Of(json, this.source.header);
    } catch (error) {
      throw error instanceof InvalidMessage ? error : new InvalidMessage(`the message is not valid JSON: ${unwritablePart(value) ?? (error as Error).message}`);
    }
  }

  /**
   * Leaves out the null fields of a class's instances where the property is optional and allows no null, as Python does
   * with None. Throws if the value is invalid even then.
   */
  #withoutNulls(given: unknown, json: string, holder: [unknown]): string {
    const { named, unknown, faulty } = this.#inspect(holder);
    const nulls = [...faulty.intersection(named)].filter((pointer) => {
      const [owner, name] = placeOf(given, pointer);
      return owner?.[name] === null && isInstance(owner);
    });
    const without = (pointers: string[]): string | undefined => {
      const value = exact(json);
      for (const pointer of pointers) put(value, pointer, undefined);
      const shorter = jsonOf(value);
      return passes(this.#validate, judged(shorter, parsed(shorter), "current")) ? shorter : undefined;
    };
    if (!nulls.length || !without(nulls)) throw new (unknown.length ? UnknownMember : InvalidMessage)(this.#faults(holder));
    // A branch that the value does not take may have refused a null that its own allows.
    const isNeeded = (pointer: string): boolean => !without(nulls.filter((other) => other !== pointer));
    const hasBranches = faulty.size > nulls.length;
    return (hasBranches && without(nulls.filter(isNeeded))) || without(nulls)!;
  }

  #inspect(holder: [unknown]): Members {
    return (this.#inspector ??= new Inspector(this.source)).inspect(holder);
  }

  #takes(json: string, value: unknown, areOpen: boolean[]): boolean {
    return DIALECTS.some((dialect) => areOpen.some((isOpen) => passes(this.#validator(dialect, isOpen), judged(json, value, dialect))));
  }

  #validator(dialect: Dialect, isOpen: boolean): ValidateFunction {
    const key = `${dialect} ${isOpen}`;
    try {
      if (!this.#forReading.has(key)) this.#forReading.set(key, compiled(this.source, dialect, { isOpen }));
    } catch {
      this.#forReading.set(key, this.#validate); // no client has written by rules that do not compile
    }
    return this.#forReading.get(key)!;
  }

  #faults(holder: [unknown]): string {
    this.#explain ??= compiled(this.source, "current", { allErrors: true });
    passes(this.#explain, holder);
    return faults(this.#explain);
  }
}

function jsonOf(value: unknown): string {
  return JSON.stringify(value, writable).replace(WRITTEN_LARGE, "$1");
}

function dotted(pointer: string): string {
  return pointer.slice(1).replaceAll("/", ".");
}

function parsed(json: string): unknown {
  const value: unknown = JSON.parse(json);
  if (json.length > 2 * DEEPEST && isDeeper(value, DEEPEST)) throw new Error(`it is nested more than ${DEEPEST} deep`);
  return value;
}

function faults({ errors }: ValidateFunction): string {
  const sentences = (errors ?? []).slice(0, 20).map(({ instancePath, message, params }) => {
    const detail: unknown = params["additionalProperty"];
    return `${dotted(instancePath) || "the message"} ${message}${detail ? `: ${text(detail)}` : ""}`;
  });
  return sentences.join("; ");
}

/** Names the first part that cannot be written, with its path. Only a refused value pays for the paths. */
function unwritablePart(value: unknown): string | undefined {
  const paths = new Map<unknown, string[]>();
  let fault: string | undefined;
  function check(this: Record<string, unknown>, name: string, part: unknown): unknown {
    const parent = paths.get(this);
    const path = parent ? [...parent, name] : [];
    const problem = typeof part === "string" && !isText(part) ? HALF_CHARACTER : problemOf(this, name, part);
    if (!isText(name)) fault ??= `a name in ${parent?.join(".") || "the message"} ${HALF_CHARACTER}`;
    if (problem) fault ??= `${path.join(".") || "the message"} ${problem}`;
    if (fault || typeof part !== "object") return null;
    paths.set(part, path);
    return part;
  }
  try {
    JSON.stringify(value, check);
  } catch {
    // It contains itself, is too deep, or a getter throws: the first error says so.
  }
  return fault;
}

/** Why JSON would silently write a member as something else, if it would. `part` is the member after its `toJSON`. */
function problemOf(owner: Record<string, unknown>, name: string, part: unknown): string | undefined {
  if (typeof part === "bigint") return part >= TOO_LARGE || -part >= TOO_LARGE ? `has more than ${MOST_DIGITS} digits` : undefined;
  if (typeof part === "number" && !Number.isFinite(part)) return `is ${part}, and JSON has only finite numbers`;
  const given = owner[name];
  const isOpaque = typeof given === "object" && given !== null && !Array.isArray(given) && !isObject(given) && typeof part !== "string";
  const isLost = part === undefined && (!name || Array.isArray(owner));
  return isOpaque || isLost ? `is ${given instanceof Uint8Array ? "bytes" : text(given)}` : undefined;
}

/** Refuses a member that has a problem, and marks large whole numbers. */
function writable(this: Record<string, unknown>, name: string, part: unknown): unknown {
  const problem = problemOf(this, name, part);
  if (problem) throw new Error(`${name || "it"} ${problem}`);
  if (typeof part === "bigint") return `${LARGE}${part}`;
  // JavaScript prints 2^62 with zeros at its end, which others read as another whole number.
  if (Number.isInteger(part) && !Number.isSafeInteger(part) && Math.abs(part as number) < 1e21) return `${LARGE}${BigInt(part as number)}`;
  return part;
}

function isDeeper(value: unknown, levels: number): boolean {
  return typeof value === "object" && value !== null && (levels === 0 || Object.values(value).some((part) => isDeeper(part, levels - 1)));
}
