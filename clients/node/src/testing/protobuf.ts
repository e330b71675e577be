/** Compiles a catalogue's Protobuf files with buf. On a platform, the registry has them compiled. */

import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";

import { fromBinary, toBinary } from "@bufbuild/protobuf";
import * as wkt from "@bufbuild/protobuf/wkt";

import { needing } from "../language";
import { BUILT_IN } from "../protobuf/builtIn";

export interface Compiled {
  /** The descriptor as base64. */
  schema: string;
  /** The full names of its top-level messages. */
  messages: string[];
}

/** By the sources: each test may make its own producer, and the compiler is a process. */
const CACHE = new Map<string, Map<string, Compiled>>();

/** Compiles a file and what it imports. `sources` has it and the shared types, by their paths. */
export function compile(file: string, sources: Map<string, string>): Map<string, Compiled> {
  const key = JSON.stringify([file, ...sources]);
  const files = CACHE.get(key) ?? new Map(build(file, sources).map((descriptor) => [descriptor.name, compiled(descriptor)]));
  CACHE.set(key, files);
  return files;
}

function compiled(file: wkt.FileDescriptorProto): Compiled {
  return {
    schema: Buffer.from(toBinary(wkt.FileDescriptorProtoSchema, file)).toString("base64"),
    messages: file.messageType.map(({ name }) => (file.package ? `${file.package}.${name}` : name)),
  };
}

function build(file: string, sources: Map<string, string>): wkt.FileDescriptorProto[] {
  const buf = needing("@bufbuild/buf", () => require.resolve("@bufbuild/buf/bin/buf"));
  // Its installation may replace the script by the program itself.
  const [program, ...script] = readFileSync(buf).toString("latin1", 0, 2) === "#!" ? [process.execPath, buf] : [buf];
  const builtIn = [...BUILT_IN].map(([name, descriptor]) => [name, outline(descriptor)] as const);
  const folder = mkdtempSync(join(tmpdir(), "messaging-protobuf-"));
  try {
    for (const [name, source] of [...builtIn, ...sources]) {
      mkdirSync(dirname(join(folder, name)), { recursive: true });
      writeFileSync(join(folder, name), source);
    }
    const flags = ["--config", '{"version":"v2"}', "--path", file, "--as-file-descriptor-set", "--exclude-source-info", "-o", "set.binpb"];
    const env = { ...process.env, BUF_CACHE_DIR: join(folder, ".cache") };
    const { status, stdout, stderr, error } = spawnSync(program, [...script, "build", ...flags], { cwd: folder, env, encoding: "utf8" });
    if (status !== 0) throw error ?? new Error((stdout + stderr).trim());
    return fromBinary(wkt.FileDescriptorSetSchema, readFileSync(join(folder, "set.binpb"))).file;
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** As much source of a built-in file as its importers need: buf imports no descriptors. The codec uses the real one. */
function outline(descriptor: string): string {
  const file = fromBinary(wkt.FileDescriptorProtoSchema, Buffer.from(descriptor, "base64"));
  return [
    `syntax = "proto3"; package ${file.package};`,
    ...file.dependency.map((name) => `import "${name}";`),
    ...file.extension.map((field) => `extend ${field.extendee} { ${fieldSource(field)} }`),
    typesSource(file.messageType, file.enumType),
  ].join("\n");
}

function typesSource(messages: wkt.DescriptorProto[], enums: wkt.EnumDescriptorProto[]): string {
  return [
    ...messages.map(({ name, field, nestedType, enumType }) => `message ${name} { ${field.map(fieldSource).join(" ")} ${typesSource(nestedType, enumType)} }`),
    ...enums.map(({ name, value }) => `enum ${name} { ${value.map((symbol) => `${symbol.name} = ${symbol.number};`).join(" ")} }`),
  ].join("\n");
}

function fieldSource({ label, typeName, type, name, number }: wkt.FieldDescriptorProto): string {
  const repeated = label === wkt.FieldDescriptorProto_Label.REPEATED ? "repeated " : "";
  return `${repeated}${typeName || wkt.FieldDescriptorProto_Type[type].toLowerCase()} ${name} = ${number};`;
}
