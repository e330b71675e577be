/** JSON Schema: after the schema's id comes UTF-8 text, which is validated in both directions. */

import { isUtf8 } from "node:buffer";

import type { ValidateFunction } from "ajv";

import { InvalidMessage } from "../errors";
import { compiled, passes } from "./validation";
import { type Dialect, DIALECTS, exact, judged, LARGE, MAY_BE_LARGE, withWholeCharacters } from "./values";
import { type Coder, HEADER, Mismatch, type Source } from "../language";
import { isObject, text } from "../values";

const DEEPEST = 100;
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

  constructor(private readonly source: Source) {
    this.id = source.id;
    this.#validate = compiled(source, "current");
  }

  read(bytes: Buffer, reader: this): unknown {
    const data = bytes.subarray(HEADER);
    if (!isUtf8(data)) throw new Error("it is not valid UTF-8");
    const json = data.toString();
    const value = parsed(json);
    const holder = judged(json, value, "current");
    if (!passes(this.#validate, holder) && !this.#takes(json, value, [false])) {
      throw new InvalidMessage(`it breaks its schema ${this.id}: ${this.#faults(holder)}`);
    }
    if (reader !== this && !passes(reader.#validate, holder) && !reader.#takes(json, value, [true, false])) {
      throw new Mismatch(faults(reader.#validator("current", true)));
    }
    return MAY_BE_LARGE.test(json) ? exact(json) : value;
  }

  write(value: unknown): Buffer {
    try {
      const json = JSON.stringify(value, writable).replace(WRITTEN_LARGE, "$1");
      if (withWholeCharacters(json) !== json) throw new Error("a text has half of a character, which UTF-8 cannot hold");
      const holder = judged(json, parsed(json), "current");
      if (!passes(this.#validate, holder)) throw new InvalidMessage(this.#faults(holder));
      return Buffer.concat([this.source.header, Buffer.from(json)]);
    } catch (error) {
      throw error instanceof InvalidMessage ? error : new InvalidMessage(`the message is not valid JSON: ${(error as Error).message}`);
    }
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

function parsed(json: string): unknown {
  const value: unknown = JSON.parse(json);
  if (json.length > 2 * DEEPEST && isDeeper(value, DEEPEST)) throw new Error(`it is nested more than ${DEEPEST} deep`);
  return value;
}

function faults({ errors }: ValidateFunction): string {
  const sentences = (errors ?? []).slice(0, 20).map(({ instancePath, message, params }) => {
    const detail: unknown = params["additionalProperty"];
    return `${instancePath.slice(1).replaceAll("/", ".") || "the message"} ${message}${detail ? `: ${text(detail)}` : ""}`;
  });
  return sentences.join("; ");
}

/** Refuses what JSON would silently write as something else. */
function writable(this: Record<string, unknown>, name: string, part: unknown): unknown {
  if (typeof part === "bigint" && (part >= TOO_LARGE || -part >= TOO_LARGE)) throw new Error(`${name || "it"} has more than ${MOST_DIGITS} digits`);
  if (typeof part === "bigint") return `${LARGE}${part}`;
  // JavaScript prints 2^62 with zeros at its end, which others read as another whole number.
  if (Number.isInteger(part) && !Number.isSafeInteger(part) && Math.abs(part as number) < 1e21) return `${LARGE}${BigInt(part as number)}`;
  const given = this[name];
  const isOpaque = typeof given === "object" && given !== null && !Array.isArray(given) && !isObject(given) && typeof part !== "string";
  const isLost = (typeof part === "number" && !Number.isFinite(part)) || (part === undefined && (!name || Array.isArray(this)));
  if (isOpaque || isLost) throw new Error(`${name || "it"} is ${given instanceof Uint8Array ? "bytes" : text(given)}`);
  return part;
}

function isDeeper(value: unknown, levels: number): boolean {
  return typeof value === "object" && value !== null && (levels === 0 || Object.values(value).some((part) => isDeeper(part, levels - 1)));
}
