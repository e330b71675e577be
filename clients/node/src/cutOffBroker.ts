/**
 * Gets a consumer away from a broker that is cut off from its peers, but still answers clients.
 *
 * librdkafka asks the broker that it has used last for metadata. So a consumer that fetches from one broker alone never
 * hears of new leaders from another one. An admin request goes to the broker that the last answer has called the
 * controller, and KRaft names a random one. Its answer updates the consumer, which then forgets a fenced broker.
 */

export const REFRESH = "topic.metadata.refresh.interval.ms";
/** How often a consumer asks for the leaders and the number of partitions. The cut-off broker may get the question, too. */
export const REFRESH_MS = 2_000;

/** Asks a random broker about a consumer's topics while the consumer gets no messages. */
export class CutOffWatcher {
  #quietSince = performance.now();
  #asking: Promise<unknown> | undefined;

  /** `intervalMs` is the consumer's refresh interval; it never asks if that is not positive. */
  constructor(private readonly intervalMs: number) {}

  /** Notes that the consumer has received messages. */
  postpone(): void {
    this.#quietSince = performance.now();
  }

  /** Calls `ask`, which must not reject, if it is time for that. */
  askIfDue(ask: () => Promise<unknown>): void {
    if (this.#asking || this.intervalMs <= 0 || performance.now() - this.#quietSince < this.intervalMs) return;
    this.postpone();
    this.#asking = ask().finally(() => (this.#asking = undefined));
  }

  /** Waits for the last question: a consumer must not close during one. */
  async finish(): Promise<void> {
    await this.#asking;
  }
}
