/** The topics and schemas of a catalogue, in memory. It reads what a producer needs; `messaging schema check` checks the rest. */

import { extname, join, resolve } from "node:path";

import type { Schemas } from "../codec";
import { SettingsError } from "../errors";
import { needing } from "../language";
import { queuesOf } from "../letters";
import type { Registered } from "../registry";
import { parse as parseAvro, type Type } from "../avro/schema";
import { type Document, type Entry, FILE, plain, readText, using } from "./document";
import type * as jsonFiles from "./jsonFiles";
import type * as protobuf from "./protobuf";

const LARGEST_BYTES = 1024 * 1024 + 12;
/** How much larger a dead letter may be than its original. */
const HEADERS_BYTES = 16 * 1024;
const QUEUE_COUNTS: Record<string, number> = { general: 1, none: 0 };
const SCHEMA_FILE = /^(((?!\.\.?\/)[^/\\]+\/)*[^/\\]+\.(avsc|json)|(\w[\w.-]*\/)*[\w.-]+\.proto)$/;

export interface Topic {
  isPlain: boolean;
  isCompacted: boolean;
  largestBytes: number;
}

/** Answers a codec's requests. Each subject has one version: its file, which is read when it is first needed. */
export class Catalogue implements Schemas {
  readonly topics = new Map<string, Topic>();
  readonly #folder: string;
  readonly #types: Map<string, Entry>;
  readonly #files = new Map<string, { file: string; message?: string | undefined }>();
  readonly #registered = new Map<string, Registered>();

  constructor(folder: string, document: Document) {
    this.#folder = resolve(folder);
    this.#types = document.types;
    for (const [name, entry] of document.topics) this.topics.set(name, topicOf(entry, true));
    for (const [name, entry] of document.streams) this.#addStream(name, entry);
    const files = [...this.#types.keys(), ...[...this.#files.values()].map(({ file }) => file)];
    const faults = files.filter((file) => !SCHEMA_FILE.test(file)).map((file) => `${file} must be the path of an .avsc, .proto or .json file below its folder, with / and without ..`);
    if (!this.topics.size) faults.push("it must name at least one stream or topic");
    if (faults.length) throw new SettingsError(`${join(this.#folder, FILE)}: ${faults.join("; ")}`);
  }

  async version(subject: string): Promise<Registered | undefined> {
    const declared = this.#files.get(subject);
    if (declared && !this.#registered.has(subject)) using(this.#folder, declared.file, () => this.#load(subject, declared.file, declared.message));
    return await this.referenced(subject);
  }

  referenced(subject: string): Promise<Registered | undefined> {
    return Promise.resolve(this.#registered.get(subject));
  }

  byId(id: number): Promise<Registered | undefined> {
    return Promise.resolve([...this.#registered.values()][id - 1]);
  }

  #addStream(name: string, entry: Entry): void {
    const topic = topicOf(entry, false);
    this.topics.set(name, topic);
    for (const queue of queuesOf(name).slice(0, QUEUE_COUNTS[entry.deadLetters?.queues?.toLowerCase() ?? "all"])) {
      this.topics.set(queue, { ...topic, isCompacted: false, largestBytes: topic.largestBytes + HEADERS_BYTES });
    }
    this.#files.set(`${name}-value`, { file: plain(entry.value ?? `streams.${name}.value`), message: entry.message });
    if (entry.key !== "string") this.#files.set(`${name}-key`, { file: plain(entry.key ?? `streams.${name}.key`) });
  }

  #load(subject: string, file: string, message: string | undefined): void {
    const source = this.#text(file);
    const others = [...this.#types.keys()].filter((type) => type !== file && extname(type) === extname(file));
    const shared = new Map(others.map((type) => [type, this.#text(type)]));
    if (file.endsWith(".proto")) return this.#loadProtobuf(subject, file, shared.set(file, source), message);
    if (file.endsWith(".json")) return this.#loadJson(subject, file, source);
    for (const [type, schema] of shared) this.#register(type, "AVRO", schema, []);
    this.#register(subject, "AVRO", source, avroOrder(source, shared));
  }

  #loadJson(subject: string, file: string, source: string): void {
    const entries = [...this.#types].filter(([type]) => type.endsWith(".json"));
    const shared = new Map(entries.map(([type, entry]) => [type, { ...entry, text: this.#text(type) }]));
    // eslint-disable-next-line @typescript-eslint/no-require-imports -- only JSON Schema needs its package
    const { schema, types } = needing("ajv", () => require("./jsonFiles") as typeof jsonFiles).linked(file, source, shared);
    for (const [name, text] of types) this.#register(name, "JSON", text, []);
    this.#register(subject, "JSON", schema, [...types.keys()]);
  }

  #loadProtobuf(subject: string, file: string, sources: Map<string, string>, message: string | undefined): void {
    // eslint-disable-next-line @typescript-eslint/no-require-imports -- only Protobuf needs its packages
    const files = needing("@bufbuild/protobuf", () => require("./protobuf") as typeof protobuf).compile(file, sources);
    const { schema, imports, messages } = files.get(file)!;
    const chosen = messages.find((name) => (message ? [name, name.split(".").at(-1)].includes(message) : messages.length === 1));
    if (!chosen) throw new Error(`the stream's \`message\` is ${message ?? "missing"}, and must be one of ${messages.join(", ")}`);
    for (const [name, other] of files) this.#register(name, "PROTOBUF", other.schema, other.imports);
    for (const name of [subject, subject.replace(/value$/, chosen)]) this.#register(name, "PROTOBUF", schema, imports);
  }

  #register(subject: string, schemaType: string, schema: string, types: string[]): void {
    if (this.#registered.has(subject)) return;
    const references = types.map((name) => ({ name, subject: name, version: 1 }));
    this.#registered.set(subject, { id: this.#registered.size + 1, version: 1, schemaType, schema, references });
  }

  #text(file: string): string {
    return readText(this.#folder, file);
  }
}

function topicOf({ cleanup, inherit, settings }: Entry, isPlain: boolean): Topic {
  const isCompacted = String(cleanup).toLowerCase().includes("compact") && !inherit?.includes("cleanup.policy");
  const largestBytes = Number(String(settings?.["max.message.bytes"]).replaceAll("_", "")) || LARGEST_BYTES;
  return { isPlain, isCompacted, largestBytes };
}

/** The shared types, each after those that it names. Throws if the schema cannot be parsed with them. */
function avroOrder(source: string, shared: Map<string, string>): string[] {
  const ordered = new Set<string>();
  let named = new Map<string, Type>();
  for (let before = -1; ordered.size > before; ) {
    before = ordered.size;
    for (const [file, schema] of [...shared].filter(([name]) => !ordered.has(name))) {
      const withThis = new Map(named);
      try {
        parseAvro(schema, withThis);
      } catch {
        continue; // a type that it names may come later
      }
      named = withThis;
      ordered.add(file);
    }
  }
  parseAvro(source, named);
  return [...ordered];
}
