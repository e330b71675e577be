/** What a handler gets. */

import type { Decoder } from "./reading";
import type { Stream, Typed } from "../streamHandle";
import { grouped, type Headers, type Rec } from "../transport";

export class Message<Value = any, Key = any> {
  readonly topic: string;
  readonly partition: number;
  /**
   * Its position in the partition. After a restore or a failover, new messages may get offsets that were used before:
   * to detect repetitions, use an id in the message.
   */
  readonly offset: string;
  /** Milliseconds since 1970. */
  readonly timestamp: number;
  readonly headers: Headers;
  readonly #key: Buffer | null;
  readonly #value: Buffer | null;
  readonly #codec: Decoder;

  constructor(
    /** As the consumer's schema has it, or a Buffer in a plain topic; null says that the key is gone. */
    readonly value: Value,
    record: Rec,
    codec: Decoder,
    /** From 1; more if earlier ones failed. */
    readonly attempt: number,
  ) {
    this.topic = record.topic;
    this.partition = record.partition;
    this.offset = String(record.offset);
    this.timestamp = record.timestamp;
    this.headers = grouped(record.headers);
    this.#key = record.key;
    this.#value = record.value;
    this.#codec = codec;
  }

  /** By its schema if the stream has one for keys, else text or bytes; null if there is none. */
  get key(): Key {
    return this.#codec.key(this.topic, this.#key) as Key;
  }

  /** The key's bytes, as Kafka has them; null if there is none. */
  get rawKey(): Buffer | null {
    return this.#key && Buffer.from(this.#key);
  }

  /** The value of a Protobuf message as generated code has it; takes its schema, such as `MeterSchema`. */
  valueAs<Generated = any>(schema: { typeName: string }): Generated | null {
    return this.#value && (this.#codec.valueAs(this.#value, schema, this.topic) as Generated);
  }
}

/** What a handler gets from a stream, or from one of several. With `Tombstones`, the value may be null. */
export type MessageOf<Given extends Stream, Tombstones extends boolean = false> = Given extends Typed<infer Value, infer Key>
  ? Message<true extends Tombstones ? Value | null : Value, Key>
  : Message;
