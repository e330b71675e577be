/** Decodes Avro data of one schema as values of another, by the specification's rules of schema resolution. */

import { Input } from "./binary";
import { encodedDefault } from "./encoder";
import { Mismatch } from "../language";
import { fromStored } from "./logical";
import { type Enum, logicalOf, nameOf, type RecordType, shortName, type Type, type Union } from "./schema";
import { Branch, classOf, compiled, isWrapped, setOwn } from "../values";

export type Decode = (input: Input) => unknown;

const PRIMITIVES: Record<string, Decode> = {
  null: () => null,
  boolean: (input) => input.byte() !== 0,
  int: (input) => input.int(),
  long: (input) => input.long(),
  float: (input) => input.float(),
  double: (input) => input.double(),
  bytes: (input) => input.fixed(input.int()),
  string: (input) => input.string(),
};
/** By the writer's type, then the reader's. */
const PROMOTIONS: Record<string, Record<string, Decode>> = {
  int: { long: (input) => input.int(), float: (input) => Math.fround(input.int()), double: (input) => input.int() },
  long: { float: (input) => nearestFloat(input.long()), double: (input) => Number(input.long()) },
  float: { double: (input) => input.float() },
  string: { bytes: PRIMITIVES["bytes"]! },
  bytes: { string: (input) => input.fixed(input.int()).toString() },
};

/** Makes the functions that decode. They throw a Mismatch only for data that needs what the reader's schema lacks. */
export class Decoders {
  readonly #known = new WeakMap<Type, Map<Type, Decode>>();

  /** With `isLogical`, decimals are text, and dates and times are Dates. Unless `isExact`, records keep the fields that only the writer has. */
  constructor(
    private readonly isLogical: boolean,
    private readonly isExact = false,
  ) {}

  of(writer: Type, reader: Type): Decode {
    const known = this.#known.get(writer) ?? new Map<Type, Decode>();
    let decoder = known.get(reader);
    if (decoder) return decoder;
    this.#known.set(writer, known.set(reader, (input) => decoder!(input))); // a record may contain itself
    const stored = this.#stored(writer, reader);
    const wanted = this.isLogical && writer.kind !== "union" && logicalOf(reader);
    // The data keeps the scale or the unit that it was written with.
    const logical = wanted && (logicalOf(writer)?.kind === wanted.kind ? logicalOf(writer) : wanted);
    decoder = logical ? (input) => fromStored(logical, stored(input)) : stored;
    known.set(reader, decoder);
    return decoder;
  }

  #stored(writer: Type, reader: Type): Decode {
    if (writer.kind === "union") return chosen(writer.branches.map((branch) => this.of(branch, reader)));
    if (reader.kind === "union") return this.#branch(writer, reader);
    if (writer.kind !== reader.kind) return PROMOTIONS[writer.kind]?.[reader.kind] ?? mismatch(writer, reader);
    if (!closeness(writer, reader)) return mismatch(writer, reader);
    switch (writer.kind) {
      case "record":
        return this.#record(writer, this.isExact ? (reader as RecordType) : withWritten(reader as RecordType, writer));
      case "enum":
        return symbols(writer, reader as Enum);
      case "fixed":
        return (input) => input.fixed(writer.size);
      case "array":
        return array(this.of(writer.items, (reader as typeof writer).items), writer.items);
      case "map":
        return map(this.of(writer.items, (reader as typeof writer).items));
      default:
        return PRIMITIVES[writer.kind]!;
    }
  }

  /** Takes the branch of the same type, and only without one the first that the value can be promoted to. */
  #branch(writer: Type, reader: Union): Decode {
    const ranks = reader.branches.map((branch) => closeness(writer, branch));
    const best = Math.max(0, ...ranks);
    const branch = best ? reader.branches[ranks.indexOf(best)] : reader.branches.find(({ kind }) => PROMOTIONS[writer.kind]?.[kind]);
    if (!branch) return mismatch(writer, reader);
    const decode = this.of(writer, branch);
    const name = nameOf(branch);
    return isWrapped(reader) && branch.kind !== "null" ? (input) => new Branch(name, decode(input)) : decode;
  }

  /** Compiles a function for the record, which V8 optimises better than a loop over its fields. */
  #record(writer: RecordType, reader: RecordType): Decode {
    const written = new Map(writer.fields.map((field) => [field.name, field]));
    const sources = reader.fields.map(({ name, aliases }) => [name, ...aliases].map((known) => written.get(known)).find(Boolean));
    const steps: Decode[] = [];
    const call = (decode: Decode): string => `step${steps.push(decode) - 1}(input)`;
    const lines = writer.fields.map((field) => {
      const places = sources.flatMap((source, place) => (source === field ? [place] : []));
      const reads = places.map((place) => `const v${place} = ${call(this.of(field.type, reader.fields[place]!.type))};`);
      if (reads.length > 1) return `at = input.at; ${reads.join(" input.at = at; ")}`;
      return reads[0] ?? `${call(this.of(field.type, field.type))};`;
    });
    const values = reader.fields.map((field, place) => {
      if (sources[place]) return `v${place}`;
      const bytes = encodedDefault(field);
      if (!bytes) return call(refusal(`it has no field ${field.name}, and ${reader.name} has no default for it`));
      const decode = this.of(field.type, field.type);
      return call(() => decode(new Input(bytes, 0)));
    });
    const source = `const [${steps.map((_, place) => `step${place}`).join()}] = steps;
      return (input) => {
        const start = input.at;
        let at;
        ${lines.join("\n")}
        if (input.at === start) input.countEmpty();
        return new Record(${values.join()});
      };`;
    return compiled(source, { Record: classOf(reader), steps }) as Decode;
  }
}

/** The reader's record, followed by the fields whose names only the writer has. */
function withWritten(reader: RecordType, writer: RecordType): RecordType {
  const names = new Set(reader.fields.map(({ name }) => name));
  const more = writer.fields.filter(({ name }) => !names.has(name));
  return more.length ? { ...reader, fields: [...reader.fields, ...more] } : reader;
}

/** How well two types match without promotion: by full name best, then by alias, then by name; 0 if not at all. */
function closeness(writer: Type, reader: Type): number {
  if (writer.kind !== reader.kind) return 0;
  if (!("name" in writer && "name" in reader)) return 1;
  if (writer.kind === "fixed" && reader.kind === "fixed" && writer.size !== reader.size) return 0;
  if (writer.name === reader.name) return 4;
  if (reader.aliases.includes(writer.name)) return 3;
  if (shortName(writer.name) === shortName(reader.name)) return 2;
  return reader.aliases.map(shortName).includes(shortName(writer.name)) ? 1 : 0;
}

function mismatch(writer: Type, reader: Type): Decode {
  const wanted = reader.kind === "union" ? reader.branches.map(nameOf).join(" or ") : nameOf(reader);
  return refusal(`it has ${nameOf(writer)} in place of ${wanted}`);
}

function refusal(reason: string): Decode {
  return () => {
    throw new Mismatch(reason);
  };
}

/** Reads the number of a branch or symbol, then goes on with its function. */
function chosen(choices: Decode[]): Decode {
  return (input) => {
    const number = input.int();
    const decode = choices[number];
    if (!decode) throw new Error(`${number} is none of ${choices.length} symbols or branches`);
    return decode(input);
  };
}

function symbols(writer: Enum, reader: Enum): Decode {
  const known = new Set(reader.symbols);
  return chosen(
    writer.symbols.map((written) => {
      const symbol = known.has(written) ? written : reader.default;
      return symbol === undefined ? refusal(`${reader.name} has no symbol ${written}`) : () => symbol;
    }),
  );
}

function array(decodeItem: Decode, item: Type): Decode {
  // Records count themselves.
  const isEmpty = item.kind === "null" || (item.kind === "fixed" && !item.size);
  return (input) => {
    const items = [];
    for (let count = input.block(); count; count = count - 1 || input.block()) {
      items.push(decodeItem(input));
      if (isEmpty) input.countEmpty();
    }
    return items;
  };
}

function map(decodeItem: Decode): Decode {
  return (input) => {
    const items = {};
    for (let count = input.block(); count; count = count - 1 || input.block()) setOwn(items, input.string(), decodeItem(input));
    return items;
  };
}

/** Rounds once: by way of a double, a large number would be rounded twice. */
function nearestFloat(number: number | bigint): number {
  if (typeof number === "number") return Math.fround(number);
  return Math.fround(Number(number & 0x7ffn ? (number & ~0x7ffn) | 0x800n : number));
}
