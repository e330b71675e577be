/** JSON Schema: after the schema's id comes UTF-8 text, which is validated in both directions. */

import { isUtf8 } from "node:buffer";
import { randomUUID } from "node:crypto";

import Ajv, { type Options, type ValidateFunction } from "ajv";
import Ajv2020 from "ajv/dist/2020";

import { InvalidMessage } from "./errors";
import { type Coder, HEADER, Mismatch, type Source } from "./language";
import { isObject, text } from "./values";

const DEEPEST = 100;
const MAY_BE_LARGE = /\d{16}/;
const STRING_OR_NUMBER = /"(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*/g;
/** Begins the text that stands for a BigInt while JSON is parsed or written. */
const LARGE = randomUUID();
const WRITTEN_LARGE = new RegExp(`"${LARGE}(-?\\d+)"`, "g");

/** Other validators take patterns that JavaScript takes only without the flag for Unicode. */
function regExp(pattern: string, flags: string): RegExp {
  try {
    return new RegExp(pattern, flags);
  } catch {
    return new RegExp(pattern);
  }
}

const OPTIONS: Options = {
  ...{ strict: false, logger: false, validateFormats: false, validateSchema: false, ownProperties: true },
  ...{ ignoreKeywordsWithRef: true, multipleOfPrecision: 9 },
  code: { regExp: Object.assign(regExp, { code: "regExp" }) },
};

export function coder(source: Source): Coder {
  return new JsonCoder(source);
}

class JsonCoder implements Coder {
  readonly id: number;
  readonly #validate: ValidateFunction;
  /** Finds all faults, which takes longer. */
  #explain: ValidateFunction | undefined;
  /** Takes properties that the schema does not know: a newer version may have added them. */
  #open: ValidateFunction | undefined;

  constructor(private readonly source: Source) {
    this.id = source.id;
    this.#validate = compiled(source);
  }

  read(bytes: Buffer, reader: this): unknown {
    const data = bytes.subarray(HEADER);
    if (!isUtf8(data)) throw new Error("it is no UTF-8");
    const json = data.toString();
    const value = this.#valid(json, `it breaks its schema ${this.id}: `);
    if (reader !== this && !reader.#validate(value) && !(reader.#open ??= compiled(reader.source, { isOpen: true }))(value)) {
      throw new Mismatch(faults(reader.#open));
    }
    return MAY_BE_LARGE.test(json) ? exact(json) : value;
  }

  write(value: unknown): Buffer {
    try {
      const json = JSON.stringify(value, writable).replace(WRITTEN_LARGE, "$1");
      this.#valid(json, "");
      return Buffer.concat([this.source.header, Buffer.from(json)]);
    } catch (error) {
      throw error instanceof InvalidMessage ? error : new InvalidMessage(`the message is no JSON: ${(error as Error).message}`);
    }
  }

  #valid(json: string, prefix: string): unknown {
    const value: unknown = JSON.parse(json);
    if (json.length > 2 * DEEPEST && isDeeper(value, DEEPEST)) throw new Error(`it is nested more than ${DEEPEST} deep`);
    if (this.#validate(value)) return value;
    (this.#explain ??= compiled(this.source, { allErrors: true }))(value);
    throw new InvalidMessage(prefix + faults(this.#explain));
  }
}

/** Nothing is fetched: references go by the names of files. */
function compiled({ schema, shared }: Source, { isOpen = false, allErrors = false } = {}): ValidateFunction {
  const isLater = /"\$schema"\s*:\s*"[^"]*\/draft\/20/.test(schema);
  const ajv = isLater ? new Ajv2020({ ...OPTIONS, allErrors, ignoreKeywordsWithRef: false }) : new Ajv({ ...OPTIONS, allErrors });
  const prepared = (json: string): object =>
    JSON.parse(json, (name, part: unknown) => {
      const isName = (name === "$id" || name === "$schema") && typeof part === "string";
      return isName || (isOpen && name === "additionalProperties" && part === false) ? undefined : part;
    });
  ajv.removeKeyword("id");
  for (const [name, json] of shared) ajv.addSchema(prepared(json), name);
  return ajv.compile(prepared(schema));
}

function faults({ errors }: ValidateFunction): string {
  const sentences = (errors ?? []).slice(0, 20).map(({ instancePath, message, params }) => {
    const detail: unknown = params["additionalProperty"] ?? params["allowedValues"];
    return `${instancePath.slice(1).replaceAll("/", ".") || "the message"} ${message}${detail ? `: ${text(detail)}` : ""}`;
  });
  return sentences.join("; ");
}

/** Parses JSON with a BigInt for each whole number beyond 2^53. */
function exact(json: string): unknown {
  const marked = json.replace(STRING_OR_NUMBER, (part) => (/^-?\d+$/.test(part) && !Number.isSafeInteger(Number(part)) ? `"${LARGE}${part}"` : part));
  return JSON.parse(marked, (_, part: unknown) => (typeof part === "string" && part.startsWith(LARGE) ? BigInt(part.slice(LARGE.length)) : part));
}

/** Refuses what JSON would silently write as something else. */
function writable(this: Record<string, unknown>, name: string, part: unknown): unknown {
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
