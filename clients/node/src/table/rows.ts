/** Converts between a table's keys and values, and the bytes that it keeps. It fetches schemas while records are read. */

import { Codec, idOf } from "../codec";
import { headerOf } from "../coders";
import { BYTES, type Decoder } from "../consuming/reading";
import { withKey } from "../encoding";
import { InvalidMessage, SettingsError, Unprocessable, Unreadable } from "../errors";
import { type Coder, HEADER } from "../language";
import { IF_DELETED, UNLESS_RECOVERING } from "../refusals";
import type { RegistrySettings, Schemas } from "../registry";
import { handleOf, nameOf, type Stream } from "../streamHandle";
import type { Entry } from "./newestValues";

/** Gives a key's bytes as a Latin-1 string. */
type Rewrite = (key: Buffer) => string;

const asItIs: Rewrite = (key) => key.toString("latin1");
/** Keys that name no schema may all begin differently. */
const MOST_REWRITES = 1_024;

export class Rows {
  readonly topic: string;
  #codec: Codec | undefined;
  #keySchema: Coder | undefined;
  /** By the id of the schema that a key was written with. */
  readonly #rewrites = new Map<number, Rewrite>();
  readonly #closed = new AbortController();

  constructor(
    private readonly stream: Stream,
    private readonly isPlain: boolean,
    private readonly isLogical: boolean,
  ) {
    this.topic = nameOf(stream);
  }

  get #decoder(): Decoder {
    return this.#codec ?? BYTES;
  }

  /** Comes before all other calls. */
  async fetchSchemas(registry: RegistrySettings | Schemas): Promise<void> {
    const handle = handleOf(this.stream);
    if (this.isPlain || handle?.definition.value === null) return;
    const byName = new Codec(registry, undefined, this.isLogical, this.#closed.signal);
    const codec = handle ? byName.readerOf(handle) : byName;
    if (!(await codec.newest(`${this.topic}-value`))) {
      throw new SettingsError(`there is no schema ${this.topic}-value. ${UNLESS_RECOVERING} run \`pulumi up\`. ${IF_DELETED}. To read a plain topic as bytes, pass plain: true`);
    }
    const ofKey = await codec.newest(`${this.topic}-key`);
    [this.#codec, this.#keySchema] = [codec, ofKey?.writeKey && ofKey];
  }

  /** Fetches a record's schemas; undefined if they are known. */
  fetch(key: Buffer, value: Buffer | null): Promise<void> | undefined {
    const id = this.#keySchema ? idOf(key) : 0;
    return id && !this.#rewrites.has(id) ? this.#fetchWithKey(id, key, value) : this.#decoder.fetch(this.topic, value, null);
  }

  /** What a fetched key is kept under: equal keys get equal bytes, whichever version of their schema they were written with. */
  identity(key: Buffer): string {
    return (this.#rewrites.get(idOf(key)) ?? asItIs)(key);
  }

  /** The same for a key as `send` takes it, or for the bytes of one that does not fit the stream's schema. */
  identityOfGiven(key: unknown): string {
    try {
      const bytes = withKey(this.topic, null, null, key, this.#keySchema).key;
      if (bytes) return asItIs(bytes);
      throw new InvalidMessage(`the key is ${String(key)}, but the table of ${this.topic} has only messages with keys`);
    } catch (error) {
      if (error instanceof InvalidMessage && Buffer.isBuffer(key)) return asItIs(key);
      throw error;
    }
  }

  key(identity: string): unknown {
    const bytes = Buffer.from(identity, "latin1");
    const schema = this.#keySchema;
    if (!schema) return BYTES.key(this.topic, bytes);
    const key = headerOf(schema.id).equals(bytes.subarray(0, HEADER)) ? attempt(() => schema.read(bytes, schema)) : undefined;
    return key === undefined ? bytes : key;
  }

  /** Decodes anew each time, so that no caller can change what another one gets. */
  value({ partition, offset, value }: Entry): unknown {
    try {
      return this.#decoder.value(this.topic, Buffer.from(value ?? "", "latin1"));
    } catch (error) {
      if (!(error instanceof Unreadable || error instanceof InvalidMessage)) throw error;
      const advice = "Write a new value or a tombstone for the key";
      throw new Unprocessable(`the newest value of this key, at ${this.topic} ${partition}:${offset}, cannot be read: ${error.message}. ${advice}`);
    }
  }

  /** Ends the wait for a registry that limits its clients. */
  close(): void {
    this.#closed.abort();
  }

  async #fetchWithKey(id: number, key: Buffer, value: Buffer | null): Promise<void> {
    await this.#decoder.fetch(this.topic, value, key);
    const writer = await this.#codec?.exactly(id);
    // A handle's schema is exact already.
    const schema = (await this.#codec?.exactly(this.#keySchema!.id)) ?? this.#keySchema!;
    if (this.#rewrites.size < MOST_REWRITES || writer) this.#rewrites.set(id, writer?.writeKey ? rewriter(writer, schema) : asItIs);
  }
}

/** Gives keys as `schema` writes them. One stays as it is if that would lose a part: it is then another key. messaging/registry/keys.py does the same. */
function rewriter(writer: Coder, schema: Coder): Rewrite {
  if (writer.id === schema.id) return asItIs;
  if (writer.fingerprint() === schema.fingerprint()) {
    const header = headerOf(schema.id);
    return (key) => asItIs(Buffer.concat([header, key.subarray(HEADER)]));
  }
  const resolve = (key: Buffer): Buffer | undefined => {
    const resolved = schema.write(writer.read(key, schema));
    // On the way back, a field that only the writer has gets its default.
    const isWhole = resolved.subarray(HEADER).equals(key.subarray(HEADER)) || writer.write(schema.read(resolved, writer)).equals(key);
    return isWhole ? resolved : undefined;
  };
  return (key) => asItIs(attempt(() => resolve(key)) ?? attempt(() => schema.write(writer.read(key, writer))) ?? key);
}

/** Undefined if bytes and schema do not fit. */
function attempt<Result>(convert: () => Result): Result | undefined {
  try {
    return convert();
  } catch {
    return undefined;
  }
}
