/** Runs the consumer's processor on given messages, without Kafka and without delays. */

import { inspect } from "node:util";

import { Breaker } from "../consuming/breaker";
import { Collector } from "../consuming/collector";
import { SettingsError } from "../errors";
import { classOf, type DeadLetterClass, isForAnother } from "../letters";
import { Message } from "../consuming/message";
import { notLike, notOptions } from "../mistakes";
import { type BatchHandler, type Handler, type Handling, Processor } from "../consuming/processor";
import type { Decoder } from "../consuming/reading";
import { notCallback } from "../results";
import { BATCH_DEFAULTS, batchFaults, type BatchOptions, boundsOf, DEFAULTS, notRules, RULE_OPTIONS, ruleFaults, type RuleOptions, rulesOf } from "../consuming/rules";
import { tracedIf } from "../tracing";
import { listed, type Rec } from "../transport";
import { snapshot } from "../values";

const GROUP = "test";

/** The options of a consumer that need no cluster, with the same meanings and defaults. */
export interface DeliverOptions extends RuleOptions {
  /** The consumer group; it matters only for replayed messages. Default: "test". */
  group?: string;
}

/** Only the messages of a handle, whose keys have a type, must fit the handler. */
type Checked<Given extends Message> = NoInfer<unknown extends Given["key"] ? Message : Given>;

/** A message that a consumer would give up. */
export interface DeadLetter<Given = Message> {
  message: Given;
  /** What the handler threw last. */
  error: unknown;
  errorClass: DeadLetterClass;
  attempts: number;
}

/** What became of the given messages. A replay for another group is in none of the lists. */
export interface Outcome<Given = Message> {
  processed: Given[];
  deadLetters: DeadLetter<Given>[];
  /** Messages that wait for the end of an outage, with all after them in their partition, or with `concurrency` of their key. */
  waiting: Given[];
}

/**
 * Gives a handler these messages as `consume` would, but skips all delays. After `breaker` outages in a row (5), the
 * rest of the partition counts as `waiting`. With `concurrency`, that many keys are processed at once, and only the
 * rest of the key waits. Rejects with whatever would end a consumer.
 */
export function deliver<Given extends Message = Message>(handle: Handler<Checked<Given>>, messages: readonly Given[], options: DeliverOptions = {}): Promise<Outcome<Checked<Given>>> {
  return run({ handle: handle as Handler }, messages, options) as Promise<Outcome<Checked<Given>>>;
}

/** Like `deliver`, but as `consumeBatches` would. */
export function deliverBatches<Given extends Message = Message>(
  handle: BatchHandler<Checked<Given>>,
  messages: readonly Given[],
  options: DeliverOptions & BatchOptions = {},
): Promise<Outcome<Checked<Given>>> {
  return run({ handle: handle as BatchHandler, isBatch: true }, messages, options) as Promise<Outcome<Checked<Given>>>;
}

async function run(handling: Handling, messages: readonly Message[], options: DeliverOptions & BatchOptions): Promise<Outcome> {
  check(handling, messages, options);
  const traced = tracedIf(options.tracing, handling, options.group ?? GROUP);
  const outcome: Outcome = { processed: [], deadLetters: [], waiting: [] };
  const sequences = new Map<string, Sequence>();
  const lastOffsets = new Map<string, number>();
  for (const message of messages) {
    const partition = `${message.topic}|${message.partition}`;
    const offset = Math.max((lastOffsets.get(partition) ?? -1) + 1, Number(message.offset));
    lastOffsets.set(partition, offset);
    const name = options.concurrency ? `${partition}|${keyOf(message, offset)}` : partition;
    const sequence = sequences.get(name) ?? new Sequence(traced, options, outcome);
    sequences.set(name, sequence);
    sequence.add(message, offset);
  }
  await runAll([...sequences.values()], options.concurrency ?? 1);
  return options.concurrency ? inOrderOf(messages, outcome) : outcome;
}

/** Equal for equal keys, which may be records. A message without a key has no order. */
function keyOf(message: Message, offset: number): string {
  const { rawKey } = message;
  if (rawKey) return `bytes ${rawKey.toString("latin1")}`;
  if (message.key === null) return `offset ${offset}`;
  return `value ${inspect(message.key, { sorted: true, depth: null, maxArrayLength: null, maxStringLength: null })}`;
}

/**
 * Runs so many sequences at once. Those that meet an outage go on afterwards, one at a time, as when a consumer has
 * slowed down. After an error, it waits for the running calls, as a consumer does.
 */
async function runAll(sequences: Sequence[], concurrency: number): Promise<void> {
  const unbegun = sequences.values();
  const errors: unknown[] = [];
  const halted: (() => Promise<void>)[] = [];
  const fail = (error: unknown): void => {
    errors.push(error);
    for (const sequence of sequences) sequence.leave();
  };
  const runToOutage = (sequence: Sequence): Promise<void> =>
    new Promise((resolve) => {
      const halt = (): Promise<void> =>
        new Promise((resume) => {
          halted.push(() => {
            resume();
            return ended;
          });
          resolve();
        });
      const ended: Promise<void> = sequence.run(concurrency > 1 ? halt : undefined).catch(fail).then(resolve);
    });
  const work = async (): Promise<void> => {
    for (const sequence of unbegun) await runToOutage(sequence);
  };
  await Promise.all(Array.from({ length: concurrency }, work));
  for (const goOn of halted) await goOn();
  if (errors.length) throw errors[0];
}

/** Sorts an outcome, so that it does not depend on which call ended first. */
function inOrderOf(messages: readonly Message[], { processed, deadLetters, waiting }: Outcome): Outcome {
  const indexes = new Map(messages.map((message, index) => [message, index]));
  const compare = (left: Message, right: Message): number => indexes.get(left)! - indexes.get(right)!;
  return {
    processed: processed.sort(compare),
    deadLetters: deadLetters.sort((left, right) => compare(left.message, right.message)),
    waiting: waiting.sort(compare),
  };
}

function check({ handle, isBatch }: Handling, messages: unknown, options: DeliverOptions & BatchOptions): void {
  const known = [...(isBatch ? Object.keys(BATCH_DEFAULTS) : []), "group", ...RULE_OPTIONS];
  const areMessages = Array.isArray(messages) && messages.every((message) => message instanceof Message);
  const mistake =
    notCallback("handler", handle) ??
    (areMessages ? undefined : "the messages must be an array of what message(value) returns") ??
    notOptions("the third argument", options, known) ??
    notLike(options, { ...BATCH_DEFAULTS, group: GROUP }) ??
    notRules(options);
  if (mistake) {
    const call = `(handle, messages, { ${known.join(", ")} })`;
    throw new TypeError(`${mistake}. Call ${isBatch ? `deliverBatches${call}` : `deliver${call}, or deliverBatches for batches`}`);
  }
  const faults = [...ruleFaults(options), ...(isBatch ? batchFaults(options, options) : [])];
  if (faults.length) throw new SettingsError(faults.join("; "));
}

/** A record's Buffer stands for its message. Each attempt gets a copy, as if it were decoded anew. */
function decoderOf(messages: Map<Buffer | null, Message>): Decoder {
  return {
    fetch: () => undefined,
    value: (_, bytes) => snapshot(messages.get(bytes)?.value),
    key: (_, bytes) => snapshot(messages.get(bytes)?.key),
    valueAs: (bytes, generated: { typeName: string }) => messages.get(bytes)?.valueAs<unknown>(generated),
  };
}

/** The messages of one partition or key, with a processor that never waits, and notes what happens. */
class Sequence extends Processor {
  readonly #unfinished = new Map<Rec, Message>();
  readonly #gone = new AbortController();
  readonly #collector: Collector;
  #outages = 0;
  #halt: (() => Promise<void>) | undefined;

  constructor(
    handling: Handling,
    private readonly options: DeliverOptions & BatchOptions,
    private readonly outcome: Outcome,
    private readonly byBuffer = new Map<Buffer | null, Message>(),
  ) {
    const rules = rulesOf(options);
    super({
      ...rules,
      ...handling,
      codec: decoderOf(byBuffer),
      breaker: new Breaker(Infinity), // `pause` ends the sequence where a real one would open
      letters: rules.enableDLQ ? { send: () => Promise.resolve("0") } : undefined,
      absent: new Set(),
      group: options.group ?? GROUP,
      watch: rules.watch ?? (() => undefined),
    });
    this.#collector = new Collector(boundsOf(handling.isBatch ? options : { size: 1 }));
  }

  add(message: Message, offset: number): void {
    const { topic, partition, timestamp } = message;
    const token = Buffer.alloc(Buffer.isBuffer(message.value) ? message.value.length : 0);
    const value = message.value === null ? null : token;
    const record = { topic, partition, timestamp, offset, key: token, value, headers: listed(message.headers) };
    this.byBuffer.set(token, message);
    if (!isForAnother(record, this.options.group ?? GROUP)) this.#unfinished.set(record, message);
    this.#collector.add([record], 0);
  }

  /** At the first outage, it waits for `halt`. */
  async run(halt?: () => Promise<void>): Promise<void> {
    this.#halt = halt;
    const { signal } = this.#gone;
    while (this.#collector.deadline !== undefined && !signal.aborted) {
      await this.takeBatch(this.#collector.take(), signal, (part) => {
        this.#outages = 0;
        this.outcome.processed.push(...part.flatMap((record) => this.#remove(record) ?? []));
      });
    }
    for (const message of this.#unfinished.values()) this.outcome.waiting.push(message);
  }

  leave(): void {
    this.#gone.abort();
  }

  protected override pause(_: number, __: AbortSignal, isOutage = false): Promise<void> {
    this.#outages = isOutage ? this.#outages + 1 : 0;
    if (this.#outages >= (this.options.breaker ?? DEFAULTS.breaker)) this.leave();
    const halt = this.#halt;
    if (!isOutage || !halt) return Promise.resolve();
    this.#halt = undefined;
    return halt();
  }

  protected override giveUp(record: Rec, gone: AbortSignal, error: unknown, attempts: number): Promise<boolean> {
    const message = this.#remove(record);
    if (message) this.outcome.deadLetters.push({ message, error, errorClass: classOf(error), attempts });
    return super.giveUp(record, gone, error, attempts);
  }

  #remove(record: Rec): Message | undefined {
    const message = this.#unfinished.get(record);
    this.#unfinished.delete(record);
    return message;
  }
}
