/** Takes a producer's messages, and limits how many may wait and for how long, wherever they wait. */

import { noteDelivery } from "../deliveries";
import { Lane } from "./lane";
import type { Log } from "../librdkafka";
import { Pacer } from "../pacing/pacer";
import { type Carrier, Pending } from "./pending";
import { queueIsFull, timedOut } from "../refusals";
import { deliveryMs } from "../settings";
import type { Outgoing, Settings, Writer } from "../transport";

/** How often librdkafka looks for messages whose time is over. It gets that long to report them itself. */
const EXPIRY_MS = 1000;
/** A program cannot be made to wait. Its messages are refused while the queue is full, and its first has waited so long. */
export const BEHIND_MS = 10_000;
/** librdkafka's defaults. */
const MOST_MESSAGES = 100_000;
const MOST_KBYTES = 1024 * 1024;

export class LibrdkafkaWriter implements Writer {
  readonly #carrier: Carrier;
  readonly #mostMessages: number;
  readonly #mostBytes: number;
  readonly #unanswered = new Set<Pending>();
  #bytes = 0;
  /** Only a timer sets it, so that a burst of any size is taken. */
  #isBehind = false;
  #expiry: NodeJS.Timeout | undefined;
  readonly #emptied: (() => void)[] = [];

  /** A SettingsError if librdkafka does not take the settings. Connects when it is first used. */
  constructor(
    private readonly settings: Settings,
    log: Log,
    { paces = false } = {},
  ) {
    this.#carrier = new (paces ? Pacer : Lane)(settings, log);
    this.#mostMessages = Number(settings["queue.buffering.max.messages"] ?? MOST_MESSAGES) || Infinity;
    this.#mostBytes = Number(settings["queue.buffering.max.kbytes"] ?? MOST_KBYTES) * 1024;
  }

  send(record: Outgoing, sentAt = performance.now()): Promise<string> {
    const isFull = this.#unanswered.size >= this.#mostMessages || this.#bytes >= this.#mostBytes;
    if (isFull && this.#isBehind) return Promise.reject(queueIsFull(record.topic));
    const answer = Promise.withResolvers<string>();
    const message = new Pending(record, sentAt, answer, this.#forget);
    noteDelivery(answer.promise, message);
    this.#unanswered.add(message);
    this.#bytes += message.size;
    this.#expiry ??= setInterval(() => this.#expire(), EXPIRY_MS).unref();
    this.#carrier.add(message);
    return answer.promise;
  }

  async close(): Promise<void> {
    while (this.#unanswered.size) await new Promise<void>((resolve) => this.#emptied.push(resolve));
    await this.#carrier.disconnect();
  }

  readonly #forget = (message: Pending): void => {
    this.#unanswered.delete(message);
    this.#bytes -= message.size;
    if (this.#unanswered.size) return;
    this.#isBehind = false;
    for (const resolve of this.#emptied.splice(0)) resolve();
  };

  /** librdkafka counts a message's time only from its hand-over. */
  #expire(): void {
    const now = performance.now();
    const latest = now - deliveryMs(this.settings) - EXPIRY_MS;
    this.#isBehind = false;
    for (const message of this.#unanswered) {
      if (message.sentAt < latest) message.expire(timedOut(message.record.topic, this.settings));
      else if (message.sentAt < now - BEHIND_MS) this.#isBehind = true;
    }
    if (this.#unanswered.size) return;
    clearInterval(this.#expiry);
    this.#expiry = undefined;
  }
}
