/**
 * Reads a partition from its beginning if it was added while the consumer ran.
 *
 * With `auto.offset.reset=latest`, the group would skip what is written to it before the group has found it.
 */

import { textOf } from "./ignored";
import * as librdkafka from "./librdkafka";
import type { KafkaConsumer, TopicPartition } from "./librdkafka";
import type { Settings } from "./transport";

export const BEGINNING = -2;
const ANSWER_MS = 10_000;

/** Returns whether a consumer reads a partition from its beginning if its group has no offset there. */
export function startsAtBeginning(settings: Settings): boolean {
  return /^(earliest|smallest|beginning)$/i.test(textOf(settings["auto.offset.reset"]));
}

/** Returns an assignment with a first offset for each added partition. `counts` are the topics' sizes at the start. */
export async function withStarts(consumer: KafkaConsumer, places: TopicPartition[], counts: Map<string, number>): Promise<TopicPartition[]> {
  const assignment = [];
  for (const place of places) {
    const isAdded = place.partition >= (counts.get(place.topic) ?? Infinity);
    // If the offset is unknown, repeating messages is better than skipping them.
    const isUnread = isAdded && (await librdkafka.committed(consumer, place, ANSWER_MS).catch(() => undefined)) === undefined;
    assignment.push(isUnread ? { ...place, offset: BEGINNING } : place);
  }
  return assignment;
}
