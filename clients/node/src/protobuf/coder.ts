/** Protobuf: after the schema's id come the message's indexes in its file, then its data. */

import { create, createFileRegistry, type DescFile, type DescMessage, fromBinary, isMessage, toBinary } from "@bufbuild/protobuf";
import { BinaryReader, BinaryWriter } from "@bufbuild/protobuf/wire";
import * as wkt from "@bufbuild/protobuf/wkt";

import { InvalidMessage } from "../errors";
import { type Coder, type Dropped, failureOf, HEADER, Mismatch, OnlySource, type Source, UnknownMember } from "../language";
import { BUILT_IN } from "./builtIn";
import { complete } from "./descriptors";
import { checkGenerated } from "./generated";
import { Readers } from "./reader";
import { addWritten, conflict, hasMore, outline } from "./versions";
import { encode, UnknownField } from "./writer";

const BASE64 = /^[A-Za-z0-9+/]+={0,2}$/;
/** Comments, strings, the package, the names of messages, and braces. */
const TOKEN = /\/\/.*|\/\*[^]*?\*\/|"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|\bpackage\s+([\w.]+)\s*;|\bmessage\s+(\w+)\s*(?=\{)|[{}]/g;
const WELL_KNOWN = Object.entries(wkt).flatMap(([name, file]) => (name.startsWith("file_") ? [(file as DescFile).proto] : []));

/** Waits only if it must ask which of several messages is the stream's. */
export function coder(source: Source): Coder | Promise<Coder> {
  if (![source.schema, ...source.shared.values()].every((schema) => BASE64.test(schema))) {
    const cure = "Declare the stream in the catalogue, or run `messaging schema register`";
    if (source.isChosen || source.message !== undefined) throw new OnlySource(`the registry has schema ${source.id} only as Protobuf source. ${cure}`);
    return new ProtobufCoder(source, BASE64.test(source.schema) ? namesOf(described(source.schema, "")) : namesIn(source.schema));
  }
  const files = new Map(WELL_KNOWN.map((file) => [file.name, file]));
  for (const [name, schema] of [...BUILT_IN, ...source.shared]) files.set(name, described(schema, name));
  const main = described(source.schema, "the stream.proto");
  // Each file after its imports. The library's own order is wrong where two files import a third.
  const ordered = new Set<wkt.FileDescriptorProto>();
  const add = (file?: wkt.FileDescriptorProto): void => {
    if (!file || ordered.has(file)) return;
    for (const name of file.dependency) add(files.get(name));
    if (!WELL_KNOWN.includes(file)) complete(file, files);
    ordered.add(file);
  };
  add(main);
  const file = createFileRegistry(create(wkt.FileDescriptorSetSchema, { file: [...ordered] })).getFile(main.name)!;
  const names = namesOf(main);
  if (source.isChosen) return chosen(names, source.isChosen).then((index) => new ProtobufCoder(source, names, file, index));
  if (source.message && !names.includes(source.message)) throw new Error(`it has no message ${source.message}`);
  return new ProtobufCoder(source, names, file, source.message ? names.indexOf(source.message) : 0);
}

async function chosen(names: string[], isChosen: (message: string) => Promise<boolean>): Promise<number> {
  for (const [index, name] of names.entries()) if (index && (await isChosen(name))) return index;
  return 0;
}

class ProtobufCoder implements Coder {
  readonly id: number;
  readonly #prefix: Buffer;
  readonly #readers: Readers;
  readonly #isExact: boolean;
  /** For each reader's message: this file's, if it has fields that the reader lacks. */
  readonly #fuller = new Map<DescMessage, DescMessage | undefined>();
  readonly #conflicts = new Map<ProtobufCoder, string>();

  /** Without a file, it only tells a reader which message the bytes are. */
  constructor(
    { id, header, isLogical, isExact = false }: Source,
    private readonly names: string[],
    private readonly file?: DescFile,
    private readonly index = 0,
  ) {
    this.id = id;
    this.#readers = new Readers(isLogical);
    this.#isExact = isExact;
    this.#prefix = Buffer.concat([header, index ? new BinaryWriter().sint32(1).sint32(index).finish() : Buffer.of(0)]);
  }

  get message(): string | undefined {
    return this.names[this.index];
  }

  /** Fields are found by their numbers, so the reader's schema decodes the bytes itself. */
  read(bytes: Buffer, reader: this): unknown {
    const [name, start] = this.#find(bytes);
    const type = reader.file?.messages[reader.index];
    if (type?.typeName !== name) throw new Mismatch(`it is the message ${name}`);
    const value = reader.#decoded(type, bytes, start);
    const written = reader.id === this.id || this.#isExact ? undefined : this.#fullerThan(type);
    if (written) addWritten(type, written, value, this.#decoded(written, bytes, start));
    return value;
  }

  #decoded(type: DescMessage, bytes: Buffer, start: number): Record<string, unknown> {
    return this.#readers.read(type, bytes, start) as Record<string, unknown>;
  }

  #fullerThan(type: DescMessage): DescMessage | undefined {
    if (!this.#fuller.has(type)) this.#fuller.set(type, this.file?.messages.find((own) => own.typeName === type.typeName && hasMore(type, own)));
    return this.#fuller.get(type);
  }

  /** Nothing in the bytes would show that a number has got another meaning. */
  unreadableBy(reader: this, bytes: Buffer): string {
    if (!this.#conflicts.has(reader)) this.#conflicts.set(reader, conflict(reader.file!.messages[reader.index]!, this.file!.messages[this.index]!));
    return this.#conflicts.get(reader) || failureOf(() => this.read(bytes, reader));
  }

  fingerprint(): string {
    return JSON.stringify([this.index, outline(this.file!.messages[this.index]!)]);
  }

  readAs(bytes: Buffer, generated: unknown): unknown {
    const [name, start] = this.#find(bytes);
    const type = generated as DescMessage | undefined;
    if (type?.kind !== "message" || type.typeName !== name) throw new TypeError(`the message is a ${name}: give its generated schema`);
    return fromBinary(type, bytes.subarray(start));
  }

  write(value: unknown, dropped?: Dropped): Buffer {
    const type = this.file!.messages[this.index];
    try {
      if (!type) throw new Error(`schema ${this.id} has no message`);
      if (!isMessage(value)) return encode(type, value, this.#prefix, dropped);
      checkGenerated(type, value);
      return Buffer.concat([this.#prefix, toBinary(type, value)]);
    } catch (error) {
      throw new (error instanceof UnknownField ? UnknownMember : InvalidMessage)((error as Error).message);
    }
  }

  members(bytes: Buffer): unknown {
    return this.read(bytes, this);
  }

  /** The name of the message in the bytes, and where its data begins. */
  #find(bytes: Buffer): [string, number] {
    if (bytes[HEADER] === 0 && this.names[0]) return [this.names[0], HEADER + 1];
    const input = new BinaryReader(bytes.subarray(HEADER));
    const count = input.sint32();
    const name = this.names[input.sint32()];
    if (!name || count < 1) throw new Error("it names none of its messages");
    if (count > 1) throw new Mismatch(`it is a message inside ${name}`);
    return [name, HEADER + input.pos];
  }
}

function described(schema: string, name: string): wkt.FileDescriptorProto {
  return Object.assign(fromBinary(wkt.FileDescriptorProtoSchema, Buffer.from(schema, "base64")), { name });
}

function namesOf(file: wkt.FileDescriptorProto): string[] {
  return file.messageType.map(({ name }) => (file.package ? `${file.package}.${name}` : name));
}

/** The top-level messages of a source. Java's serializer registers that, and not every registry converts it. */
function namesIn(source: string): string[] {
  const names: string[] = [];
  let [depth, scope] = [0, ""];
  for (const [token, inPackage, message] of source.matchAll(TOKEN)) {
    depth += Number(token === "{") - Number(token === "}");
    if (inPackage && !depth) scope = `${inPackage}.`;
    if (message && !depth) names.push(message);
  }
  return names.map((name) => scope + name);
}
