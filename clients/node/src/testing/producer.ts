/** The real producer, with a catalogue in the place of brokers and registry. */

import { fileURLToPath } from "node:url";

import { Codec } from "../codec";
import { SettingsError } from "../errors";
import { Message, type MessageOf } from "../consuming/message";
import { notOptions, notText } from "../mistakes";
import { Parts, Producer, type SendOptions } from "../sending/producer";
import { BYTES, type Decoder } from "../consuming/reading";
import { hiddenTopics, INVALID_RECORD, INVALID_TIMESTAMP, MESSAGE_TOO_LARGE, refusedMessage, UNKNOWN_PARTITION } from "../refusals";
import { type InputOf, type KeyOf, nameOf, type Stream, StreamHandle } from "../streamHandle";
import { Catalogue } from "./catalogue";
import { readDocument } from "./document";
import { type Limits, limitsOf, limitsOfHandle } from "./limits";
import { asBytes, stored } from "./message";
import { grouped, type Headers, type Outgoing, type Rec, type Settings, type Writer } from "../transport";
import { snapshot } from "../values";

const UNKNOWN_TOPIC = 3;
/** About what Kafka adds to a single message before it compares it with the topic's limit. */
const RECORD_BYTES = 70;

/** A message that a FakeProducer has accepted. `messages` has its partition and timestamp. */
export interface Sent {
  topic: string;
  /** As it was given; otherwise as it was taken from the value's fields. */
  key: Message["key"];
  /** A copy of what was given. */
  value: Message["value"];
  /** As they were given, with those of `inject` and `tracing`. */
  headers: Headers;
}

export interface FakeOptions {
  /** Writes tracing headers, as for `Producer`. */
  inject?: (carrier: Record<string, string>) => void;
  /** Makes each message a span, as for `Producer`. */
  tracing?: boolean;
  /** Whether `messages` has text for decimals and Dates for times, as a consumer with this option gets. Handles always have them. Default: false. */
  logicalTypes?: boolean;
}

/** What a FakeProducer has in the place of brokers and registry. Only the test kit itself uses it. */
export const platforms = new WeakMap<FakeProducer, Pick<FakeTopics, "catalogue" | "recordsOf">>();

/** A Producer that connects to nothing. It checks messages, and rejects, as the real one does. */
export class FakeProducer extends Producer {
  /** The accepted messages, in the order of the calls. Await `send` or `close` before you read it. */
  readonly sent: Sent[] = [];
  readonly #topics: FakeTopics;
  readonly #codec: Codec;
  readonly #decoders = new WeakMap<StreamHandle, Decoder>();
  readonly #sending = new Set<Promise<unknown>>();
  readonly #hasCatalogue: boolean;

  /** `schemas` is the folder with `streams.yaml` and its schemas. Only streams that are given by name need it. */
  constructor(schemas?: string | URL, options: FakeOptions = {}) {
    const folder = schemas instanceof URL ? fileURLToPath(schemas) : schemas;
    const mistake = notText("folder", folder ?? "") ?? notOptions("the second argument", options, ["inject", "logicalTypes", "tracing"]);
    if (mistake) throw new TypeError(`${mistake}. Call new FakeProducer("schemas", { inject, logicalTypes, tracing })`);
    const { logicalTypes, ...ofProducer } = options;
    const document = typeof folder === "string" ? readDocument(folder) : undefined;
    const topics = new FakeTopics(new Catalogue(folder, document), document && limitsOf(document));
    super(new Parts(new Codec(topics.catalogue), topics) as unknown as Settings, ofProducer);
    this.#topics = topics;
    platforms.set(this, topics);
    this.#hasCatalogue = document !== undefined;
    this.#codec = new Codec(topics.catalogue, undefined, logicalTypes);
  }

  override send<Given extends Stream>(stream: Given, value: NoInfer<InputOf<Given>> | null, more?: SendOptions<NoInfer<KeyOf<Given>>>, ...rest: never[]): Promise<string> {
    return this.#keep(stream, more?.partition, value, more?.key, () => super.send(stream, value, more, ...rest));
  }

  override sendBytes(...call: Parameters<Producer["sendBytes"]>): Promise<string> {
    const [stream, value, key, , more] = call;
    return this.#keep(stream, more?.partition, value, key, () => super.sendBytes(...call));
  }

  override async close(): Promise<void> {
    await Promise.allSettled(this.#sending);
    await super.close();
  }

  /** What was sent to a topic as a consumer reads it, with the schema's defaults and types. */
  async messages<Given extends Stream>(stream: Given): Promise<MessageOf<Given>[]> {
    const topic = nameOf(stream);
    await Promise.allSettled(this.#sending);
    this.#declare(stream);
    if (!this.#topics.catalogue.topics.has(topic)) throw new SettingsError(hiddenTopics(new Map([[topic, UNKNOWN_TOPIC]]), {}).join());
    const decoder = this.#decoderOf(stream);
    const messages: Message[] = [];
    for (const record of this.#topics.recordsOf(topic)) {
      await decoder.fetch(topic, record.value, record.key);
      messages.push(new Message(record.value && decoder.value(topic, record.value), record, decoder, 1));
    }
    return messages as MessageOf<Given>[];
  }

  #declare(stream: Stream): void {
    if (stream instanceof StreamHandle) this.#topics.add(stream);
    else if (typeof stream === "string" && !this.#hasCatalogue) {
      throw new SettingsError(`this FakeProducer has no catalogue in which to find ${stream}: pass the stream's handle, or call new FakeProducer("schemas")`);
    }
  }

  #decoderOf(stream: Stream): Decoder {
    if (typeof stream === "string") return this.#topics.catalogue.topics.get(stream)?.isPlain ? BYTES : this.#codec;
    if (!this.#decoders.has(stream)) this.#decoders.set(stream, stream.definition.value ? this.#codec.readerOf(stream) : BYTES);
    return this.#decoders.get(stream)!;
  }

  async #keep(stream: Stream, partition: number | null | undefined, value: unknown, key: unknown, send: () => Promise<string>): Promise<string> {
    const topic = nameOf(stream);
    this.#declare(stream);
    const entry: Sent = { topic, key: snapshot(key), value: snapshot(value), headers: {} };
    const sending = send().then(
      async (offset) => {
        const record = this.#topics.logOf(topic, partition ?? 0)[Number(offset)]!;
        entry.headers = grouped(this.#topics.givenHeaders.get(record) ?? []);
        const decoder = this.#decoderOf(stream);
        if (record.key && (key ?? null) === null) await decoder.fetch(topic, null, record.key);
        entry.key ??= snapshot(decoder.key(topic, record.key));
        return offset;
      },
      (error: unknown) => {
        if (this.sent.includes(entry)) this.sent.splice(this.sent.indexOf(entry), 1);
        throw error;
      },
    );
    this.sent.push(entry);
    this.#sending.add(sending);
    return await sending.finally(() => this.#sending.delete(sending));
  }
}

/** Refuses what brokers would. A message without a partition goes to the first. */
class FakeTopics implements Writer {
  readonly givenHeaders = new Map<Rec, Rec["headers"]>();
  readonly #records = new Map<string, Rec[]>();
  readonly #ofHandles = new Map<string, Limits>();
  readonly #logs = new Map<string, Rec[]>();

  constructor(
    readonly catalogue: Catalogue,
    private readonly ofCatalogue: ((topic: string) => Limits) | undefined,
  ) {}

  add(handle: StreamHandle): void {
    const { name, definition } = handle;
    if (this.catalogue.topics.has(name)) return;
    this.catalogue.add(handle);
    for (const topic of [name, ...(definition.queues ?? [])]) this.#ofHandles.set(topic, limitsOfHandle(definition, topic));
  }

  #limitsOf(topic: string): Limits {
    return this.#ofHandles.get(topic) ?? this.ofCatalogue!(topic);
  }

  /** The records of a partition, by offset. */
  logOf(topic: string, partition: number): Rec[] {
    const name = `${topic} ${partition}`;
    if (!this.#logs.has(name)) this.#logs.set(name, []);
    return this.#logs.get(name)!;
  }

  recordsOf(topic: string): Rec[] {
    return this.#records.get(topic) ?? [];
  }

  send(outgoing: Outgoing): Promise<string> {
    const { topic, key, value, headers, partition = 0 } = outgoing;
    const records = this.recordsOf(topic);
    const content = { key: asBytes(key), value: asBytes(value), headers: stored(headers) };
    const log = this.logOf(topic, partition);
    const now = Date.now();
    const timestamp = this.#limitsOf(topic).isAppendTime ? now : (outgoing.timestamp ?? now);
    const record = { topic, partition, offset: log.length, timestamp, ...content };
    const code = this.#refusal(record, now);
    if (code) return Promise.reject(refusedMessage(Object.assign(new Error(`Kafka's error ${code}`), { code }), { ...outgoing, ...content }, {}));
    log.push(record);
    records.push(record);
    this.#records.set(topic, records);
    this.givenHeaders.set(record, headers);
    return Promise.resolve(String(record.offset));
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  #refusal({ topic, partition, timestamp, key, value, headers }: Rec, now: number): number | undefined {
    const declared = this.catalogue.topics.get(topic);
    if (!declared) return UNKNOWN_TOPIC;
    const { partitions, aheadMs, behindMs } = this.#limitsOf(topic);
    if (partition >= partitions) return UNKNOWN_PARTITION;
    const bytes = [key, value, ...headers.flat()].reduce((sum, part) => sum + (part?.length ?? 0), RECORD_BYTES);
    if (bytes > declared.largestBytes) return MESSAGE_TOO_LARGE;
    if (declared.isCompacted && key === null) return INVALID_RECORD;
    return timestamp > now + aheadMs || timestamp < now - behindMs ? INVALID_TIMESTAMP : undefined;
  }
}
