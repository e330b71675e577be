/** Asks where the logs of quiet partitions end. librdkafka repeats most failed fetches without a word. */

import type { KafkaConsumer, TopicPartition } from "../librdkafka";
import type { AssignedPartition } from "./partition";

/** How long Kafka has said nothing about a partition, before its leader is asked. */
const QUIET_MS = 10_000;
const ANSWER_MS = 5_000;

/** Asks for one partition at a time: each question takes one of the few threads of Node.js. */
export class LogEnds {
  #asking: Promise<void> | undefined;
  #nextAt = 0;

  /** Asks about the partition that has been quiet longest, and passes the answer to its gate. */
  askIfDue(consumer: KafkaConsumer, partitions: ReadonlyMap<string, AssignedPartition>): void {
    const now = performance.now();
    if (this.#asking || !partitions.size || now < this.#nextAt) return;
    this.#nextAt = now + QUIET_MS / 10;
    const [name, quietest] = [...partitions].reduce((one, other) => (other[1].gate.quietSince < one[1].gate.quietSince ? other : one));
    if (now < quietest.gate.quietSince + QUIET_MS) return;
    this.#asking = logEnd(consumer, quietest.place).then((end) => {
      if (partitions.get(name) === quietest) quietest.gate.noteLogEnd(end);
      this.#asking = undefined;
    });
  }

  /** Resolves when no request is under way, so that the consumer may be closed. */
  async finish(): Promise<void> {
    await this.#asking;
  }
}

/** Returns the offset, or why it is unknown. */
function logEnd(consumer: KafkaConsumer, { topic, partition }: TopicPartition): Promise<number | string> {
  return new Promise((resolve) =>
    consumer.queryWatermarkOffsets(topic, partition, ANSWER_MS, (error, marks) => resolve(error ? error.message : marks.highOffset)),
  );
}
