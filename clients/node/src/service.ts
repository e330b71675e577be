/** A consumer that takes each message at least once, in order within its partition, whatever is bad or away. */

import type { ConsumerConfig, Kafka } from "kafkajs";

import { Breaker } from "./breaker";
import { Codec } from "./codec";
import { RegistryError, SettingsError } from "./errors";
import { CONSUMER_OPTIONS, ofConsumer as translated } from "./kafkajs";
import { Unusable } from "./language";
import { queuesOf, streamOf } from "./letters";
import { notFunction, notLike, notOptions, notText, tooMany } from "./mistakes";
import { type Event, type Handler, Processor } from "./processor";
import { LibrdkafkaReader } from "./reader";
import type { RegistrySettings } from "./registry";
import { check, type Connection, connection, ofConsumer, ofLetters, type RegistryAddress } from "./settings";
import type { Settings } from "./transport";
import { LibrdkafkaWriter } from "./writer";

/** What a registry answers to a login that it refuses. */
const DENIED = new Set([401, 403]);

export interface Options {
  /** Whether what cannot be processed becomes a dead letter; else `consume` ends with its error. */
  enableDLQ?: boolean;
  /** Whether a message is tried again before that. */
  enableRetries?: boolean;
  /** Whether nobody calls the handler for a while after outages in a row. */
  enableCircuitBreaker?: boolean;
  schemaRegistry?: RegistrySettings | RegistryAddress;
  /** The application's name, for its dead letters. */
  service?: string;
  /** How often a message is tried before it is a dead letter. */
  attempts?: number;
  /** After so many outages in a row the circuit breaker opens. */
  breaker?: number;
  /** Whether handlers take messages without a value. */
  tombstones?: boolean;
  /** Whether handlers get text for decimals, and Dates for dates and times. */
  logicalTypes?: boolean;
  /** By kafkajs's names, such as `sessionTimeout`. */
  consumer?: Omit<ConsumerConfig, "groupId">;
  /** Is told of everything but success, for metrics and alarms. */
  watch?: (event: Event) => void;
}

type Known = Required<Omit<Options, "consumer" | "schemaRegistry" | "watch">> & Options;

const DEFAULTS: Known = {
  enableDLQ: true,
  enableRetries: true,
  enableCircuitBreaker: true,
  service: "",
  attempts: 5,
  breaker: 5,
  tombstones: false,
  logicalTypes: false,
};
const OPTIONS = [...Object.keys(DEFAULTS), "schemaRegistry", "consumer", "watch"];

export class ErrorHandlingService {
  readonly #options: Known;
  #connection!: Connection | Promise<Connection>;
  readonly #breaker: Breaker;
  #reader: LibrdkafkaReader | undefined;
  readonly #stopped = new AbortController();

  /**
   * Connects with a Kafka of kafkajs, or with librdkafka's settings; without them, where the environment says, else
   * to the development platform.
   */
  constructor(kafka?: Kafka | Settings, options: Options = {}) {
    const mistake =
      notOptions("the second argument", options, OPTIONS) ??
      notLike(options, DEFAULTS) ??
      notOptions("the option consumer", options.consumer ?? {}, CONSUMER_OPTIONS);
    if (mistake) throw new TypeError(`${mistake}. Call new ErrorHandlingService(kafka, { ${OPTIONS.join(", ")} })`);
    this.#options = { ...DEFAULTS, ...options };
    const { attempts, breaker, enableCircuitBreaker } = this.#options;
    const wrong = [
      ...faultsOf(() => check(kafka)),
      ...(Number.isInteger(attempts) && attempts > 0 ? [] : [`attempts must be at least 1, got ${attempts}`]),
      ...(Number.isInteger(breaker) && breaker > 0 ? [] : [`breaker must be at least 1, got ${breaker}`]),
      ...faultsOf(() => (this.#connection = connection(kafka, options.schemaRegistry))),
    ];
    if (wrong.length) throw new SettingsError(wrong.join("; "));
    // Who consumes hears of it.
    if (this.#connection instanceof Promise) this.#connection.catch(() => undefined);
    this.#breaker = new Breaker(enableCircuitBreaker ? breaker : Infinity);
  }

  /** Calls `handle` with each message until `stop`, SIGTERM or SIGINT. */
  async consume(topics: string | string[], groupId: string, handle: Handler, ...rest: never[]): Promise<void> {
    const names = [topics].flat();
    const mistakes = [...names.map((name) => notText("topic", name)), notText("groupId", groupId), notFunction("handler", handle)];
    const mistake = mistakes.find(Boolean) ?? tooMany(rest);
    if (mistake) throw new TypeError(`${mistake}. Call consume(topics, groupId, handle)`);
    const { kafka, registry, log } = await this.#connection;
    const { enableDLQ, enableRetries, attempts, service, tombstones, logicalTypes, consumer = {}, watch } = this.#options;
    const codec = new Codec(registry, undefined, logicalTypes, this.#stopped.signal);
    const letters = enableDLQ ? new LibrdkafkaWriter(ofLetters(kafka), log) : undefined;
    const reader = new LibrdkafkaReader(ofConsumer({ ...kafka, ...translated(consumer) }, groupId), log);
    const absent = new Set<string>();
    const processor = new Processor({
      ...{ codec, letters, absent, handle, service, tombstones, watch },
      breaker: this.#breaker,
      group: groupId,
      attempts: enableRetries ? attempts : 1,
    });
    this.#reader = reader;
    const stop = (): void => void this.stop();
    process.once("SIGTERM", stop).once("SIGINT", stop);
    try {
      await this.#look(reader, codec, names, groupId, absent);
      if (!this.#stopped.signal.aborted) await reader.run(names, (record, gone) => processor.take(record, gone));
    } finally {
      process.off("SIGTERM", stop).off("SIGINT", stop);
      await reader.stop();
      await letters?.close();
    }
  }

  /** Lets `consume` end after the messages at hand. A handler that awaits it waits for itself. */
  async stop(): Promise<void> {
    this.#stopped.abort();
    await this.#reader?.stop();
  }

  /** Refuses what cannot work, and notes the queues that streams do without. */
  async #look(
    reader: LibrdkafkaReader,
    codec: Codec,
    topics: string[],
    groupId: string,
    absent: Set<string>,
  ): Promise<void> {
    const patterns = topics.filter((topic) => topic.startsWith("^"));
    const wrong = [
      ...(topics.length && topics.every(Boolean) ? [] : ["there is no topic to read"]),
      ...(patterns.length ? [`${patterns.join(" and ")} is a pattern: topics are given by name`] : []),
      ...(groupId ? [] : ["groupId must not be empty"]),
    ];
    if (wrong.length) throw new SettingsError(wrong.join("; "));
    await reader.start();
    const streams = [...new Set(topics.map(streamOf))];
    const queues = this.#options.enableDLQ ? streams.map(queuesOf) : [];
    const hidden = new Set(await reader.hidden([...topics, ...queues.flat()]));
    for (const [general, ...others] of queues) {
      // A stream may have the general queue alone.
      if (hidden.has(general!)) continue;
      for (const queue of others) if (hidden.delete(queue)) absent.add(queue);
    }
    wrong.push(...(await reader.explain([...hidden])));
    for (const stream of streams) {
      try {
        if (!(await codec.newest(`${stream}-value`))) wrong.push(`there is no schema ${stream}-value`);
      } catch (error) {
        // One that is away is waited for later.
        if (error instanceof Unusable || (error instanceof RegistryError && DENIED.has(error.status ?? 0))) wrong.push(error.message);
      }
    }
    if (wrong.length) throw new SettingsError(wrong.join("; "));
  }
}

function faultsOf(make: () => unknown): string[] {
  try {
    make();
    return [];
  } catch (error) {
    if (error instanceof SettingsError) return [error.message];
    throw error;
  }
}
