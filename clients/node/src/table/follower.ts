/**
 * Reads a topic into a table's contents, and keeps them up to date.
 *
 * Surveys at intervals show whether it has succeeded, whatever the cause if not: a lost broker, a damaged batch or an
 * open transaction. One remedy serves all stalls: a new consumer, which begins at the present leaders.
 */

import { fetchIn, isDamage } from "../consuming/damage";
import { handOut, handOutDamage, nameOf, pauseOrResume, receive } from "../consuming/fetching";
import { recreatedTopic, withTopicLog } from "../consuming/recreatedTopics";
import { Signal } from "../consuming/signal";
import { endsBefore, LEAVE_MS } from "../consuming/stopping";
import { RegistryError, SettingsError } from "../errors";
import { Unusable } from "../language";
import * as librdkafka from "../librdkafka";
import type { KafkaConsumer, Log, TopicPartition } from "../librdkafka";
import { refusedConsumer } from "../refusals";
import { type Connection, ofTable } from "../settings";
import type { KafkaError, Settings } from "../transport";
import { Contents, type TablePartition } from "./contents";
import type { Rows } from "./rows";
import { survey, type Survey } from "./surveys";

const SURVEY_MS = 5_000;
const STALL_MS = 10_000;
/** After so long a stall, compaction may have removed tombstones that the table has not read. */
const RELOAD_MS = 600_000;
const WARNING_MS = 30_000;
const RETRY_MS = 500;
const REST_MS = 100;
const OUT_OF_RANGE = -140;
/** librdkafka looks for the coordinator of a group that it never uses. */
const GROUP_REFUSED = 30;
/** What a registry answers to a login that it refuses. */
const DENIED = [401, 403];

/** What a table needs of its reader. */
export interface Source {
  readonly contents: Pick<Contents, "values" | "completeAt">;
  /** Why it reads no more; empty while it does. */
  readonly end: string;
  /** Why the contents may be behind. */
  readonly reason: string;
  /** Asks for a survey that begins after this call. */
  hurry(): void;
  close(): Promise<void>;
}

export interface Limits {
  maxBytes: number;
  maxStalenessMs: number;
}

export class Follower implements Source {
  contents: Contents;
  end = "";
  #settings: Settings = {};
  #log: Log = () => undefined;
  #consumer: KafkaConsumer | undefined;
  #connectedAt = 0;
  #ends: Required<TopicPartition>[] = [];
  readonly #news = new Signal();
  #survey: { asking: Promise<void>; positions: Map<number, number>; answer?: Survey | Error } | undefined;
  #surveyedAt = -Infinity;
  #isWanted = false;
  #leaders: string[] | undefined;
  #fault = "";
  #complaint = "";
  #reloadReason = "";
  #warnedAt = performance.now();
  readonly #running: Promise<void>;

  constructor(
    private readonly rows: Rows,
    connection: Connection | Promise<Connection>,
    private readonly limits: Limits,
  ) {
    this.contents = this.#createContents();
    this.#running = this.#run(connection);
  }

  get reason(): string {
    return this.#fault || this.contents.lag || "Kafka has not answered yet";
  }

  hurry(): void {
    this.#isWanted = true;
    this.#news.give();
  }

  /** Waits only briefly: nothing interrupts librdkafka's wait for a hung broker. */
  async close(): Promise<void> {
    this.end ||= "it is closed";
    this.rows.close();
    this.#news.give();
    await endsBefore(performance.now() + LEAVE_MS, this.#running);
  }

  async #run(connecting: Connection | Promise<Connection>): Promise<void> {
    // Tells a producer without work that the process has some.
    const work = setInterval(() => undefined, 60_000);
    try {
      const { kafka, registry, log } = await connecting;
      [this.#settings, this.#log] = [ofTable(kafka), log];
      await this.#withRegistry(() => this.rows.fetchSchemas(registry));
      await this.#connect();
      while (!this.end) await this.#takeTurn(this.#consumer!);
    } catch (error) {
      this.#fail(error as Error);
    }
    this.contents = this.#createContents();
    await this.#disconnect();
    clearInterval(work);
  }

  async #takeTurn(consumer: KafkaConsumer): Promise<void> {
    const { contents } = this;
    const partitions = [...contents.partitions.values()];
    const { records, error } = await receive(consumer, partitions.some(({ gate }) => gate.needsSingleEvents));
    if (error) this.#onError(error);
    if (this.#reloadReason) return this.#reload();
    await handOut(consumer, records, this.#ends.splice(0), contents.partitions);
    if (error && isDamage(error)) handOutDamage(error, contents.partitions);
    await this.#takeRecords();
    for (const partition of partitions) {
      partition.gate.endLongTry();
      if (partition.isPaused && partition.gate.isDue) await partition.gate.reopen(consumer);
      pauseOrResume(consumer, partition);
    }
    this.#takeSurvey(consumer);
    contents.noteProgress();
    this.#warnIfBehind();
    if (this.#stalledMs(partitions.filter(({ gate }) => !gate.isDamaged)) > STALL_MS && performance.now() > this.#connectedAt + STALL_MS && !this.#survey?.answer) {
      await this.#connect();
    } else if (!records.length) {
      await this.#news.wait(REST_MS);
    }
  }

  async #takeRecords(): Promise<void> {
    const { rows } = this;
    const { values, arrived } = this.contents;
    const { hasMovedKeys } = values;
    for (const { key, value, partition, offset, timestamp } of arrived.splice(0).flat()) {
      if (key === null) continue;
      const fetching = rows.fetch(key, value);
      if (fetching) await fetching.catch(() => this.#withRegistry(() => rows.fetch(key, value)));
      values.put(rows.identity(key), { partition, offset, timestamp, value: value && value.toString("latin1") });
    }
    if (values.hasMovedKeys && !hasMovedKeys) this.#log(4, `${rows.topic} has keys in several partitions: its table goes by timestamps there`);
    if (values.bytes <= this.limits.maxBytes) return;
    const [keys, most] = [values.newest.size, this.limits.maxBytes].map((count) => count.toLocaleString("en"));
    throw new SettingsError(`its ${keys} keys so far need more than maxBytes, which is ${most}: raise maxBytes, or keep this stream in a database`);
  }

  async #withRegistry(fetch: () => Promise<void> | undefined): Promise<void> {
    for (;;) {
      try {
        await fetch();
        this.#fault = "";
        return;
      } catch (error) {
        if (!(error instanceof RegistryError) || error instanceof Unusable || DENIED.includes(error.status ?? 0) || this.end) throw error;
        this.#fault = error.message;
        this.#warnIfBehind();
        await new Signal().wait(RETRY_MS);
      }
    }
  }

  #takeSurvey(consumer: KafkaConsumer): void {
    const now = performance.now();
    const pauseMs = this.#fault ? RETRY_MS : Math.min(SURVEY_MS, this.limits.maxStalenessMs / 4);
    if (this.#survey?.answer) {
      const { answer, positions } = this.#survey;
      this.#survey = undefined;
      this.#use(consumer, answer, positions);
    } else if (!this.#survey && (now > this.#surveyedAt + pauseMs || (this.#isWanted && !this.#fault))) {
      [this.#surveyedAt, this.#isWanted] = [now, false];
      const asking = survey(consumer, this.rows.topic, this.#settings).then((answer) => {
        if (this.#survey) this.#survey.answer = answer;
        this.#news.give();
      });
      this.#survey = { asking, positions: this.contents.positions };
    }
  }

  #use(consumer: KafkaConsumer, answer: Survey | Error, positions: Map<number, number>): void {
    if (answer instanceof Error) {
      if (answer instanceof SettingsError && !this.#leaders) throw answer;
      if (answer instanceof SettingsError) this.contents.completeAt = -Infinity;
      this.#fault = answer.message;
      return;
    }
    [this.#fault, this.#leaders] = ["", answer.leaders];
    const mayLackTombstones = this.#stalledMs([...this.contents.partitions.values()]) > RELOAD_MS;
    this.#reloadReason ||= this.contents.contradiction(answer, positions) || (mayLackTombstones ? "it may have missed tombstones" : "");
    if (!this.#reloadReason) assign(consumer, this.contents.aimAt(answer));
  }

  #stalledMs(partitions: TablePartition[]): number {
    return Math.max(0, ...partitions.map(({ movedAt }) => performance.now() - movedAt));
  }

  #warnIfBehind(): void {
    const now = performance.now();
    if (now < Math.max(this.#warnedAt, this.contents.completeAt) + WARNING_MS) return;
    this.#warnedAt = now;
    this.#log(4, `the table of ${this.rows.topic} is behind: ${this.reason}`);
  }

  #onError(error: KafkaError): void {
    if (error.code === OUT_OF_RANGE) this.#reloadReason ||= "its log no longer has the table's next offset";
    if (error.code === OUT_OF_RANGE || error.code === GROUP_REFUSED || isDamage(error)) return;
    const refusal = refusedConsumer(error, [this.rows.topic], this.#settings);
    if (refusal) throw refusal;
    if (error.message !== this.#complaint) this.#log(4, error.message);
    this.#complaint = error.message;
  }

  #fail({ message }: Error): void {
    if (!this.end) console.error(`the table of ${this.rows.topic} ends: ${message}`);
    this.end ||= message;
  }

  async #reload(): Promise<void> {
    this.#log(4, `the table reads ${this.rows.topic} again from its beginning, because ${this.#reloadReason}`);
    this.contents = this.#createContents();
    await this.#connect();
    this.#reloadReason = "";
  }

  #createContents(): Contents {
    return new Contents(this.rows.topic, (severity, text) => this.#log(severity, text));
  }

  async #connect(): Promise<void> {
    await this.#disconnect();
    const consumer = librdkafka.createClient("KafkaConsumer", {
      ...withTopicLog(this.#settings),
      "bootstrap.servers": [...(this.#leaders ?? []), this.#settings["bootstrap.servers"]].join(","),
      queue_non_empty_cb: () => this.#news.give(),
    });
    [this.#consumer, this.#ends, this.#isWanted] = [consumer, [], true];
    consumer.on("partition.eof", (end) => this.#ends.push(end));
    consumer.on("event.log", ({ message }) => {
      const fetch = fetchIn(message);
      if (fetch) this.contents.partitions.get(nameOf(fetch))?.gate.noteFetch(fetch);
      if (recreatedTopic(message)) this.#reloadReason ||= "it was deleted and created again";
    });
    consumer.setDefaultConsumeTimeout(0);
    await librdkafka.start(consumer, this.#settings, this.#log, (error) => this.#fail(error));
    this.#connectedAt = performance.now();
    for (const partition of this.contents.partitions.values()) partition.restart();
    assign(consumer, [...this.contents.partitions.values()]);
  }

  /** A consumer must not close during a survey. */
  async #disconnect(): Promise<void> {
    await this.#survey?.asking;
    if (this.#survey?.answer instanceof Error) this.#fault = this.#survey.answer.message;
    this.#survey = undefined;
    if (this.#consumer) await librdkafka.stop(this.#consumer);
    this.#consumer = undefined;
  }
}

function assign(consumer: KafkaConsumer, partitions: TablePartition[]): void {
  if (partitions.length) consumer.incrementalAssign(partitions.map(({ place, position }) => ({ ...place, offset: position })));
}
