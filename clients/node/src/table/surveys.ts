/** Asks which partitions a topic has, and where their logs begin and end. */

import { SettingsError, Unavailable } from "../errors";
import * as librdkafka from "../librdkafka";
import type { KafkaConsumer } from "../librdkafka";
import { hiddenTopics } from "../refusals";
import type { Settings } from "../transport";

const ANSWER_MS = 5_000;
const EARLIEST = -2;
const LATEST = -1;
/** Kafka's codes for a topic that is unknown, has an invalid name, or is forbidden. */
const HIDDEN = [3, 17, 29];

/** A topic's logs, by partition. */
export interface Survey {
  /** Each record that was acknowledged before this time of `performance.now` lies before `ends`. */
  askedAt: number;
  topicId: string;
  starts: Map<number, number>;
  /** High watermarks. The last stable offsets would leave out what follows an open transaction. */
  ends: Map<number, number>;
  /** Their addresses. */
  leaders: string[];
}

/** Resolves to a SettingsError if the topic or the right is missing, and to Unavailable after any other failure. */
export async function survey(consumer: KafkaConsumer, topic: string, settings: Settings): Promise<Survey | Error> {
  const askedAt = performance.now();
  try {
    const { error, topicId, partitions } = await librdkafka.describe(consumer, topic, ANSWER_MS);
    if (error && HIDDEN.includes(error.code)) return new SettingsError(hiddenTopics(new Map([[topic, error.code]]), settings).join());
    if (error) throw new Error(error.message);
    const places = partitions.map(({ partition }) => ({ topic, partition }));
    const starts = await librdkafka.offsetsAt(consumer, places, EARLIEST, ANSWER_MS);
    const ends = await librdkafka.offsetsAt(consumer, places, LATEST, ANSWER_MS);
    const leaders = new Set(partitions.flatMap(({ leader }) => (leader?.host ? [`${leader.host}:${leader.port}`] : [])));
    return { askedAt, topicId: topicId.base64, starts, ends, leaders: [...leaders] };
  } catch (error) {
    return new Unavailable(`Kafka at ${String(settings["bootstrap.servers"])} does not say where the topic ends (${(error as Error).message})`);
  }
}
