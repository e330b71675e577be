/** Turns a catalogue's schema files and recorded versions into the form that a handle has. */

import { globSync } from "node:fs";
import { join } from "node:path";

import { needing } from "../language";
import type { SchemaDefinition } from "../streamHandle";
import type * as protobuf from "./protobuf";

/** How `messaging schema record` adds the shared types and the stream's message to a Protobuf file. */
const SAVED_PART = /\n\/\/\/\/ (import|message) (\S+)\n((?:\/\/\|.*\n)*)/g;
/** Where it puts the shared types of a JSON Schema. */
const SAVED_TYPES = "x-shared-types";

/** `shared` has the names and texts of the shared types, each after those that it uses. */
export function definitionOf(type: SchemaDefinition["type"], schema: string, shared: Iterable<readonly [string, string]> = []): SchemaDefinition {
  return { type, schema, references: [...shared].map(([name, text]) => ({ name, subject: name, type, schema: text })) };
}

/** `sources` has the file and the shared types, by their paths. A file with one message needs no `message`. */
export function compiledProtobuf(file: string, sources: Map<string, string>, message: string | undefined): SchemaDefinition {
  // eslint-disable-next-line @typescript-eslint/no-require-imports -- only Protobuf needs its packages
  const files = needing("@bufbuild/protobuf", () => require("./protobuf") as typeof protobuf).compile(file, sources);
  const { schema, messages } = files.get(file)!;
  const chosen = messages.find((name) => (message ? [name, name.split(".").at(-1)].includes(message) : messages.length === 1));
  if (!chosen) throw new Error(`the stream's \`message\` is ${message ?? "missing"}, and must be one of ${messages.join(", ")}`);
  const shared = [...files].filter(([name]) => name !== file && sources.has(name)).map(([name, other]) => [name, other.schema] as const);
  return { ...definitionOf("PROTOBUF", schema, shared), message: chosen };
}

/** The paths of a subject's recorded versions below the catalogue's folder, the oldest first. */
export function recordedFiles(folder: string, subject: string): string[] {
  const names = globSync("[1-9]*.{avsc,json,proto}", { cwd: join(folder, "history", subject) });
  return names.sort((one, other) => parseInt(one) - parseInt(other)).map((name) => `history/${subject}/${name}`);
}

/** A recorded version includes its shared types, as they were then. */
export function recordedSchema(file: string, text: string): SchemaDefinition {
  if (file.endsWith(".avsc")) return definitionOf("AVRO", text);
  if (file.endsWith(".json")) {
    const document = JSON.parse(text, keepNumbers) as { [SAVED_TYPES]?: object } | null;
    const shared = Object.entries(document?.[SAVED_TYPES] ?? {}).map(([name, type]) => [name, JSON.stringify(type)] as const);
    return definitionOf("JSON", shared.length ? JSON.stringify({ ...document, [SAVED_TYPES]: undefined }) : text, shared);
  }
  const source = text.replaceAll("\r\n", "\n");
  const sources = new Map([["recorded.proto", source.replace(SAVED_PART, "")]]);
  let message: string | undefined;
  for (const [, kind, name = "", lines = ""] of source.matchAll(SAVED_PART)) {
    if (kind === "import") sources.set(name, lines.replace(/^\/\/\|/gm, ""));
    else message = name;
  }
  return compiledProtobuf("recorded.proto", sources, message);
}

/** Parsing would round large numbers. */
function keepNumbers(_: string, value: unknown, context?: { source?: string }): unknown {
  return typeof value === "number" ? (JSON as unknown as { rawJSON(text?: string): unknown }).rawJSON(context?.source) : value;
}
