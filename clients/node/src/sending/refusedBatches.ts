/** Who is to blame when Kafka refuses a batch, which it does for one invalid message or for its size. */

import type { Pending } from "./pending";
import { OTHER_RECORD } from "../refusals";
import type { KafkaError } from "../transport";

export interface Refused {
  message: Pending;
  error: KafkaError;
}

/**
 * Returns the messages that are invalid for a known reason: the only one, or those that Kafka names. If it names several,
 * librdkafka calls each an invalid record, also for its timestamp.
 */
export function guilty(batch: Refused[]): Refused[] {
  const named = batch.filter(({ error }) => error.code !== OTHER_RECORD);
  if (named.length === 1) return named;
  return named.length < batch.length ? named.filter(({ message }) => message.record.timestamp === undefined) : [];
}

/** Returns the `batch.size` to try after a batch of valid messages was too large for its topic. */
export function smallerBatchSize(batchSize: number, tooLarge: Refused[]): number {
  const bytes = tooLarge.reduce((sum, { message }) => sum + message.size, 0);
  return Math.ceil(Math.min(batchSize, bytes) / 2);
}
