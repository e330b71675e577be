/** Chooses how records are read: decoded in a stream, as bytes in a plain topic. */

import { Codec, idOf } from "../codec";
import { textOfKey } from "../encoding";
import { Fatal, SettingsError, Unreadable } from "../errors";
import { streamOf } from "../letters";
import { isForbidden } from "../registry";
import { handleOf, type Stream } from "../streamHandle";

/** Reads the parts of a record, once `fetch` has its schemas. */
export interface Decoder extends Pick<Codec, "fetch" | "value" | "key"> {
  valueAs(bytes: Buffer, generated: unknown, topic: string): unknown;
}

export const BYTES: Decoder = {
  fetch: () => undefined,
  value: (_, bytes) => Buffer.from(bytes), // a dead letter needs the original, whatever the handler does
  key: (_, bytes) => bytes && (textOfKey(bytes) ?? Buffer.from(bytes)),
  valueAs: (_, __, topic) => {
    throw new TypeError(`${topic} is read as bytes: use fromBinary(schema, message.value) instead of valueAs`);
  },
};

/**
 * For a topic with neither a subject nor a dead letter queue. A message that names a schema is decoded by that one, as
 * in a copy that a restore has made. All others are bytes.
 */
function byId(codec: Codec): Decoder {
  return {
    fetch: (_, value, key) => (idOf(value ?? key) ? codec.fetchById(value, key) : undefined),
    value: (topic, bytes) => {
      if (!idOf(bytes)) return BYTES.value(topic, bytes);
      try {
        return codec.value(topic, bytes);
      } catch (error) {
        if (!(error instanceof Unreadable)) throw error;
        throw new Fatal(
          new SettingsError(
            `a message of ${topic} begins with the schema id ${idOf(bytes)}, but there was no schema ${topic}-value, and that id does not ` +
              `decode it: ${error.message}. If it is a stream, check the registry's url, run \`pulumi up\`, and restart the consumer. ` +
              "If it is a plain topic, pass plain: true",
          ),
        );
      }
    },
    key: (topic, bytes) => codec.keyById(bytes) ?? BYTES.key(topic, bytes),
    valueAs: (bytes, generated, topic) => (idOf(bytes) ? codec.valueAs(bytes, generated) : BYTES.valueAs(bytes, generated, topic)),
  };
}

/** A missing package or a refused login must end a handle's consumer now, and not at its first message. */
async function checkStart(codec: Codec, subject: string): Promise<void> {
  await codec.newest(subject);
  try {
    await codec.checkLogin(subject);
  } catch (error) {
    if (!isForbidden(error)) throw error; // a handle needs no right to its subject
  }
}

/** Chooses the decoder of each topic once, when the registry has answered. */
export class Reading implements Decoder {
  /** Topics that have no dead letter queue: only these may be plain. */
  readonly withoutQueues = new Set<string>();
  readonly #decoders = new Map<string, Decoder>();
  /** By stream, also for the handle of a dead letter queue. */
  readonly #ofHandles = new Map<string, Decoder>();

  /** Those of `streams` that are handles are read with their own schemas. */
  constructor(
    private readonly codec: Codec,
    private readonly isPlain: boolean,
    streams: readonly Stream[] = [],
  ) {
    for (const handle of streams.flatMap((stream) => handleOf(stream) ?? [])) {
      if (isPlain && handle.definition.value) {
        throw new SettingsError(`plain: true gives bytes, but the handle of ${handle.name} has a schema: remove the option, or pass the stream's name`);
      }
      const decoder = handle.definition.value ? codec.readerOf(handle) : BYTES;
      this.#decoders.set(handle.name, decoder);
      this.#ofHandles.set(streamOf(handle.name), decoder);
    }
  }

  /** Whether it is a stream, and has no schema for values. */
  async lacksSchema(stream: string): Promise<boolean> {
    const ofHandle = this.#ofHandles.get(stream);
    if (ofHandle) {
      if (ofHandle instanceof Codec) await checkStart(ofHandle, `${stream}-value`);
      return false;
    }
    return (await this.#choose(stream)) === this.codec && !(await this.codec.newest(`${stream}-value`));
  }

  fetch(topic: string, value: Buffer | null, key: Buffer | null): Promise<void> | undefined {
    const decoder = this.#decoders.get(topic);
    if (decoder) return decoder.fetch(topic, value, key);
    return this.#choose(topic).then((chosen) => {
      if (!this.#decoders.has(topic)) this.#decoders.set(topic, chosen);
      return this.fetch(topic, value, key);
    });
  }

  value(topic: string, bytes: Buffer): unknown {
    return this.#decoder(topic).value(topic, bytes);
  }

  key(topic: string, bytes: Buffer | null): unknown {
    return this.#decoder(topic).key(topic, bytes);
  }

  valueAs(bytes: Buffer, generated: unknown, topic: string): unknown {
    return this.#decoder(topic).valueAs(bytes, generated, topic);
  }

  #decoder(topic: string): Decoder {
    return this.#decoders.get(topic) ?? this.codec;
  }

  async #choose(topic: string): Promise<Decoder> {
    if (this.isPlain) return BYTES;
    if (!this.withoutQueues.has(topic)) return this.codec;
    const schema = (await this.codec.newest(`${topic}-value`)) ?? (await this.codec.newest(`${topic}-key`));
    return schema ? this.codec : byId(this.codec);
  }
}
