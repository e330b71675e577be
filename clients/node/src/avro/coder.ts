/** Avro as a language of streams. */

import { Input } from "./binary";
import { type Decode, Decoders } from "./decoder";
import { encode } from "./encoder";
import { InvalidMessage } from "../errors";
import { fingerprint } from "./fingerprint";
import { type Coder, type Dropped, failureOf, HEADER, type Source } from "../language";
import { parse, type Type } from "./schema";
import { fieldOf, isObject } from "../values";

export function coder(source: Source): Coder {
  return new AvroCoder(source);
}

class AvroCoder implements Coder {
  readonly id: number;
  readonly #type: Type;
  readonly #header: Buffer;
  readonly #decoders: Decoders;
  /** Most messages have the same reader as the one before. */
  #last: { reader: AvroCoder; decode: Decode } | undefined;

  constructor({ id, header, schema, shared, isLogical, isExact }: Source) {
    const named = new Map<string, Type>();
    for (const other of shared.values()) parse(other, named);
    this.id = id;
    this.#type = parse(schema, named);
    this.#header = header;
    this.#decoders = new Decoders(isLogical, isExact);
  }

  read(bytes: Buffer, reader: this): unknown {
    const input = new Input(bytes, HEADER);
    if (this.#last?.reader !== reader) this.#last = { reader, decode: this.#decoders.of(this.#type, reader.#type) };
    const value = this.#last.decode(input);
    if (input.at < bytes.length) throw new Error(`${bytes.length - input.at} bytes are left over`);
    return value;
  }

  write(value: unknown, dropped?: Dropped): Buffer {
    return encode(this.#type, value, this.#header, "message", dropped);
  }

  unreadableBy(reader: this, bytes: Buffer): string {
    return failureOf(() => this.read(bytes, reader));
  }

  fingerprint(): string {
    return fingerprint(this.#type);
  }

  writeKey(key: unknown, value: unknown): Buffer {
    const type = this.#type;
    const names = type.kind === "record" ? type.fields.map(({ name }) => name) : undefined;
    const takesNull = (type.kind === "union" ? type.branches : [type]).some(({ kind }) => kind === "null");
    if (takesNull) {
      key ??= null;
    } else if (key === undefined || key === null) {
      if (!names) throw new InvalidMessage("the key is missing, and the stream has a schema for keys: give it as { key }");
      const fields = names.map((name) => [name, isObject(value) ? fieldOf(value, name) : undefined] as const);
      const missing = fields.flatMap(([name, field]) => (field === undefined ? [name] : []));
      if (missing.length) throw new InvalidMessage(`the key needs ${missing.join(", ")}: neither key nor value has it`);
      key = Object.fromEntries(fields);
    } else if (names?.length === 1 && !isObject(key)) {
      key = { [names[0]!]: key };
    }
    return encode(type, key, this.#header, "key");
  }
}
