/** One handler for one consumer group, in the shape of the Python client's `Consumer`. */

import type { Kafka } from "kafkajs";

import { SettingsError } from "../errors";
import { notLike, notOptions, tooMany } from "../mistakes";
import type { Stream } from "../streamHandle";
import type { MessageOf } from "./message";
import type { Settings } from "../transport";
import type { Health } from "./health";
import type { BatchHandler, Handler } from "./processor";
import { batchFaults } from "./rules";
import { ErrorHandlingService, notConsume, notServiceOptions, type Options, OPTIONS, topicFaults } from "./service";

export interface ConsumerOptions<Tombstones extends boolean = boolean> extends Options {
  /** librdkafka's settings, or a Kafka of kafkajs. Without them, the consumer uses the `KAFKA_*` variables, or else the development platform. */
  kafka?: Kafka | Settings | undefined;
  /** Whether the handler takes messages whose value is null. Default: false. */
  tombstones?: Tombstones;
}

export interface BatchConsumerOptions<Tombstones extends boolean = boolean> extends ConsumerOptions<Tombstones> {
  /**
   * Gives the handler an array of up to this many messages (at most 10,000) of one partition. A batch that fails is
   * halved until the messages at fault are alone; only these become dead letters.
   */
  batchSize: number;
  /** Milliseconds that a message waits for its batch to fill. Default: 200. */
  batchWaitMs?: number;
}

const BATCH_EXAMPLES = { batchSize: 1, batchWaitMs: 1 };
const CONSUMER_OPTIONS = ["kafka", ...Object.keys(BATCH_EXAMPLES), ...OPTIONS];

/** Reads streams for a consumer group, and calls a function with each message, at least once and in order. */
export class Consumer<Given extends Stream = Stream, Tombstones extends boolean = false> {
  readonly #service: ErrorHandlingService;
  readonly #consume: () => Promise<void>;
  #hasRun = false;

  /** Checks the arguments. The consumer connects only in `run`. */
  constructor(
    streams: Given | readonly Given[],
    group: string,
    handle: (messages: NoInfer<MessageOf<Given, Tombstones>>[]) => unknown,
    options: BatchConsumerOptions<Tombstones>,
  );
  /** Checks the arguments. The consumer connects only in `run`. */
  constructor(
    streams: Given | readonly Given[],
    group: string,
    handle: (message: NoInfer<MessageOf<Given, Tombstones>>) => unknown,
    options?: ConsumerOptions<Tombstones>,
  );
  constructor(streams: Stream | readonly Stream[], group: string, handle: (given: never) => unknown, options: Partial<BatchConsumerOptions> = {}, ...rest: never[]) {
    refuse(notConsume(streams, group, handle) ?? notOptions("the fourth argument", options, CONSUMER_OPTIONS) ?? tooMany(rest));
    const { kafka, batchSize, batchWaitMs, ...ofService } = options;
    refuse(notLike(options, BATCH_EXAMPLES) ?? notServiceOptions(ofService));
    const topics = [streams].flat();
    const batches = { ...(batchSize !== undefined && { size: batchSize }), ...(batchWaitMs !== undefined && { waitMs: batchWaitMs }) };
    const faults = topicFaults(topics, group);
    if (batchSize !== undefined) faults.push(...batchFaults(batches, options, { size: "batchSize", waitMs: "batchWaitMs" }));
    else if (batchWaitMs !== undefined) faults.push("batchWaitMs has no effect without batchSize: add that, or remove it");
    try {
      this.#service = new ErrorHandlingService(kafka, ofService);
    } catch (error) {
      throw error instanceof SettingsError ? new SettingsError([...faults, error.message].join("; ")) : error;
    }
    if (faults.length) throw new SettingsError(faults.join("; "));
    this.#consume =
      batchSize === undefined
        ? () => this.#service.consume(topics, group, handle as Handler)
        : () => this.#service.consumeBatches(topics, group, handle as BatchHandler, batches);
  }

  /** Consumes until `stop`, SIGTERM or SIGINT, then waits for the handler's current messages. */
  async run(): Promise<void> {
    if (this.#hasRun) throw new SettingsError("a consumer runs only once: create a new one");
    this.#hasRun = true;
    await this.#consume();
  }

  /** Lets `run` end after the current messages, and waits for that, within `stopTimeoutMs` and 2 s. A handler may call it. */
  stop(): Promise<void> {
    return this.#service.stop();
  }

  /** The present state, for probes. A partition is stalled once it has finished none of its messages for `stalledAfterMs` (default: 60,000). */
  health(options: { stalledAfterMs?: number } = {}): Health {
    return this.#service.health(options);
  }
}

function refuse(mistake: string | undefined): void {
  if (mistake) throw new TypeError(`${mistake}. Call new Consumer(streams, group, handle, { ${CONSUMER_OPTIONS.join(", ")} })`);
}
