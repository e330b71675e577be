/** Protobuf: after the schema's id come the message's indexes in its file, then its data. */

import { create, createFileRegistry, type DescFile, type DescMessage, fromBinary, isMessage, toBinary } from "@bufbuild/protobuf";
import { BinaryReader, BinaryWriter } from "@bufbuild/protobuf/wire";
import * as wkt from "@bufbuild/protobuf/wkt";

import { InvalidMessage } from "../errors";
import { type Coder, HEADER, Mismatch, OnlySource, type Source } from "../language";
import { BUILT_IN } from "./builtIn";
import { complete } from "./descriptors";
import { checkGenerated, messageOf, type Read, readerOf } from "./values";

const BASE64 = /^[A-Za-z0-9+/]+={0,2}$/;
/** Comments, strings, the package, the names of messages, and braces. */
const TOKEN = /\/\/.*|\/\*[^]*?\*\/|"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|\bpackage\s+([\w.]+)\s*;|\bmessage\s+(\w+)\s*(?=\{)|[{}]/g;
const WELL_KNOWN = Object.entries(wkt).flatMap(([name, file]) => (name.startsWith("file_") ? [(file as DescFile).proto] : []));

export async function coder(source: Source): Promise<Coder> {
  if (![source.schema, ...source.shared.values()].every((schema) => BASE64.test(schema))) {
    const cure = "Declare the stream in the catalogue, or run `messaging schema register`";
    if (source.isChosen) throw new OnlySource(`the registry has schema ${source.id} only as Protobuf source. ${cure}`);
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
  let index = 0;
  for (const [other, { typeName }] of file.messages.entries()) {
    if (other && !index && (await source.isChosen?.(typeName))) index = other;
  }
  return new ProtobufCoder(source, namesOf(main), file, index);
}

class ProtobufCoder implements Coder {
  readonly id: number;
  readonly #prefix: Buffer;
  readonly #readers = new Map<DescMessage, Read>();
  readonly #isLogical: boolean;

  /** Without a file, it only tells a reader which message the bytes are. */
  constructor(
    { id, header, isLogical }: Source,
    private readonly names: string[],
    private readonly file?: DescFile,
    private readonly index = 0,
  ) {
    this.id = id;
    this.#isLogical = isLogical;
    this.#prefix = Buffer.concat([header, index ? new BinaryWriter().sint32(1).sint32(index).finish() : Buffer.of(0)]);
  }

  /** Fields are found by their numbers, so the reader's schema decodes the bytes itself. */
  read(bytes: Buffer, reader: this): unknown {
    const [name, data] = this.#find(bytes);
    const type = reader.file?.messages[reader.index];
    if (type?.typeName !== name) throw new Mismatch(`it is the message ${name}`);
    return (reader.#readers.get(type) ?? readerOf(type, reader.#readers, this.#isLogical))(fromBinary(type, data, { readUnknownFields: false }));
  }

  readAs(bytes: Buffer, generated: unknown): unknown {
    const [name, data] = this.#find(bytes);
    const type = generated as DescMessage | undefined;
    if (type?.kind !== "message" || type.typeName !== name) throw new TypeError(`the message is a ${name}: give its generated schema`);
    return fromBinary(type, data);
  }

  write(value: unknown): Buffer {
    const type = this.file!.messages[this.index];
    try {
      if (!type) throw new Error(`schema ${this.id} has no message`);
      if (isMessage(value)) checkGenerated(type, value);
      return Buffer.concat([this.#prefix, toBinary(type, isMessage(value) ? value : messageOf(type, value))]);
    } catch (error) {
      throw new InvalidMessage((error as Error).message);
    }
  }

  members(value: unknown): unknown {
    return this.read(this.write(value), this);
  }

  /** The name of the message in the bytes, and its data. */
  #find(bytes: Buffer): [string, Buffer] {
    if (bytes[HEADER] === 0 && this.names[0]) return [this.names[0], bytes.subarray(HEADER + 1)];
    const input = new BinaryReader(bytes.subarray(HEADER));
    const count = input.sint32();
    const name = this.names[input.sint32()];
    if (!name || count < 1) throw new Error("it names none of its messages");
    if (count > 1) throw new Mismatch(`it is a message inside ${name}`);
    return [name, bytes.subarray(HEADER + input.pos)];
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
