/**
 * Reads with librdkafka. One loop asks for records all the time, whatever handlers do, and carries out what the group
 * decides; the partitions are processed side by side.
 */

import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";

import { Assignment } from "./assignment";
import { commit, CommitPace } from "./commitPace";
import { CutOffWatcher, REFRESH } from "../cutOffBroker";
import { CORRUPT_MESSAGE, DamageGate, fetchIn, isDamage, RUNBOOK } from "./damage";
import { handOut, handOutDamage, nameOf, pauseOrResume, receive } from "./fetching";
import { type Health, Vitals } from "./health";
import { type HookOptions, Hooks } from "./hooks";
import { KeyedPartition } from "../byKey/keyedPartition";
import { BrokerWatcher } from "../knownBrokers";
import * as librdkafka from "../librdkafka";
import type { KafkaConsumer, Log, TopicPartition } from "../librdkafka";
import { LogEnds } from "./logEnds";
import { NotingCommits } from "../byKey/notingCommits";
import { type AssignedPartition, Partition, type Take, type TakeBatches } from "./partition";
import type { Progress } from "../byKey/progressNote";
import { recreatedTopic, withTopicLog } from "./recreatedTopics";
import { hiddenTopics, refusedConsumer } from "../refusals";
import { Scheduler } from "../byKey/scheduler";
import { Signal } from "./signal";
import { startsAtBeginning } from "./startOffsets";
import { endsBefore, LEAVE_MS, STOP_MS } from "./stopping";
import type { KafkaError, Settings } from "../transport";
import { UnassignedWatcher } from "./unassigned";

const REVOKE_PARTITIONS = -174;

/** How long the loop rests at most. */
const REST_MS = 100;
/** How long brokers may take to say which topics there are, before they are asked again. */
const ANSWER_MS = 2_000;
/** How long a partition that goes elsewhere waits for its handler, unless `max.poll.interval.ms` is longer. */
const PATIENCE_MS = 300_000;
/** How often librdkafka says which brokers it knows. */
const STATISTICS_MS = 2_000;
/** How long a closing consumer is given to tell of another change. */
const LAST_CHANGE_MS = 50;
/** How long a stop waits for the end of a rebalance. Members hear of one within a heartbeat, 3 s. */
const SETTLE_MS = 4_500;
const SETTLE_TURN_MS = 20;

export class LibrdkafkaReader {
  /** When a stop ends, whatever it waits for; a time of `performance.now`. */
  deadline = Infinity;
  /** Whether the stop has left a handler or a request hanging. */
  isAbandoned = false;
  #consumer: KafkaConsumer;
  readonly #brokers = new BrokerWatcher();
  readonly #cutOff: CutOffWatcher;
  readonly #commitPace: CommitPace;
  readonly #unassigned: UnassignedWatcher;
  readonly #vitals: Vitals;
  readonly #assignment: Assignment;
  readonly #logEnds = new LogEnds();
  /** Why the consumer must be replaced. While there is a reason, its records are not handed out. */
  readonly #replacementReasons = new Set<string>();
  #isDisconnecting = false;
  #release: NodeJS.Timeout | undefined;
  /** Where partitions end for now, as told with the records that were asked for last. */
  readonly #ends: Required<TopicPartition>[] = [];
  readonly #news = new Signal();
  readonly #rested = new Signal();
  #take: Take | TakeBatches | Scheduler = () => false;
  #topics: string[] = [];
  #looping: Promise<void> | undefined;
  #asked: Promise<string[]> | undefined;
  #stopping: Promise<void> | undefined;
  #isOver = false;
  #hasFailed = false;
  #complaint = "";
  #end!: () => void;
  #fail!: (error: unknown) => void;
  readonly #ended = new Promise<void>((resolve, reject) => {
    this.#end = resolve;
    this.#fail = (error) => {
      this.#hasFailed = true;
      reject(error);
    };
  });

  /** A SettingsError if librdkafka does not take the settings. */
  constructor(
    private readonly settings: Settings,
    private readonly log: Log,
    private readonly stopTimeoutMs = STOP_MS,
    hooks: HookOptions = {},
  ) {
    this.#consumer = this.#createConsumer();
    this.#cutOff = new CutOffWatcher(Number(settings[REFRESH]));
    this.#unassigned = new UnassignedWatcher(log);
    this.#commitPace = new CommitPace(this.#commitIntervalMs);
    this.#vitals = new Vitals(STATISTICS_MS, this.#patienceMs, this.#commitPace.joinState);
    this.#assignment = new Assignment({
      settings,
      log,
      vitals: this.#vitals,
      hooks: new Hooks(hooks, this.#patienceMs, this.#fail),
      patienceMs: this.#patienceMs,
      isStopping: () => this.#stopping !== undefined,
      isLost: () => this.#consumer.isConnected() && this.#consumer.assignmentLost(),
      create: (place, inherited) => this.#createPartition(place, inherited),
      wake: () => this.#news.give(),
      complain: (error) => this.#complain(error),
    });
    this.#ended.catch(() => undefined);
  }

  get #partitions(): Map<string, AssignedPartition> {
    return this.#assignment.partitions;
  }

  get #patienceMs(): number {
    return Math.max(PATIENCE_MS, Number(this.settings["max.poll.interval.ms"] ?? 0));
  }

  get #commitIntervalMs(): number {
    return Number(this.settings["auto.commit.interval.ms"] ?? 0);
  }

  #createConsumer(): KafkaConsumer {
    const consumer = librdkafka.createClient("KafkaConsumer", {
      ...withTopicLog(this.settings),
      "statistics.interval.ms": STATISTICS_MS,
      rebalance_cb: (change: KafkaError, places: TopicPartition[]) => this.#onRebalance(change.code === REVOKE_PARTITIONS, places),
      // Known to the binding's own consumers alone: without it, records wait for the end of a rest.
      queue_non_empty_cb: () => this.#news.give(),
    });
    consumer.on("partition.eof", (end) => this.#ends.push(end));
    consumer.on("event.stats", ({ message }) => {
      this.#vitals.noteStatistics(message);
      if (this.#brokers.showsLoss(message)) this.#replacementReasons.add("librdkafka has forgotten all brokers");
    });
    consumer.on("event.log", ({ message }) => {
      this.#commitPace.note(message);
      this.#unassigned.note(message);
      this.#assignment.notes?.note(message);
      const fetch = fetchIn(message);
      if (fetch) this.#partitions.get(nameOf(fetch))?.gate.noteFetch(fetch);
      const topic = recreatedTopic(message);
      if (topic) this.#rewind(topic);
    });
    consumer.setDefaultConsumeTimeout(0);
    return consumer;
  }

  async start(): Promise<void> {
    const connecting = librdkafka.start(this.#consumer, this.settings, this.log, this.#fail);
    // `stop` waits for this: a consumer that is still connecting cannot be closed, and would keep the process alive.
    this.#looping = connecting.then(() => this.#loop()).catch(this.#fail);
    await connecting;
  }

  /** Those of these topics that cannot be seen. Waits until a broker answers. */
  hidden(topics: string[]): Promise<string[]> {
    return this.#answer(async () => {
      this.#assignment.counts = await librdkafka.topicsOf(this.#consumer, ANSWER_MS);
      return topics.filter((topic) => !this.#assignment.counts.has(topic));
    });
  }

  /** What to do about topics that cannot be seen. */
  async explain(hidden: string[]): Promise<string[]> {
    if (!hidden.length) return [];
    return this.#answer(async () =>
      hiddenTopics(await librdkafka.errorsOf(this.#consumer, hidden, ANSWER_MS), this.settings),
    );
  }

  /** Gives each record of these topics to `take`, those of a partition in their order, until `stop`. */
  async run(topics: string[], take: Take | TakeBatches | Scheduler): Promise<void> {
    if (take instanceof Scheduler) this.#assignment.notes = new NotingCommits(this.#commitIntervalMs, this.log);
    this.#take = take;
    this.#topics = topics;
    this.#consumer.subscribe(topics);
    await this.#ended;
  }

  health(stalledAfterMs: number): Health {
    return this.#vitals.health(stalledAfterMs, this.#stopping !== undefined);
  }

  stop(): Promise<void> {
    this.#stopping ??= this.#leave();
    return this.#stopping;
  }

  async #leave(): Promise<void> {
    this.deadline = performance.now() + this.stopTimeoutMs + LEAVE_MS;
    if (!(await endsBefore(this.deadline - LEAVE_MS, this.#assignment.leave()))) {
      this.isAbandoned = true;
      this.log(4, "the consumer stops before its handler has ended: that message will be processed again");
    }
    if (!(await endsBefore(this.deadline - LEAVE_MS / 2, this.#assignment.release()))) {
      this.isAbandoned = true;
      this.log(4, "the consumer stops before onAssign or onRevoke has ended");
    }
    if (!(await endsBefore(this.deadline, this.#close()))) {
      this.isAbandoned = true;
      this.log(4, "the consumer ends before Kafka has answered: its last messages may be repeated, and the group may wait for it until session.timeout.ms");
    }
    this.#end();
  }

  async #close(): Promise<void> {
    await this.#settle();
    this.#isOver = true;
    this.#goOn();
    await Promise.all([this.#looping, this.#asked]);
    await this.#disconnect();
  }

  /** Waits for the end of a rebalance, or for a connection on which no request to join blocks others. */
  async #settle(): Promise<void> {
    const { joinState } = this.#commitPace;
    const isOpen = (): boolean => !this.#hasFailed && this.#consumer.isConnected() && !this.#isDisconnecting;
    const wait = async (isOver: () => boolean): Promise<void> => {
      const deadline = Math.min(performance.now() + SETTLE_MS, this.deadline - LEAVE_MS / 2);
      while (!isOver() && isOpen() && performance.now() < deadline) await sleep(SETTLE_TURN_MS);
    };
    if (isOpen() && joinState.isRebalancing) {
      // If the rebalance goes on, either request times out, and librdkafka connects again.
      this.#assignment.store(this.#consumer);
      commit(this.#consumer, this.#assignment.stored);
      const asked = this.#partitions.size ? [] : this.#topics.map((topic) => ({ topic, partition: 0 }));
      await librdkafka.commitsOf(this.#consumer, asked, SETTLE_TURN_MS).catch(() => undefined);
    }
    await wait(() => joinState.isSettled);
    if (isOpen() && joinState.isRebalancing && !this.#partitions.size && !this.settings["group.instance.id"]) {
      // A closing consumer would ask to leave at once, and only once. This waits for the new connection.
      const { leaves } = joinState;
      this.#consumer.unsubscribe();
      await wait(() => joinState.leaves > leaves);
    }
  }

  /** Closes the consumer, after the wait for its handlers. Pending rebalances come first, or closing would never end. */
  async #disconnect(): Promise<void> {
    await Promise.all([this.#cutOff.finish(), this.#logEnds.finish(), this.#assignment.notes?.finish()]);
    // The binding tells of a change only after the records that came with it.
    await nextTurn();
    await this.#assignment.carryOut(this.#consumer, false);
    this.#assignment.store(this.#consumer);
    this.#leaveIfIdle();
    this.#isDisconnecting = true;
    await librdkafka.stop(this.#consumer);
    this.#isDisconnecting = false;
    clearTimeout(this.#release);
  }

  /** librdkafka 2.16 closes a cooperative member without partitions, and does not leave its group. A static member is meant to stay. */
  #leaveIfIdle(): void {
    const consumer = this.#consumer;
    const isCooperative = String(this.settings["partition.assignment.strategy"]).includes("cooperative");
    if (isCooperative && !this.settings["group.instance.id"] && consumer.isConnected() && !consumer.assignments().length) consumer.unsubscribe();
  }

  /**
   * Answers the rebalance events of a closing consumer, which accepts only `unassign`. librdkafka does not wait for an
   * answer to each event, and a needless one could arrive while the consumer is destroyed. So this answers once,
   * after the last event, and only if the consumer is still closing.
   */
  #releaseAllSoon(): void {
    clearTimeout(this.#release);
    this.#release = setTimeout(() => {
      try {
        this.#consumer.unassign();
      } catch (error) {
        // It has closed meanwhile.
        this.log(7, String(error));
      }
    }, LAST_CHANGE_MS);
  }

  async #loop(): Promise<void> {
    // Tells a producer without work that the process has some.
    const work = setInterval(() => undefined, 60_000);
    while (!this.#isOver) {
      const singly = [...this.#partitions.values()].some(({ gate }) => gate.needsSingleEvents);
      const { records, error } = await receive(this.#consumer, singly);
      this.#rested.clear();
      if (!this.#stopping && !this.#replacementReasons.size) await handOut(this.#consumer, records, this.#ends.splice(0), this.#partitions);
      if (error) this.#onError(error);
      if (records.length) this.#cutOff.postpone();
      else if (this.#topics.length) this.#cutOff.askIfDue(() => librdkafka.errorsOf(this.#consumer, this.#topics, ANSWER_MS));
      await this.#assignment.carryOut(this.#consumer, performance.now() < this.deadline - LEAVE_MS);
      this.#store();
      if (this.#assignment.isUnread) this.#replacementReasons.add("the group's committed offsets are still unknown");
      if (!this.#stopping) this.#logEnds.askIfDue(this.#consumer, this.#partitions);
      this.#vitals.noteTurn(this.#partitions.values());
      // Records that wait for long cost more than they need, so the next ones come when a partition has none left.
      await (records.length ? this.#rested : this.#news).wait(REST_MS);
      await this.#applyBackpressure();
      if (this.#replacementReasons.size && this.#topics.length && !this.#stopping) await this.#reconnect().catch(this.#fail);
      else if (!this.#stopping && this.#unassigned.takeGap(this.#commitPace.joinState)) this.#rejoin();
    }
    clearInterval(work);
  }

  /**
   * Commits offset 0 for the assigned partitions of a recreated topic. Kafka deletes a topic's offsets with it, but
   * librdkafka may have committed an old one since.
   */
  #rewind(topic: string): void {
    this.#replacementReasons.add(`${topic} was deleted and created again`);
    for (const partition of this.#partitions.values()) {
      if (partition.place.topic !== topic) continue;
      partition.isDeleted = true;
      const start = [{ ...partition.place, offset: 0 }];
      try {
        this.#consumer.offsetsStore(start);
        // Automatic commits never go backwards.
        this.#consumer.commit(start);
      } catch (error) {
        // It was just revoked, or the new topic is smaller.
        this.log(7, String(error));
      }
    }
  }

  /** Makes the group rebalance, which a new consumer with the same `group.instance.id` would not. */
  #rejoin(): void {
    this.#consumer.unsubscribe();
    this.#consumer.subscribe(this.#topics);
  }

  /** Goes on with a consumer that starts from `bootstrap.servers` and the committed offsets. */
  async #reconnect(): Promise<void> {
    for (const reason of this.#replacementReasons) this.log(4, `${reason}, and another consumer takes over`);
    await this.#assignment.leave();
    await this.#assignment.release();
    await this.#disconnect();
    this.#replacementReasons.clear();
    this.#assignment.clear();
    this.#ends.length = 0;
    this.#consumer = this.#createConsumer();
    await librdkafka.start(this.#consumer, this.settings, this.log, this.#fail);
    if (!this.#stopping) this.#consumer.subscribe(this.#topics);
  }

  /** Asks until a broker answers; nothing if the reader ends before. */
  #answer(ask: () => Promise<string[]>): Promise<string[]> {
    this.#asked = this.#ask(ask);
    return Promise.race([this.#asked, this.#ended.then(() => [])]);
  }

  async #ask(ask: () => Promise<string[]>): Promise<string[]> {
    while (!this.#stopping) {
      try {
        return await ask();
      } catch (error) {
        this.#complain(error as KafkaError);
      }
    }
    return [];
  }

  #onError(error: KafkaError): void {
    if (isDamage(error)) handOutDamage(error, this.#partitions);
    else if (error.code === CORRUPT_MESSAGE) this.#complain({ ...error, message: `a broker cannot read a partition's log: see ${RUNBOOK}` });
    else this.#complain(error);
  }

  /** Fetches no more for partitions that have enough, or that wait at a damaged batch. */
  async #applyBackpressure(): Promise<void> {
    for (const partition of this.#partitions.values()) {
      if (partition.error !== undefined) this.#fail(partition.error);
      partition.gate.endLongTry();
      partition.gate.warnOfSilence(partition.isPaused);
      if (partition.isPaused && partition.gate.isDue && partition.hasRoom) await partition.gate.reopen(this.#consumer);
      pauseOrResume(this.#consumer, partition);
    }
  }

  #store(): void {
    const { isResting, joinState } = this.#commitPace;
    if (this.#assignment.notes) this.#assignment.notes.storeIfDue(this.#consumer, isResting, joinState.isRebalancing);
    else this.#assignment.store(this.#consumer, isResting);
    this.#commitPace.commitLeftOut(this.#consumer, () => this.#assignment.stored);
  }

  #onRebalance(isRevoked: boolean, places: TopicPartition[]): void {
    if (this.#isDisconnecting) this.#releaseAllSoon();
    else this.#assignment.noteChange(isRevoked, places);
  }

  #createPartition(place: TopicPartition, inherited: Progress | undefined): AssignedPartition {
    const gate = new DamageGate(place, this.log, startsAtBeginning(this.settings));
    const goOn = (): void => this.#goOn();
    if (!(this.#take instanceof Scheduler)) return new Partition(place, this.#take, goOn, this.#partitions, gate);
    const partition = new KeyedPartition(place, this.#take, goOn, gate, inherited);
    this.#assignment.notes?.add(partition, inherited);
    return partition;
  }

  #goOn(): void {
    this.#news.give();
    this.#rested.give();
  }

  #complain(error: KafkaError): void {
    const refusal = refusedConsumer(error, this.#topics, this.settings);
    if (refusal) this.#fail(refusal);
    else if (error.message !== this.#complaint) this.log(4, error.message);
    this.#complaint = error.message;
  }
}
