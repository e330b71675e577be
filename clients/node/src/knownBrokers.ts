/**
 * Detects that librdkafka has forgotten all brokers, and so will never connect again.
 *
 * While all brokers shut down, the last one may answer that the cluster has none. librdkafka then drops those that it
 * knows, and does not always go back to `bootstrap.servers`. It reports no error: only its statistics show that state,
 * and only a new client ends it.
 */

const BROKER = /"source": ?"(?:configured|learned)"/;

/** Reads the statistics of a client and of its successors. */
export class BrokerWatcher {
  #hadBrokers = true;

  /** Whether the last broker was lost since the previous statistics. With an invalid address, that is so only once. */
  showsLoss(statistics: string): boolean {
    const hadBrokers = this.#hadBrokers;
    this.#hadBrokers = BROKER.test(statistics);
    return hadBrokers && !this.#hadBrokers;
  }
}
