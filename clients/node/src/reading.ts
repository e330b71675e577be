/** Chooses how records are read: decoded in a stream, as bytes in a plain topic. */

import { isUtf8 } from "node:buffer";

import { type Codec, idOf } from "./codec";
import { Fatal, SettingsError } from "./errors";

/** Reads the parts of a record, once `fetch` has its schemas. */
export interface Decoder extends Pick<Codec, "fetch" | "value" | "key"> {
  valueAs(bytes: Buffer, generated: unknown, topic: string): unknown;
}

export const BYTES: Decoder = {
  fetch: () => undefined,
  value: (_, bytes) => Buffer.from(bytes), // a dead letter needs the original, whatever the handler does
  key: (_, bytes) => bytes && (bytes[0] !== 0 && isUtf8(bytes) ? bytes.toString() : Buffer.from(bytes)),
  valueAs: (_, __, topic) => {
    throw new TypeError(`${topic} is read as bytes: use fromBinary(schema, message.value) instead of valueAs`);
  },
};

/** For a topic that looks plain. So does a stream without queues whose registry has lost its schema. */
const PRESUMED_BYTES: Decoder = {
  ...BYTES,
  value: (topic, bytes) => {
    if (!idOf(bytes)) return BYTES.value(topic, bytes);
    throw new Fatal(
      new SettingsError(
        `a message of ${topic} begins with the schema id ${idOf(bytes)}, but there was no schema ${topic}-value. If it is a ` +
          "stream, check the registry's url, run `pulumi up`, and restart the consumer. If it is a plain topic, pass plain: true",
      ),
    );
  },
};

/** Chooses the decoder of each topic once, when the registry has answered. */
export class Reading implements Decoder {
  /** Topics that have no dead letter queue: only these may be plain. */
  readonly withoutQueues = new Set<string>();
  readonly #decoders = new Map<string, Decoder>();

  constructor(
    private readonly codec: Codec,
    private readonly isPlain: boolean,
  ) {}

  /** Whether it is a stream, and has no schema for values. */
  async lacksSchema(stream: string): Promise<boolean> {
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
    return schema ? this.codec : PRESUMED_BYTES;
  }
}
