/**
 * Bytes into values by the registry's schemas: first the schema is fetched, then the bytes are read. What fails in
 * the first step is the registry's affair and says nothing about the message; what fails in the second is the message's.
 */

import { coderOf, headerOf } from "./coders";
import { type Encoded, plainMessage, textOfKey, withKey } from "./encoding";
import { InvalidMessage, RegistryError, SettingsError, Unreadable } from "./errors";
import { coderOfHandle, registeredCoder } from "./handleSchemas";
import { type Coder, HEADER, Mismatch, OnlySource, type Source, Uncompilable, Unusable } from "./language";
import { streamOf } from "./letters";
import { UNLESS_RECOVERING } from "./refusals";
import { isForbidden, type Registered, Registry, type RegistrySettings, type Schemas } from "./registry";
import type { StreamHandle } from "./streamHandle";
import { subjectsOf } from "./subjects";
import { isObject, snapshot } from "./values";
import { Versions, type Written } from "./versions";

const WITHOUT_ID =
  "The producer probably writes Avro, Protobuf or JSON without a schema id. Give it a Schema Registry serializer, or one of the platform's clients: see docs/reference/schemas.md#other-serializers";
const OUTDATED_HANDLE = "If the stream has that schema, run `messaging generate` again, deploy this consumer, and replay the message";
/** Milliseconds in which a schema that is not there yet may appear: registries of several nodes lag. */
export const PATIENCE = 2_000;
/** Milliseconds for which it is then taken for absent. */
export const MEMORY = 60_000;

/** The newest schema of a subject; one without any is asked for again. */
interface Newest {
  schema: Promise<Coder | undefined>;
  until: number;
  /** What `schema` has resolved to. */
  found?: Coder | undefined;
}

export class Codec {
  readonly #registry: Schemas;
  readonly #schemas = new Map<number, Coder>();
  readonly #newest = new Map<string, Newest>();
  readonly #versions = new Map<string, Versions>();
  /** The handle whose schemas take the place of the newest, and whether they need their ids. */
  #handle: StreamHandle | undefined;
  #isWriter = false;
  readonly #writers = new WeakMap<StreamHandle, Codec>();
  readonly #readers = new Map<string, Coder | undefined>();
  readonly #absent = new Map<number, string>();
  /** Why the schemas with these ids could not be used when they were last fetched. */
  readonly #unusable = new Map<number, string>();
  /** The language of each schema that was fetched, by its id. */
  readonly #languages = new Map<number, string>();
  #absentSince = -Infinity;

  constructor(
    registry: RegistrySettings | Schemas,
    private readonly now: () => number = () => performance.now(),
    /** Whether decimals are read as text, and dates and times as Dates. */
    private readonly isLogical = false,
    /** Ends the wait for a registry that limits its clients. */
    stopped?: AbortSignal,
  ) {
    this.#registry = "byId" in registry ? registry : new Registry(registry, stopped);
  }

  /** A codec that reads exactly the fields of a handle, with logical types. It asks the registry only for the writers' schemas. */
  readerOf(handle: StreamHandle): Codec {
    const codec = new Codec(this.#registry, this.now, true);
    codec.#handle = handle;
    return codec;
  }

  /** A codec that writes by a handle's schemas, and by no others. */
  writerOf(handle: StreamHandle): Codec {
    let codec = this.#writers.get(handle);
    if (!codec) {
      this.#writers.set(handle, (codec = this.readerOf(handle)));
      codec.#isWriter = true;
    }
    return codec;
  }

  /** The schema that a subject had when it was first seen; undefined if there is none yet. */
  newest(subject: string): Promise<Coder | undefined> {
    return this.#current(subject).schema;
  }

  #current(subject: string): Newest {
    const known = this.#newest.get(subject);
    return known && (known.until === Infinity || this.now() < known.until) ? known : this.#ask(subject, known);
  }

  #ask(subject: string, known: Newest | undefined): Newest {
    const asked = this.#handle
      ? this.#ofHandle(this.#handle, subject)
      : this.#registry.version(subject, "latest").then((found) => found && this.#ofSubject(subject, found));
    // Until there is another answer, the last one holds: a registry that is away stops no producer.
    const newest: Newest = { schema: asked, until: Infinity, ...(known && !this.#handle && { schema: known.schema, found: known.found }) };
    this.#newest.set(subject, newest);
    const again = (): void => void (newest.until = this.now() + PATIENCE);
    asked.then(
      (schema) => {
        Object.assign(newest, { schema: asked, found: schema });
        if (!schema && !this.#handle) again();
      },
      (error: unknown) => {
        // A handle's schema is not deployed yet: each message until then would fetch all versions.
        if (this.#handle && error instanceof SettingsError) newest.until = this.now() + PATIENCE;
        else if (known && !this.#handle) again();
        else this.#newest.delete(subject);
      },
    );
    return newest;
  }

  /** Rejects if the registry does not let this client read a subject. */
  async checkLogin(subject: string): Promise<void> {
    await this.#registry.versions(subject);
  }

  /** Fetches the schemas of a record, so that `value` and `key` can read it; undefined if they are known. */
  fetch(topic: string, value: Buffer | null, key: Buffer | null): Promise<void> | undefined {
    const isKnown = this.#knows(idOf(value)) && this.#readers.has(topic) && this.#knowsKey(topic, idOf(key));
    return isKnown ? undefined : this.#fetchAll(topic, idOf(value), idOf(key));
  }

  /** The same for a topic without subjects: only the schemas that the record names. */
  fetchById(value: Buffer | null, key: Buffer | null): Promise<void> | undefined {
    const ids = [idOf(value), idOf(key)].filter((id) => !this.#knows(id));
    if (ids.length === 0) return undefined;
    const unlessUnreadable = (error: unknown): void => {
      if (!(error instanceof Unreadable || error instanceof Uncompilable)) throw error;
    };
    return Promise.all(ids.map((id) => this.#fetch(id).catch(unlessUnreadable))).then(() => undefined);
  }

  /** A key by the schema that it names; undefined unless that is known, and fits. */
  keyById(bytes: Buffer | null): unknown {
    const schema = this.#schemas.get(idOf(bytes));
    try {
      return bytes && schema?.writeKey ? this.#read(bytes, schema) : undefined;
    } catch {
      return undefined;
    }
  }

  /** A fetched schema that reads exactly another one's fields, without logical types; undefined unless `fetch` or `newest` has found it. */
  async exactly(id: number): Promise<Coder | undefined> {
    const isFound = this.#schemas.has(id) || this.#newest.values().some(({ found }) => id !== 0 && found?.id === id);
    const found = isFound ? await this.#registry.byId(id) : undefined;
    return found && this.#usable(found, { isLogical: false, isExact: true });
  }

  #knowsKey(topic: string, id: number): boolean {
    if (!id) return true;
    const newest = this.#newest.get(subjectsOf(topic).streamKey);
    if (!newest || !("found" in newest)) return false;
    return newest.found ? !newest.found.writeKey || this.#schemas.has(id) : this.now() < newest.until;
  }

  #knows(id: number): boolean {
    return id === 0 || this.#schemas.has(id);
  }

  /** What a message says, as the handle has it, or else the newest schema of its stream with all that the writer wrote. */
  value(topic: string, bytes: Buffer): unknown {
    const id = idOf(bytes);
    if (!id) throw new Unreadable(`${bytes.length} bytes that name no schema: ${bytes.toString("hex", 0, 20)}. ${WITHOUT_ID}`);
    return this.#read(bytes, this.#known(id), this.#readers.get(topic));
  }

  /** What a message that `value` has read says, by the schema of generated code. */
  valueAs(bytes: Buffer, generated: unknown): unknown {
    const schema = this.#known(idOf(bytes));
    if (!schema.readAs) throw new TypeError(`only Protobuf has generated code, and schema ${schema.id} is none`);
    return schema.readAs(bytes, generated);
  }

  /** A key by its own schema, if its stream has one for keys and it fits. Else text or bytes. */
  key(topic: string, bytes: Buffer | null): unknown {
    if (bytes === null) return null;
    const text = textOfKey(bytes);
    if (text !== undefined) return text;
    const id = idOf(bytes);
    // Other keys may begin with a zero byte, too: Java's numbers do.
    const newest = id ? this.#newest.get(subjectsOf(topic).streamKey)?.found : undefined;
    if (!newest?.writeKey) return Buffer.from(bytes);
    try {
      return this.#read(bytes, this.#known(id), this.#handle && newest);
    } catch {
      return Buffer.from(bytes);
    }
  }

  /** A value in the wire format, by the newest schema of a subject that it fits. */
  async encode(subject: string, value: unknown): Promise<Buffer> {
    return (await this.#written(subject, await this.newest(subject).catch(refuse), value)).bytes;
  }

  /** A message of a topic; at once if the schemas that it needs are known, else from a copy of what it is now. */
  message(topic: string, value: unknown, key: unknown): Encoded | Promise<Encoded> {
    if (this.#handle?.definition.value === null) return plainMessage(topic, value, key);
    const subjects = subjectsOf(topic);
    const ofValue = this.#current(subjects.value);
    const ofKey = this.#current(subjects.key);
    if ("found" in ofValue && "found" in ofKey) return this.#encoded(topic, value, key, ofValue.found, ofKey.found);
    [value, key] = [snapshot(value), snapshot(key)];
    return Promise.all([ofValue.schema, ofKey.schema]).then((coders) => this.#encoded(topic, value, key, ...coders), refuse);
  }

  #encoded(topic: string, value: unknown, key: unknown, ofValue: Coder | undefined, ofKey: Coder | undefined): Encoded | Promise<Encoded> {
    const written = value === null ? null : this.#written(subjectsOf(topic).value, ofValue, value);
    if (!(written instanceof Promise)) return this.#withKey(topic, value, written, key, ofKey);
    [value, key] = [snapshot(value), snapshot(key)];
    return written.then((late) => this.#withKey(topic, value, late, key, ofKey));
  }

  #withKey(topic: string, value: unknown, written: Written | null, key: unknown, ofKey: Coder | undefined): Encoded | Promise<Encoded> {
    try {
      return withKey(topic, value, written, key, ofKey);
    } catch (error) {
      if (!(error instanceof InvalidMessage) || this.#handle || !ofKey?.writeKey || !isObject(key)) throw error;
      // The bytes, and so the partition, that this key had before its schema changed.
      const earlier = this.#writtenByAnother(`${topic}-key`, key, error);
      const encoded = ({ bytes }: Written): Encoded => ({ value: written && written.bytes, key: bytes });
      return earlier instanceof Promise ? earlier.then(encoded) : encoded(earlier);
    }
  }

  #written(subject: string, coder: Coder | undefined, value: unknown): Written | Promise<Written> {
    if (!coder) {
      const ofStream = `${UNLESS_RECOVERING} correct the name, or add its stream to the catalogue and deploy it`;
      throw new InvalidMessage(`there is no schema ${subject} to write it by. ${ofStream}. To write to a plain topic, use sendBytes`);
    }
    try {
      return { bytes: coder.write(value), coder };
    } catch (error) {
      if (!(error instanceof InvalidMessage)) throw error;
      if (this.#handle) throw new InvalidMessage(`${error.message} (version ${this.#handle.version} of ${this.#handle.name}, which its handle has)`);
      return this.#writtenByAnother(subject, value, error);
    }
  }

  /** After a refusal by the version in use: a build or a device may know an earlier one, and a handler may send on a later one. */
  #writtenByAnother(subject: string, value: unknown, refusal: InvalidMessage): Written | Promise<Written> {
    const versions = this.#versions.get(subject);
    const orRefusal = (written: Written | string): Written => {
      if (typeof written !== "string") return written;
      const advice = "if the schema has changed since, deploy it and restart this producer";
      const inUse = versions && this.#registry instanceof Registry ? ` (version ${versions.first} of ${subject}; ${advice})` : "";
      throw new InvalidMessage(`${refusal.message}${inUse}${written && `. ${written}`}`);
    };
    const written = versions?.write(value) ?? "";
    const refreshing = typeof written === "string" && versions?.refresh(refusal);
    if (!refreshing) return orRefusal(written);
    const copy = snapshot(value);
    return refreshing.then(() => orRefusal(versions!.write(copy)), refuse);
  }

  #read(bytes: Buffer, writer: Coder, reader = writer): unknown {
    try {
      if (writer.constructor !== reader.constructor) throw new Mismatch("it has another language");
      return writer.read(bytes, reader);
    } catch (error) {
      if (error instanceof InvalidMessage) throw error;
      if (!(error instanceof Mismatch)) throw new Unreadable(`the data is not valid for schema ${writer.id}: ${String(error)}`);
      if (reader !== writer) this.#read(bytes, writer); // broken data is poison, whatever its type
      const problem = `it was written with schema ${writer.id}, which ${this.#handle ? "the handle's version" : "the stream's schema"} cannot read: ${error.message}`;
      throw new InvalidMessage(this.#handle ? `${problem}. ${OUTDATED_HANDLE}` : problem);
    }
  }

  #known(id: number): Coder {
    const schema = this.#schemas.get(id);
    if (!schema) throw new Unreadable(this.#unusable.get(id) ?? `no schema has the id ${id}`);
    return schema;
  }

  async #fetchAll(topic: string, valueId: number, keyId: number): Promise<void> {
    this.#readers.set(topic, await this.newest(`${streamOf(topic)}-value`));
    const hasKeySchema = keyId !== 0 && (await this.newest(subjectsOf(topic).streamKey))?.writeKey;
    for (const id of [valueId, hasKeySchema ? keyId : 0].filter((id) => !this.#knows(id))) {
      await this.#fetch(id).catch((error: unknown) => {
        // Whoever reads it is told; what is the registry's fault is nobody's to read.
        const reader = this.#readers.get(topic);
        const mayBeValid = id === valueId && reader && this.#languages.get(id) === (this.#handle?.definition.value?.type ?? this.#languages.get(reader.id));
        const isForeign = error instanceof Uncompilable ? !mayBeValid : error instanceof Unusable && reader;
        if (!(error instanceof Unreadable || isForeign)) throw error;
      });
    }
  }

  async #fetch(id: number): Promise<void> {
    const known = this.#absent.get(id);
    if (known && this.now() - this.#absentSince < MEMORY) throw new Unreadable(known);
    const found = await this.#registry.byId(id);
    if (found) {
      const coder = await this.#coder(found).catch((error: unknown) => {
        if (error instanceof Unreadable) this.#unusable.set(id, error.message);
        if (error instanceof Uncompilable) this.#unusable.set(id, error.reason);
        throw error;
      });
      this.#schemas.set(id, coder);
      return;
    }
    const now = this.now();
    if (now - this.#absentSince >= MEMORY) {
      this.#absent.clear();
      this.#absentSince = now;
    }
    const reason = `no schema has the id ${id}`;
    if (now - this.#absentSince < PATIENCE) throw new RegistryError(`${reason}, and it may come`);
    this.#absent.set(id, reason);
    throw new Unreadable(reason);
  }

  /** The coder of a subject's version, or of the last one before it that this client can use. */
  async #ofSubject(subject: string, found: Registered): Promise<Coder> {
    const isChosen = async (message: string): Promise<boolean> => {
      const companion = await this.#registry.version(subject.replace(/-value$/, `-${message}`), "latest").catch((error: unknown) => {
        // A user's rights may cover only subjects that exist.
        if (!isForbidden(error)) throw error;
      });
      return companion !== undefined;
    };
    try {
      const coder = await this.#coder(found, { isChosen });
      const compile = async (other: Registered, isLogical: boolean): Promise<Coder | undefined> =>
        (other.schemaType ?? "AVRO") === (found.schemaType ?? "AVRO") ? await this.#usable(other, { message: coder.message ?? "", isLogical }) : undefined;
      if (found.version) this.#versions.set(subject, new Versions(this.#registry, subject, found.version, compile, this.now));
      return coder;
    } catch (error) {
      // Keys in such a language stay bytes.
      if (error instanceof Unusable && subject.endsWith("-key") && this.#languages.get(found.id) !== "AVRO") return { id: found.id } as Coder;
      if (error instanceof Uncompilable) throw new Uncompilable(`${subject}: ${error.reason}`);
      if (error instanceof Unreadable) throw new Uncompilable(`${subject}: ${error.message}`);
      for (let version = (found.version ?? 0) - 1; error instanceof OnlySource && version > 0; version--) {
        const earlier = await this.#registry.version(subject, version);
        if (earlier) return this.#ofSubject(subject, earlier);
      }
      throw error;
    }
  }

  async #ofHandle(handle: StreamHandle, subject: string): Promise<Coder | undefined> {
    const part = subject.endsWith("-key") ? "key" : "value";
    if (!this.#isWriter) return coderOfHandle(handle, part);
    return registeredCoder(handle, part, this.#registry, (registered, { message = "" }) => this.#usable(registered, { message }));
  }

  /** Undefined for a schema that this client cannot write by. */
  #usable(found: Registered, choices: Partial<Source>): Promise<Coder | undefined> {
    return this.#coder(found, choices).catch((error: unknown) => {
      if (!(error instanceof Unusable || error instanceof Unreadable)) throw error;
      return undefined;
    });
  }

  async #coder(found: Registered, choices: Partial<Source> = {}): Promise<Coder> {
    this.#languages.set(found.id, found.schemaType ?? "AVRO");
    const shared = new Map<string, string>();
    const added = new Set<string>();
    const add = async ({ references }: Registered): Promise<void> => {
      for (const { name, subject, version } of references ?? []) {
        if (added.has(name)) continue;
        added.add(name);
        const other = await this.#registry.referenced(subject, version);
        if (!other) throw new Unreadable(`schema ${found.id} refers to version ${version} of ${subject}, which is gone`);
        await add(other);
        shared.set(name, other.schema);
      }
    };
    try {
      await add(found);
      return await coderOf({ ...found, header: headerOf(found.id), shared, isLogical: this.isLogical, isExact: this.#handle !== undefined, ...choices });
    } catch (error) {
      if (error instanceof RegistryError) throw error;
      const reason = `schema ${found.id} cannot be used: ${String(error)}`;
      throw error instanceof Unreadable ? new Unreadable(reason) : new Uncompilable(reason);
    }
  }
}

/** The id of the schema that bytes name; 0 for bytes in another format. */
export function idOf(bytes: Buffer | null): number {
  return bytes && bytes.length >= HEADER && bytes[0] === 0 ? bytes.readUInt32BE(1) : 0;
}

function refuse(error: unknown): never {
  throw error instanceof Unusable ? new SettingsError(error.message) : error;
}
