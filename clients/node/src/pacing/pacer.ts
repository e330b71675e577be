/**
 * Keeps a busy producer's latency low when brokers answer slowly, as they do when each batch is synced.
 *
 * librdkafka puts one partition into each request, and a broker handles a connection's requests one after another. So
 * under steady load, many small batches queue in the connection, and each costs its own syncs.
 *
 * For such a topic, the pacer keeps messages until their connection is free, and then sends all that one partition
 * has. It also spreads the partitions over several lanes: producers of librdkafka with connections of their own.
 */

import { Lane } from "../sending/lane";
import type { Log } from "../librdkafka";
import { LaneDealer, type Layout } from "./layout";
import { type Batch, Schedule } from "./schedule";
import { DIRECT, PacedTopic } from "./topic";
import type { Carrier, Pending } from "../sending/pending";
import type { Settings } from "../transport";

/** The batches have formed already. With 0, librdkafka would send the first message of each alone. */
const OF_LANES = { "linger.ms": 1 };
const LOOK_UP_MS = 5000;
const RETRY_MS = 1000;
const TICK_MS = 20;
/** Beyond it, idle topics are forgotten. */
const MOST_TOPICS = 10_000;

export class Pacer implements Carrier {
  readonly #lanes = new Map<number, Lane>();
  readonly #dealer = new LaneDealer();
  /** What each lane has last been told, by topic and lane. */
  readonly #partitionCounts = new Map<string, number>();
  readonly #topics = new Map<string, PacedTopic>();
  readonly #switching = new Set<PacedTopic>();
  readonly #schedule = new Schedule<Pending>();
  #scheduled = 0;
  /** The unanswered batches, by their last messages. */
  readonly #batchEnds = new Map<Pending, Batch<Pending>>();
  /** Look-ups run one after another: each waits in one of Node.js's few worker threads. */
  #lookUps: Promise<void> = Promise.resolve();
  #pacesSoon = false;
  #tick: NodeJS.Timeout | undefined;

  /** A SettingsError if librdkafka does not take the settings. Connects when it is first used. */
  constructor(
    private readonly settings: Settings,
    private readonly log: Log,
  ) {
    this.#lanes.set(DIRECT, new Lane(settings, log));
  }

  add(message: Pending): void {
    const now = performance.now();
    const name = message.record.topic;
    const topic = this.#topics.get(name) ?? this.#addTopic(name);
    topic.restIfIdle(now);
    const mayGain = topic.isPaced || (topic.isBusy && !this.#open(DIRECT).isThrottled);
    if (mayGain && now >= topic.lookUpAt) this.#lookUp(name, topic);
    this.#sort(topic, message, now);
  }

  async disconnect(): Promise<void> {
    await this.#lookUps;
    await Promise.all([...this.#lanes.values()].map((lane) => lane.disconnect()));
  }

  #addTopic(name: string): PacedTopic {
    if (this.#topics.size >= MOST_TOPICS) for (const [other, { isIdle }] of this.#topics) if (isIdle) this.#topics.delete(other);
    const topic = new PacedTopic();
    this.#topics.set(name, topic);
    return topic;
  }

  #sort(topic: PacedTopic, message: Pending, now: number): void {
    if (topic.isSwitching) {
      topic.wait(message);
      return;
    }
    message.sortedAt = now;
    message.afterAnswer = this.#onAnswer;
    const backlog = topic.sort(message);
    if (!backlog) {
      this.#open(DIRECT).add(message);
      return;
    }
    this.#scheduled++;
    this.#schedule.add(backlog, message, now);
    this.#paceSoon();
  }

  readonly #onAnswer = (message: Pending): void => {
    const now = performance.now();
    this.#topics.get(message.record.topic)!.answered(message.sortedAt, now);
    const batch = this.#batchEnds.size ? this.#batchEnds.get(message) : undefined;
    if (batch) {
      this.#schedule.noteAnswer(batch, now);
      this.#batchEnds.delete(message);
    }
    if (this.#isHolding) this.#paceSoon();
  };

  #paceSoon(): void {
    if (this.#pacesSoon) return;
    this.#pacesSoon = true;
    setImmediate(() => {
      this.#pacesSoon = false;
      this.#pace();
    });
  }

  #pace(): void {
    const now = performance.now();
    for (const topic of this.#switching) {
      for (const message of topic.endSwitch(now)) this.#sort(topic, message, now);
      if (!topic.isSwitching) this.#switching.delete(topic);
    }
    for (const batch of this.#schedule.due(now)) {
      const messages = batch.messages.splice(0);
      this.#scheduled -= messages.length;
      this.#batchEnds.set(messages.at(-1)!, batch);
      for (const message of messages) this.#open(batch.backlog.lane).add(message);
    }
    if (this.#isHolding) {
      this.#tick ??= setInterval(() => this.#pace(), TICK_MS);
      return;
    }
    clearInterval(this.#tick);
    this.#tick = undefined;
  }

  get #isHolding(): boolean {
    return this.#scheduled > 0 || this.#switching.size > 0;
  }

  #lookUp(name: string, topic: PacedTopic): void {
    topic.lookUpAt = Infinity;
    this.#lookUps = this.#lookUps.then(async () => {
      // Without a layout, the messages go on as before.
      const layout = topic.isIdle ? undefined : await this.#layoutOf(name).catch(() => undefined);
      topic.lookUpAt = performance.now() + (layout ? LOOK_UP_MS : RETRY_MS);
      if (!layout || topic.isIdle) return;
      topic.offer(layout, performance.now());
      if (topic.isSwitching) this.#switching.add(topic);
      this.#paceSoon();
    });
  }

  /** Asks Kafka for a topic's layout, and prepares its lanes. */
  async #layoutOf(topic: string): Promise<Layout | undefined> {
    // The direct lane so knows the same partitions, and no key returns to its old one when the pacing ends.
    const leaders = await this.#open(DIRECT).leaders(topic);
    if (!leaders.length) return undefined;
    const layout = this.#dealer.layout(topic, leaders);
    // A lane refuses a message for a partition that it does not know.
    const agrees = (lane: number): boolean => this.#partitionCounts.get(`${topic} ${lane}`) === leaders.length;
    const stale = [...new Set(layout.lanes)].filter((lane) => !agrees(lane));
    await Promise.all(stale.map(async (lane) => this.#partitionCounts.set(`${topic} ${lane}`, (await this.#open(lane).leaders(topic)).length)));
    return layout.lanes.every(agrees) ? layout : undefined;
  }

  #open(lane: number): Lane {
    if (!this.#lanes.has(lane)) this.#lanes.set(lane, new Lane({ ...this.settings, ...OF_LANES }, this.log));
    return this.#lanes.get(lane)!;
  }
}
