/**
 * Finds the offset at which each assigned partition is read.
 *
 * librdkafka would ask the group's coordinator itself. But after some errors it gives up, and then keeps the partitions
 * without ever fetching them.
 */

import { setTimeout as sleep } from "node:timers/promises";

import { textOf } from "../ignored";
import type { Commit, KafkaConsumer, TopicPartition } from "../librdkafka";
import type { KafkaError, Settings } from "../transport";

export const BEGINNING = -2;
export const END = -1;
const STORED = -1000;
/** How long the coordinator is asked. Meanwhile, the consumer fetches nothing. */
const ASK_MS = 20_000;
const ANSWER_MS = 5_000;
const PAUSE_MS = 200;

/** Returns whether a consumer reads a partition from its beginning if its group has no offset there. */
export function startsAtBeginning(settings: Settings): boolean {
  return /^(earliest|smallest|beginning)$/i.test(textOf(settings["auto.offset.reset"]));
}

/** Returns the group's commit for each partition, some without an offset; undefined if they stay unknown, or the consumer stops. */
export async function commitsFor(
  consumer: KafkaConsumer,
  places: TopicPartition[],
  isStopping: () => boolean,
  onFault: (error: KafkaError) => void,
): Promise<Commit[] | undefined> {
  const deadline = performance.now() + ASK_MS;
  while (!isStopping() && performance.now() < deadline) {
    try {
      return places.length ? await ask(consumer, places) : [];
    } catch (error) {
      onFault(error as KafkaError);
      await sleep(PAUSE_MS);
    }
  }
  return undefined;
}

/** Returns an assignment with offsets. `counts` has each topic's number of partitions at the start. */
export function startsOf(commits: Commit[], settings: Settings, counts: Map<string, number>): TopicPartition[] {
  const firstOffset = ({ topic, partition }: TopicPartition): number => {
    // In an added partition, the group would skip what was written before it found the partition.
    if (startsAtBeginning(settings) || partition >= (counts.get(topic) ?? Infinity)) return BEGINNING;
    // librdkafka reports that error.
    return /^error$/i.test(textOf(settings["auto.offset.reset"])) ? STORED : END;
  };
  return commits.map((commit) => (commit.offset >= 0 ? commit : { topic: commit.topic, partition: commit.partition, offset: firstOffset(commit) }));
}

function ask(consumer: KafkaConsumer, places: TopicPartition[]): Promise<Commit[]> {
  return new Promise((resolve, reject) => {
    const asked = places.map(({ topic, partition }) => ({ topic, partition }));
    consumer.committed(asked, ANSWER_MS, (error, commits) => {
      // The binding puts the error of a single partition in its place.
      const failure = error ?? commits.find((commit) => commit instanceof Error);
      if (failure) reject(failure);
      else resolve(commits.map((commit) => ({ ...commit, offset: commit.offset ?? END })));
    });
  });
}
