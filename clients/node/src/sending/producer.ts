/** A producer that says when a message is safe, and refuses at once what no consumer could read. */

import type { Kafka } from "kafkajs";

import { Codec } from "../codec";
import type { Encoded } from "../encoding";
import { notBytes, notHeaders, notLike, notOptions, tooMany } from "../mistakes";
import { PLACEMENT_OPTIONS, placementOf, type PlacementOptions } from "./placement";
import type { RegistrySettings } from "../registry";
import { notInject, notInjected } from "../results";
import { type Connection, connection, mayPace, ofProducer, type RegistryAddress } from "../settings";
import { type InputOf, type KeyOf, nameOf, notStream, type Stream } from "../streamHandle";
import { loadTracing, type Tracing } from "../tracing";
import { type Header, type Headers, listed, NO_HEADERS, type Outgoing, type Settings, type Writer } from "../transport";
import { snapshot } from "../values";
import { LibrdkafkaWriter } from "./writer";

const SEND_OPTIONS = ["key", "headers", ...PLACEMENT_OPTIONS];

export interface SendOptions<Key = unknown> extends PlacementOptions {
  key?: Key | null | undefined;
  headers?: Headers;
}

/** What a producer works with. FakeProducer passes its own in the place of Kafka's settings. */
export class Parts {
  constructor(
    readonly codec: Codec,
    readonly writer: Writer,
  ) {}
}

export class Producer {
  #parts: Parts | Promise<Parts>;
  readonly #inject: ((carrier: Record<string, string>) => void) | undefined;
  readonly #tracing: Tracing | undefined;
  /** The last message of each topic that has to wait, for instance for a schema: the next one follows it. */
  readonly #last = new Map<string, Promise<unknown>>();

  /**
   * Connects when it is first used: with a Kafka of kafkajs, or with librdkafka's settings; without them, where the
   * environment says, else to the development platform.
   */
  constructor(
    kafka?: Kafka | Settings,
    options: {
      schemaRegistry?: RegistrySettings | RegistryAddress;
      /** Writes tracing headers, as OpenTelemetry's `propagation.inject(context.active(), carrier)` does. It must not be async. */
      inject?: (carrier: Record<string, string>) => void;
      /** Makes each message a span of OpenTelemetry, which a consumer with the same option continues. Needs @opentelemetry/api. */
      tracing?: boolean;
    } = {},
  ) {
    const mistake =
      notOptions("the second argument", options, ["schemaRegistry", "inject", "tracing"]) ?? notLike(options, { tracing: false }) ?? notInject(options.inject);
    if (mistake) throw new TypeError(`${mistake}. Call new Producer(kafka, { schemaRegistry, inject, tracing })`);
    this.#inject = options.inject;
    this.#tracing = options.tracing ? loadTracing() : undefined;
    if (kafka instanceof Parts) {
      this.#parts = kafka;
      return;
    }
    const parts = ({ kafka: settings, registry, log }: Connection): Parts => ({
      codec: new Codec(registry),
      writer: new LibrdkafkaWriter(ofProducer(settings), log, { paces: mayPace(settings) }),
    });
    const found = connection(kafka, options.schemaRegistry);
    this.#parts = found instanceof Promise ? found.then(parts) : parts(found);
    // Who sends hears of it.
    if (this.#parts instanceof Promise) this.#parts.then((ready) => (this.#parts = ready), ignore);
  }

  /**
   * Writes a message by the newest schema of its stream that it fits; null says that the key is gone. Resolves to its offset once
   * all in-sync replicas have it. A key that is not given is taken from the value's fields of the same names.
   */
  send(topic: string, value: unknown, more?: SendOptions, ...rest: never[]): Promise<string>;
  /** Writes a message by the schemas of a handle; null says that the key is gone. Resolves to its offset once all in-sync replicas have it. */
  send<Given extends Stream>(stream: Given, value: NoInfer<InputOf<Given>> | null, more?: SendOptions<NoInfer<KeyOf<Given>>>, ...rest: never[]): Promise<string>;
  send(stream: Stream, value: unknown, more: SendOptions = {}, ...rest: never[]): Promise<string> {
    const mistake = notStream(stream) ?? notOptions("the third argument", more, SEND_OPTIONS) ?? notHeaders(more.headers) ?? tooMany(rest);
    if (mistake) return Promise.reject(new TypeError(`${mistake}. Call send(topic, value, { key, headers, partition, timestamp })`));
    if (!this.#tracing) return this.#send(stream, value, more.headers, more);
    return this.#tracing.send(nameOf(stream), (ofSpan) => this.#send(stream, value, more.headers ? { ...more.headers, ...ofSpan } : ofSpan, more), more.headers);
  }

  #send(stream: Stream, value: unknown, headers: Headers | undefined, more: SendOptions): Promise<string> {
    const topic = nameOf(stream);
    let { key } = more;
    if (this.#inject) {
      const carrier: Record<string, string> = {};
      const unfinished = notInjected(this.#inject(carrier));
      if (unfinished) return Promise.reject(new TypeError(unfinished));
      headers = { ...headers, ...carrier };
    }
    try {
      // The caller may change its objects before the message is encoded.
      if (this.#parts instanceof Promise) [value, key] = [snapshot(value), snapshot(key)];
    } catch (error) {
      return Promise.reject(error as Error);
    }
    return this.#write(topic, headers, more, (codec) => (typeof stream === "string" ? codec : codec.writerOf(stream)).message(topic, value, key));
  }

  /** Writes a message as it is. */
  sendBytes(
    stream: Stream,
    value: Buffer | null,
    key: Buffer | null = null,
    headers: Headers = {},
    more: PlacementOptions = {},
    ...rest: never[]
  ): Promise<string> {
    const mistake =
      notStream(stream) ??
      notBytes("value", value) ??
      notBytes("key", key) ??
      notHeaders(headers) ??
      notOptions("the fifth argument", more, PLACEMENT_OPTIONS) ??
      tooMany(rest);
    if (mistake) return Promise.reject(new TypeError(`${mistake}. Call sendBytes(topic, value, key, headers, { partition, timestamp })`));
    const topic = nameOf(stream);
    const encoded = { value: bytesOf(value), key: bytesOf(key) };
    if (!this.#tracing) return this.#write(topic, headers, more, () => encoded);
    return this.#tracing.send(topic, (ofSpan) => this.#write(topic, { ...headers, ...ofSpan }, more, () => encoded), headers);
  }

  /** Ends when everything is delivered or refused. */
  async close(): Promise<void> {
    await Promise.all(this.#last.values());
    const { writer } = await this.#parts;
    await writer.close();
  }

  #write(topic: string, headers: Headers | undefined, more: PlacementOptions, encode: (codec: Codec) => Encoded | Promise<Encoded>): Promise<string> {
    try {
      const { partition, timestamp } = placementOf(topic, more);
      const pairs = headers ? listed(headers).map(([name, content]): Header => [name, copied(content)]) : NO_HEADERS;
      const record = ({ key, value }: Encoded): Outgoing => ({ topic, partition, timestamp, headers: pairs, key, value });
      if (this.#parts instanceof Promise) return this.#follow(topic, this.#parts.then(({ codec }) => encode(codec)).then(record));
      const encoded = encode(this.#parts.codec);
      const mustWait = encoded instanceof Promise || this.#last.has(topic);
      if (mustWait) return this.#follow(topic, Promise.resolve(encoded).then(record));
      return this.#parts.writer.send(record(encoded));
    } catch (error) {
      return Promise.reject(error as Error);
    }
  }

  /** Messages of a topic go in the order in which they were sent, whichever is encoded first. */
  async #follow(topic: string, encoded: Promise<Outgoing>): Promise<string> {
    const before = this.#last.get(topic);
    const sentAt = performance.now();
    const follow = async (): Promise<{ offset: Promise<string> }> => {
      const record = await encoded.finally(() => before);
      const { writer } = await this.#parts;
      return { offset: writer.send(record, sentAt) };
    };
    const handed = follow();
    const last = handed.then(ignore, ignore).then(() => {
      if (this.#last.get(topic) === last) this.#last.delete(topic);
    });
    this.#last.set(topic, last);
    return (await handed).offset;
  }
}

/** A message may wait for its turn, or be sent again, after the caller has filled its Buffer anew. */
function copied<Content>(content: Content): Content | Buffer {
  return content instanceof Uint8Array ? Buffer.from(content) : content;
}

/** The binding takes no text as a value. */
function bytesOf(content: Buffer | string | null): Buffer | null {
  return typeof content === "string" ? Buffer.from(content) : copied(content);
}

function ignore(): void {}
