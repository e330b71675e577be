/** A consumer that takes each message at least once, in order within its partition or its key, whatever is bad or away. */

import type { ConsumerConfig, Kafka } from "kafkajs";

import { Breaker } from "./breaker";
import { Codec } from "../codec";
import { RegistryError, SettingsError } from "../errors";
import { isInStoppingHandler, tracked } from "./handlerCalls";
import { type Health, notAlive, notReady, worstOf } from "./health";
import { HOOK_OPTIONS, type HookOptions, hooksOf, notHooks } from "./hooks";
import { CONSUMER_OPTIONS, ofConsumer as translated } from "../kafkajs";
import { Unusable } from "../language";
import { queuesOf, streamOf } from "../letters";
import { notLike, notOptions, notText, tooMany } from "../mistakes";
import { type BatchHandler, type Handler, type Handling, Processor, type Work } from "./processor";
import type { Take, TakeBatches } from "./partition";
import { LibrdkafkaReader } from "./reader";
import { Reading } from "./reading";
import { IF_DELETED, UNLESS_RECOVERING } from "../refusals";
import type { RegistrySettings } from "../registry";
import { notCallback } from "../results";
import { BATCH_DEFAULTS, batchFaults, type BatchOptions, boundsOf, notRules, RULE_OPTIONS, ruleFaults, type RuleOptions, rulesOf } from "./rules";
import { Scheduler } from "../byKey/scheduler";
import { check, type Connection, connection, ofConsumer, ofLetters, type RegistryAddress } from "../settings";
import { endProcessAfter, endsBefore, STOP_MS } from "./stopping";
import { nameOf, notStream, type Stream } from "../streamHandle";
import type { MessageOf } from "./message";
import { Throttle } from "../byKey/throttle";
import { loadTracing, tracedIf } from "../tracing";
import type { Settings } from "../transport";
import { LibrdkafkaWriter } from "../sending/writer";

/** What a registry answers to a login that it refuses. */
const DENIED = new Set([401, 403]);

export interface Options extends RuleOptions, HookOptions {
  schemaRegistry?: RegistrySettings | RegistryAddress;
  /**
   * Gives the handler each value as a Buffer, and never asks the registry. A topic that has neither schema nor dead
   * letter queue is read as Buffers without it, too. Default: false.
   */
  plain?: boolean;
  /** Whether handlers get text for decimals, and Dates for dates and times. */
  logicalTypes?: boolean;
  /**
   * How long a stop waits for the handler's current calls. A message that takes longer is read again. The consumer ends
   * at most 2 s later, also if Kafka hangs. Default: 7,000.
   */
  stopTimeoutMs?: number;
  /** By kafkajs's names, such as `sessionTimeout`. */
  consumer?: Omit<ConsumerConfig, "groupId">;
}

const DEFAULTS = { logicalTypes: false, plain: false, stopTimeoutMs: STOP_MS };
const HEALTH_DEFAULTS = { stalledAfterMs: 60_000 };
export const OPTIONS = [...RULE_OPTIONS, ...HOOK_OPTIONS, ...Object.keys(DEFAULTS), "schemaRegistry", "consumer"];

export class ErrorHandlingService {
  readonly #options: Options;
  #connection!: Connection | Promise<Connection>;
  readonly #breaker: Breaker;
  readonly #readers = new Set<LibrdkafkaReader>();
  /** The calls of `consume` that have no reader yet. */
  #starting = 0;
  #hasStarted = false;
  /** Why the first consumer that failed has ended. */
  #failure = "";
  readonly #stopped = new AbortController();

  /**
   * Connects with a Kafka of kafkajs, or with librdkafka's settings; without them, where the environment says, else
   * to the development platform.
   */
  constructor(kafka?: Kafka | Settings, options: Options = {}) {
    const mistake = notOptions("the second argument", options, OPTIONS) ?? notServiceOptions(options);
    if (mistake) throw new TypeError(`${mistake}. Call new ErrorHandlingService(kafka, { ${OPTIONS.join(", ")} })`);
    this.#options = { ...options };
    const wrong = [
      ...faultsOf(() => check(kafka)),
      ...ruleFaults(options),
      ...(options.plain && options.logicalTypes ? ["logicalTypes has no effect with plain: true: remove one of them"] : []),
      ...((options.stopTimeoutMs ?? 0) >= 0 ? [] : [`stopTimeoutMs must be at least 0, got ${options.stopTimeoutMs}`]),
      ...faultsOf(() => options.tracing && loadTracing()),
      ...faultsOf(() => translated(options.consumer ?? {})),
      ...faultsOf(() => (this.#connection = connection(kafka, options.schemaRegistry))),
    ];
    if (wrong.length) throw new SettingsError(wrong.join("; "));
    // Who consumes hears of it.
    if (this.#connection instanceof Promise) this.#connection.catch(() => undefined);
    this.#breaker = new Breaker(rulesOf(options).breaker);
  }

  /** Calls `handle` with each message until `stop`, SIGTERM or SIGINT. */
  consume(topics: string | string[], groupId: string, handle: Handler): Promise<void>;
  consume<Given extends Stream>(streams: Given | readonly Given[], groupId: string, handle: Handler<NoInfer<MessageOf<Given>>>): Promise<void>;
  async consume(topics: Stream | readonly Stream[], groupId: string, handle: Handler, ...rest: never[]): Promise<void> {
    const mistake = notConsume(topics, groupId, handle) ?? tooMany(rest);
    if (mistake) throw new TypeError(`${mistake}. Call consume(topics, groupId, handle)`);
    await this.#run([topics].flat(), groupId, { handle: tracked(handle, this.#stopped.signal) }, {});
  }

  /**
   * Like `consume`, but calls `handle` with an array of messages of one partition, in order. A batch that fails is
   * halved until the messages at fault are alone; only these become dead letters.
   */
  consumeBatches(topics: string | string[], groupId: string, handle: BatchHandler, batches?: BatchOptions): Promise<void>;
  consumeBatches<Given extends Stream>(streams: Given | readonly Given[], groupId: string, handle: BatchHandler<NoInfer<MessageOf<Given>>>, batches?: BatchOptions): Promise<void>;
  async consumeBatches(topics: Stream | readonly Stream[], groupId: string, handle: BatchHandler, batches: BatchOptions = {}, ...rest: never[]): Promise<void> {
    const mistake =
      notConsume(topics, groupId, handle) ??
      notOptions("the fourth argument", batches, Object.keys(BATCH_DEFAULTS)) ??
      notLike(batches, BATCH_DEFAULTS) ??
      tooMany(rest);
    if (mistake) throw new TypeError(`${mistake}. Call consumeBatches(topics, groupId, handle, { size, waitMs })`);
    const wrong = [...batchFaults(batches, this.#options)];
    if (wrong.length) throw new SettingsError(wrong.join("; "));
    await this.#run([topics].flat(), groupId, { handle: tracked(handle, this.#stopped.signal), isBatch: true }, batches);
  }

  async #run(streams: Stream[], groupId: string, handling: Handling, batches: BatchOptions): Promise<void> {
    const names = streams.map(nameOf);
    const { logicalTypes, plain = false, stopTimeoutMs, consumer = {} } = this.#options;
    const rules = rulesOf(this.#options);
    let received: NodeJS.Signals | undefined;
    const stop = (signal: NodeJS.Signals): void => {
      received = signal;
      void this.stop();
    };
    let letters: LibrdkafkaWriter | undefined;
    let reader: LibrdkafkaReader | undefined;
    this.#hasStarted = true;
    this.#starting++;
    try {
      const { kafka: given, registry, log } = await this.#connection;
      const kafka = { ...(rules.service && { "client.id": rules.service }), ...given };
      const codec = new Reading(new Codec(registry, undefined, logicalTypes, this.#stopped.signal), plain, streams);
      letters = rules.enableDLQ ? new LibrdkafkaWriter(ofLetters(kafka), log) : undefined;
      reader = new LibrdkafkaReader(ofConsumer({ ...kafka, ...translated(consumer) }, groupId), log, stopTimeoutMs, hooksOf(this.#options, this.#stopped.signal));
      const absent = new Set<string>();
      const traced = tracedIf(this.#options.tracing, handling, groupId);
      const take = takerOf({ ...rules, ...traced, codec, letters, absent, breaker: this.#breaker, group: groupId }, batches, rules.breaker);
      this.#readers.add(reader);
      this.#starting--;
      process.once("SIGTERM", stop).once("SIGINT", stop);
      await this.#look(reader, codec, names, groupId, absent);
      if (!this.#stopped.signal.aborted) await reader.run(names, take);
    } catch (error) {
      this.#failure ||= `the consumer has ended: ${error instanceof SettingsError ? error.message : String(error)}`;
      // Before the cleanup, which waits for the handlers of other partitions.
      console.error(`the consumer of ${names.join(", ")} in group ${groupId} ends: ${String(error)}`);
      throw error;
    } finally {
      process.off("SIGTERM", stop).off("SIGINT", stop);
      await reader?.stop();
      if (!(reader && this.#readers.delete(reader))) this.#starting--;
      // A message whose dead letter is not acknowledged is read again.
      const isClosed = await endsBefore(reader?.deadline ?? Infinity, letters?.close());
      if (received && reader && (reader.isAbandoned || !isClosed)) endProcessAfter(reader.deadline, received);
    }
  }

  /**
   * The present state, for probes; with several calls of `consume`, the worst. A partition is stalled once it has
   * finished none of its messages for `stalledAfterMs` (default: 60,000).
   */
  health(options: { stalledAfterMs?: number } = {}): Health {
    const mistake = notOptions("the argument", options, Object.keys(HEALTH_DEFAULTS)) ?? notLike(options, HEALTH_DEFAULTS);
    if (mistake) throw new TypeError(`${mistake}. Call health({ stalledAfterMs })`);
    const { stalledAfterMs = HEALTH_DEFAULTS.stalledAfterMs } = options;
    if (!(stalledAfterMs >= 0)) throw new SettingsError(`stalledAfterMs must be at least 0, got ${stalledAfterMs}`);
    if (this.#failure) return notAlive(this.#failure);
    const states = [...this.#readers].map((reader) => reader.health(stalledAfterMs));
    if (this.#starting) states.push(notReady("the consumer has not joined its group yet"));
    return this.#hasStarted && !states.length ? notAlive("the consumer was stopped") : worstOf(states);
  }

  /** Lets `consume` end after the messages at hand, and waits for that, within `stopTimeoutMs` and 2 s. It waits 5 s at most for a handler that has called it. */
  async stop(): Promise<void> {
    this.#stopped.abort();
    const ended = Promise.all([...this.#readers].map((reader) => reader.stop()));
    await Promise.race([ended, isInStoppingHandler().then((isInHandler) => (isInHandler ? undefined : ended))]);
  }

  /** Refuses what cannot work, and notes the queues that streams do without. */
  async #look(
    reader: LibrdkafkaReader,
    reading: Reading,
    topics: string[],
    groupId: string,
    absent: Set<string>,
  ): Promise<void> {
    const wrong = topicFaults(topics, groupId);
    if (wrong.length) throw new SettingsError(wrong.join("; "));
    await reader.start();
    const streams = [...new Set(topics.map(streamOf))];
    const hidden = new Set(await reader.hidden([...topics, ...streams.flatMap(queuesOf)]));
    if (this.#stopped.signal.aborted) return;
    for (const stream of streams) {
      const queues = queuesOf(stream);
      if (queues.every((queue) => hidden.has(queue))) reading.withoutQueues.add(stream);
      // A stream may have the general queue alone.
      if (this.#options.enableDLQ !== false && hidden.has(queues[0]!)) continue;
      for (const queue of queues) if (!topics.includes(queue) && hidden.delete(queue)) absent.add(queue);
    }
    wrong.push(...(await reader.explain([...hidden])));
    for (const stream of streams) {
      try {
        if (await reading.lacksSchema(stream)) {
          wrong.push(`there is no schema ${stream}-value. ${UNLESS_RECOVERING} run \`pulumi up\`. ${IF_DELETED}. To read a plain topic as bytes, pass plain: true`);
        }
      } catch (error) {
        // One that is away is waited for later.
        if (error instanceof Unusable || (error instanceof RegistryError && DENIED.has(error.status ?? 0))) wrong.push(error.message);
      }
    }
    if (wrong.length) throw new SettingsError(wrong.join("; "));
  }
}

/** Returns what a reader gives its records to. `outages` in a row slow a scheduler down. */
function takerOf(work: Work, batches: BatchOptions, outages: number): Take | TakeBatches | Scheduler {
  if (work.concurrency) {
    const throttle = new Throttle(work.concurrency, outages);
    return new Scheduler(new Processor({ ...work, breaker: new Breaker(Infinity) }), throttle);
  }
  const processor = new Processor(work);
  return work.isBatch ? { ...boundsOf(batches), take: processor.takeBatch.bind(processor) } : processor.take.bind(processor);
}

export function notServiceOptions(options: Options): string | undefined {
  return notLike(options, DEFAULTS) ?? notRules(options) ?? notHooks(options) ?? notOptions("the option consumer", options.consumer ?? {}, CONSUMER_OPTIONS);
}

export function topicFaults(streams: Stream[], groupId: string): string[] {
  const topics = streams.map(nameOf);
  const patterns = topics.filter((topic) => topic.startsWith("^"));
  return [
    ...(topics.length && topics.every(Boolean) ? [] : ["there is no topic to read"]),
    ...(patterns.length ? [`${patterns.join(" and ")} is a pattern: topics are given by name`] : []),
    ...(groupId ? [] : ["groupId must not be empty"]),
  ];
}

export function notConsume(topics: unknown, groupId: unknown, handle: unknown): string | undefined {
  const mistakes = [...[topics].flat().map(notStream), notText("groupId", groupId), notCallback("handler", handle)];
  return mistakes.find(Boolean);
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
