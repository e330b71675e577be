/** The options that decide how a consumer processes messages, and their checks. */

import { notLike } from "../mistakes";
import { notCallback } from "../results";

const LONGEST_CHOICE_MS = 3_600_000;
const LARGEST_BATCH = 10_000;
const MOST_CONCURRENCY = 1_000;

/** An event for metrics and alerts. */
export interface Event {
  /** `waiting` is for an unavailable service, `stuck` because no queue accepts a dead letter. */
  kind: "retry" | "dead letter" | "waiting" | "stuck";
  topic: string;
  partition: number;
  /** For a batch, that of its first message. */
  offset: string;
  reason: string;
  /** What the handler or the decoding has thrown. It is not enumerable: a logged event must not show a request's credentials. */
  readonly error: unknown;
}

export interface RuleOptions {
  /** Whether a message that cannot be processed becomes a dead letter; if false, `consume` ends with its error. Default: true. */
  enableDLQ?: boolean;
  /** If false, each message has one attempt. Default: true. */
  enableRetries?: boolean;
  /** Whether the handler is paused for a while after `breaker` outages in a row. Default: true. */
  enableCircuitBreaker?: boolean;
  /** The application's name, for its dead letters. It is also the `client.id`, unless the settings have one. */
  service?: string;
  /** How often a message is tried before it is a dead letter. Default: 5. */
  attempts?: number;
  /**
   * Milliseconds between two attempts, up to an hour, or a list such as `[1_000, 10_000, 60_000]` whose last repeats.
   * The later messages of the partition, or with `concurrency` of the key, wait meanwhile. By default it doubles from 100 to 5,000.
   */
  retryDelayMs?: number | readonly number[];
  /**
   * Processes up to this many messages at once (at most 1,000), also of one partition. Messages of one key stay in
   * order, and one that waits holds up only its key. Not for batches.
   */
  concurrency?: number;
  /** How many outages in a row open the circuit breaker. Default: 5. */
  breaker?: number;
  /**
   * Whether a message waits for an outage even while the handler succeeds for others. Set it if the handler calls its
   * service for only some messages. Default: true with `concurrency`, else false.
   */
  alwaysWait?: boolean;
  /** Whether the handler takes messages without a value. Default: false. */
  tombstones?: boolean;
  /** Makes each call of the handler a span of OpenTelemetry, in its sender's trace. Needs @opentelemetry/api. Default: false. */
  tracing?: boolean;
  /** Receives every event except success, for metrics and alarms. It may be async: the partition or key waits for it, and its errors are logged. */
  watch?: (event: Event) => unknown;
}

export interface BatchOptions {
  /** The most messages in a batch, up to 10,000. A batch also ends at 8 MB of encoded values. Default: 500. */
  size?: number;
  /** Milliseconds that a message waits for its batch to fill. Default: 200. */
  waitMs?: number;
}

/** The options with their defaults. */
export interface Rules {
  enableDLQ: boolean;
  service: string;
  attempts: number;
  delays: number[];
  concurrency: number | undefined;
  breaker: number;
  alwaysWait: boolean;
  tombstones: boolean;
  watch: ((event: Event) => unknown) | undefined;
}

export const DEFAULTS = { enableDLQ: true, enableRetries: true, enableCircuitBreaker: true, service: "", attempts: 5, breaker: 5, alwaysWait: false, tombstones: false, tracing: false };
export const RULE_OPTIONS = [...Object.keys(DEFAULTS), "retryDelayMs", "concurrency", "watch"];
export const BATCH_DEFAULTS = { size: 500, waitMs: 200 };

export function rulesOf(options: RuleOptions): Rules {
  return {
    enableDLQ: options.enableDLQ ?? DEFAULTS.enableDLQ,
    service: options.service ?? DEFAULTS.service,
    attempts: options.enableRetries === false ? 1 : (options.attempts ?? DEFAULTS.attempts),
    delays: [options.retryDelayMs ?? []].flat(),
    concurrency: options.concurrency,
    breaker: options.enableCircuitBreaker === false ? Infinity : (options.breaker ?? DEFAULTS.breaker),
    alwaysWait: options.alwaysWait ?? options.concurrency !== undefined,
    tombstones: options.tombstones ?? DEFAULTS.tombstones,
    watch: options.watch,
  };
}

export function boundsOf({ size = BATCH_DEFAULTS.size, waitMs = BATCH_DEFAULTS.waitMs }: BatchOptions): Required<BatchOptions> {
  return { size, waitMs };
}

/** Names an option of a wrong type. */
export function notRules(options: RuleOptions): string | undefined {
  const areNumbers = rulesOf(options).delays.every((delay) => typeof delay === "number");
  return (
    notLike(options, { ...DEFAULTS, concurrency: 1 }) ??
    (options.watch ? notCallback("option watch", options.watch) : undefined) ??
    (areNumbers ? undefined : "the option retryDelayMs must be a number of milliseconds, or an array of them")
  );
}

/** The values that are out of range, or would be ignored. */
export function* ruleFaults(options: RuleOptions): Generator<string> {
  const { attempts, delays } = rulesOf(options);
  for (const name of ["attempts", "breaker"] as const) {
    const count = options[name] ?? 1;
    if (!Number.isInteger(count) || count < 1) yield `${name} must be at least 1, got ${count}`;
  }
  if (options.retryDelayMs !== undefined && !(delays.length && delays.every(isTime))) {
    yield `retryDelayMs must be from 0 to ${LONGEST_CHOICE_MS}, got [${delays.join(", ")}]`;
  }
  const { concurrency = 1 } = options;
  if (!Number.isInteger(concurrency) || concurrency < 1 || concurrency > MOST_CONCURRENCY) {
    yield `concurrency must be from 1 to ${MOST_CONCURRENCY}, got ${concurrency}`;
  }
  if (options.enableRetries === false) {
    if ((options.attempts ?? 1) > 1) yield "attempts has no effect with enableRetries: false: remove one of them";
    if (delays.length) yield "retryDelayMs has no effect with enableRetries: false: remove one of them";
  } else if (attempts > 0 && attempts <= delays.length) {
    yield `retryDelayMs [${delays.join(", ")}] needs at least ${delays.length + 1} attempts, but attempts is ${attempts}: ` +
      "raise attempts, or remove the delays that are never used";
  }
  if (options.enableCircuitBreaker === false && options.breaker !== undefined) {
    yield "breaker has no effect with enableCircuitBreaker: false: remove one of them";
  }
}

/** `names` are those by which the program has given the options. */
export function* batchFaults(options: BatchOptions, { concurrency }: RuleOptions, names = { size: "size", waitMs: "waitMs" }): Generator<string> {
  if (concurrency !== undefined) yield "concurrency is for single messages: remove it, or process no batches";
  const { size, waitMs } = boundsOf(options);
  if (!Number.isInteger(size) || size < 1 || size > LARGEST_BATCH) yield `${names.size} must be from 1 to ${LARGEST_BATCH}, got ${size}`;
  if (!isTime(waitMs)) yield `${names.waitMs} must be from 0 to ${LONGEST_CHOICE_MS}, got ${waitMs}`;
}

function isTime(milliseconds: number): boolean {
  return milliseconds >= 0 && milliseconds <= LONGEST_CHOICE_MS;
}
