/** The topics and schemas of a catalogue, in memory. It reads what a producer needs; `messaging schema check` checks the rest. */

import { extname, join, resolve } from "node:path";

import { SettingsError } from "../errors";
import { needing } from "../language";
import { queuesOf } from "../letters";
import type { Registered, Schemas } from "../registry";
import type { SchemaDefinition, StreamHandle } from "../streamHandle";
import { parse as parseAvro, type Type } from "../avro/schema";
import { type Document, type Entry, FILE, plain, readText, using } from "./document";
import type * as jsonFiles from "./jsonFiles";
import { compiledProtobuf, definitionOf, recordedFiles, recordedSchema } from "./schemaFiles";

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

/** Answers a codec's requests. A subject has its recorded versions, and then its file. They are read when they are first needed. */
export class Catalogue implements Schemas {
  readonly topics = new Map<string, Topic>();
  readonly #folder: string;
  readonly #types: Map<string, Entry>;
  readonly #files = new Map<string, { file: string; message?: string | undefined }>();
  /** By id, from 1. */
  readonly #schemas: Registered[] = [];
  /** The present version of each subject. */
  readonly #present = new Map<string, Registered>();
  readonly #recorded = new Map<string, Registered>();

  /** Without a folder, it knows only the handles that are added. */
  constructor(folder?: string, document?: Document) {
    this.#folder = resolve(folder ?? "");
    this.#types = document?.types ?? new Map<string, Entry>();
    if (!document) return;
    for (const [name, entry] of document.topics) this.topics.set(name, topicOf(entry, true));
    for (const [name, entry] of document.streams) this.#addStream(name, entry);
    const files = [...this.#types.keys(), ...[...this.#files.values()].map(({ file }) => file)];
    const faults = files.filter((file) => !SCHEMA_FILE.test(file)).map((file) => `${file} must be the path of an .avsc, .proto or .json file below its folder, with / and without ..`);
    if (!this.topics.size) faults.push("it must name at least one stream or topic");
    if (faults.length) throw new SettingsError(`${join(this.#folder, FILE)}: ${faults.join("; ")}`);
  }

  /** Declares a handle's topics, unless the catalogue has them. */
  add({ definition: { name, value, queues = [], settings = {} } }: StreamHandle): void {
    if (this.topics.has(name)) return;
    const topic = topicOf({ cleanup: settings["cleanup.policy"] ?? "delete", settings }, !value);
    this.#addTopics(name, topic, queues);
  }

  idOf(schema: SchemaDefinition): number {
    return this.#add(schema).id;
  }

  // eslint-disable-next-line @typescript-eslint/require-await -- a file that cannot be used must reject
  async version(subject: string, number: number | "latest"): Promise<Registered | undefined> {
    const declared = this.#files.get(subject);
    if (!declared) return this.#present.get(subject);
    const history = recordedFiles(this.#folder, subject);
    const file = number === "latest" ? undefined : history[number - 1];
    if (file) {
      if (!this.#recorded.has(file)) this.#recorded.set(file, this.#add(using(this.#folder, file, () => recordedSchema(file, this.#text(file)))));
      return this.#recorded.get(file);
    }
    if (!this.#present.has(subject)) using(this.#folder, declared.file, () => this.#load(subject, declared.file, declared.message));
    return { ...this.#present.get(subject)!, version: history.length + 1 };
  }

  versions(subject: string): Promise<number[]> {
    const count = this.#files.has(subject) ? recordedFiles(this.#folder, subject).length + 1 : 0;
    return Promise.resolve(Array.from({ length: count }, (_, index) => index + 1));
  }

  /** A shared type's version is its id. */
  referenced(_: string, version: number): Promise<Registered | undefined> {
    return this.byId(version);
  }

  byId(id: number): Promise<Registered | undefined> {
    return Promise.resolve(this.#schemas[id - 1]);
  }

  #addStream(name: string, entry: Entry): void {
    this.#addTopics(name, topicOf(entry, false), queuesOf(name).slice(0, QUEUE_COUNTS[entry.deadLetters?.queues?.toLowerCase() ?? "all"]));
    this.#files.set(`${name}-value`, { file: plain(entry.value ?? `streams.${name}.value`), message: entry.message });
    if (entry.key !== "string") this.#files.set(`${name}-key`, { file: plain(entry.key ?? `streams.${name}.key`) });
  }

  #addTopics(name: string, topic: Topic, queues: readonly string[]): void {
    this.topics.set(name, topic);
    for (const queue of queues) this.topics.set(queue, { ...topic, isCompacted: false, largestBytes: topic.largestBytes + HEADERS_BYTES });
  }

  #load(subject: string, file: string, message: string | undefined): void {
    const schema = this.#schemaOf(file, message);
    const registered = this.#add(schema);
    this.#present.set(subject, registered);
    // A registry names a Protobuf stream's message by such a subject.
    if (schema.message) this.#present.set(subject.replace(/value$/, schema.message), registered);
  }

  #schemaOf(file: string, message: string | undefined): SchemaDefinition {
    const source = this.#text(file);
    const others = [...this.#types].filter(([type]) => extname(type) === extname(file));
    if (file.endsWith(".json")) {
      const shared = new Map(others.map(([type, entry]) => [type, { ...entry, text: this.#text(type) }]));
      // eslint-disable-next-line @typescript-eslint/no-require-imports -- only JSON Schema needs its package
      const { schema, types } = needing("ajv", () => require("./jsonFiles") as typeof jsonFiles).linked(file, source, shared);
      return definitionOf("JSON", schema, types);
    }
    const shared = new Map(others.filter(([type]) => type !== file).map(([type]) => [type, this.#text(type)]));
    if (file.endsWith(".proto")) return compiledProtobuf(file, shared.set(file, source), message);
    return definitionOf("AVRO", source, avroOrder(source, shared).map((type) => [type, shared.get(type)!]));
  }

  #add({ type, schema, references = [] }: SchemaDefinition): Registered {
    const types = references.map((other) => ({ name: other.name, subject: other.subject, version: this.#add(other).id }));
    const registered = { id: this.#schemas.length + 1, schemaType: type, schema, references: types };
    this.#schemas.push(registered);
    return registered;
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
