/**
 * Writes with librdkafka, which makes batches, sends them again where that is safe, and keeps their order.
 *
 * librdkafka's producer cannot go on after a refused batch, a fatal error, or the loss of all brokers. Each has the same
 * cure: it gets no more messages, returns what it has not written, and a successor gets those first. The successor
 * begins only after the last answer, so that no old request lands behind its own.
 */

import { Allowance, Credit } from "./allowance";
import { SettingsError } from "../errors";
import { BrokerWatcher } from "../knownBrokers";
import * as librdkafka from "../librdkafka";
import type { Log, Producer, Report } from "../librdkafka";
import type { Carrier, Pending } from "./pending";
import { heldBack, interruption, MESSAGE_TOO_LARGE, OF_BATCH, refusedMessage, timedOut } from "../refusals";
import { guilty, type Refused, smallerBatchSize } from "./refusedBatches";
import { MOST_PARKED, Screen } from "./screen";
import { isIdempotent } from "../settings";
import type { KafkaError, Settings } from "../transport";

/** The lowest of Kafka's codes; librdkafka's own are lower. */
const UNKNOWN_SERVER_ERROR = -1;
const QUEUE_FULL = -184;
const TIMED_OUT = -192;
const PURGED = -152;
const FATAL = -150;

const GAPLESS = "enable.gapless.guarantee";
const ONE_BY_ONE = { "batch.num.messages": 1, [GAPLESS]: false };
/** The binding cannot take messages back from librdkafka, which would write all that it has in spite of a hold. */
const MOST_HANDED_BYTES = 16 * 1024 * 1024;
/** How often a lane without work looks whether the process has any other. */
const LOOK_MS = 100;
/** The queue keeps so many free places before it is compacted. */
const FEW_MESSAGES = 1000;
/** How often librdkafka says which requests are under way. */
const STATISTICS_MS = 500;
/** How long Kafka may take to read a request once a throttle has ended. */
const READING_MS = 1000;
/** librdkafka's default. */
const BATCH_SIZE = 1_000_000;
/** What Node.js lists although it keeps no process alive. */
const STANDARD_STREAMS = new Set(["TTYWrap", "PipeWrap"]);

/** One of librdkafka's producers, from its start until it is replaced. */
class Run {
  state: "new" | "starting" | "ready" | "failed" = "new";
  /** Messages that it has taken and not reported on, by number: V8 looks after each object that librdkafka holds. */
  readonly underWay = new Map<number, Pending>();
  bytes = 0;
  /** Messages that it has given back. */
  readonly returned: Pending[] = [];
  /** The refused batches, by topic and partition. */
  readonly refused = new Map<string, Refused[]>();
  /** Whether Kafka has taken or refused a message: then another producer gets further. */
  hasWorked = false;
  /** Whether it has ended in a known way. After any other, Kafka may yet store a request with its returned messages. */
  mayResend = false;
  failure: unknown;
  /** Its fatal error, if an outage has caused that. Later failures only follow from it. */
  outage: Error | undefined;
  /** Whether the last statistics said that it has ended. */
  hasEnded = false;
  /** Until then, Kafka may store a request that has timed out on a throttled connection. */
  mutedUntil = 0;
  /** It gets no more while it has more than this. */
  most = Infinity;
  look: NodeJS.Timeout | undefined;

  constructor(readonly producer: Producer) {}

  /** For when no more reports will come. */
  returnAll(): void {
    for (const message of this.underWay.values()) this.returned.push(message);
    this.underWay.clear();
  }
}

export class Lane implements Carrier {
  #run: Run;
  /** Messages that librdkafka has not taken yet, from `#first` on. */
  #waiting: (Pending | undefined)[] = [];
  #first = 0;
  #number = 0;
  readonly #brokers = new BrokerWatcher();
  #allowance: Allowance | undefined;
  readonly #credit = new Credit();
  readonly #screens = new Map<string, Screen>();
  /** Sends each message in its own batch. */
  #single: Lane | undefined;
  /** Topics that take only smaller batches have lanes of their own. */
  readonly #apart = new Map<string, Lane>();
  #goesOnSoon = false;

  /**
   * A SettingsError if librdkafka does not take the settings. Connects when it is first used. A lane that serves another
   * one tells it of its answers.
   */
  constructor(
    private settings: Settings,
    private readonly log: Log,
    private readonly role?: { kind: "single" | "apart"; afterReport?: () => void },
  ) {
    this.#run = this.#createRun();
  }

  /** Whether Kafka has lately throttled it. */
  get isThrottled(): boolean {
    return this.#allowance !== undefined;
  }

  add(message: Pending): void {
    this.#queue(message);
    this.#fill();
  }

  async disconnect(): Promise<void> {
    const others = [...this.#apart.values(), ...(this.#single ? [this.#single] : [])];
    await Promise.all([...others.map((lane) => lane.disconnect()), this.#rest()]);
  }

  /** Connects, refreshes a topic's metadata, and returns the leader of each partition; none if Kafka does not say. */
  async leaders(topic: string): Promise<number[]> {
    const run = this.#run;
    if (run.state === "new") await this.#start(run);
    return run === this.#run && run.state === "ready" ? librdkafka.leadersOf(run.producer, topic) : [];
  }

  #queue(message: Pending): void {
    const apart = this.#apart.size ? this.#apart.get(message.record.topic) : undefined;
    if (apart) return apart.add(message);
    message.number = ++this.#number;
    this.#waiting.push(message);
  }

  #createRun(): Run {
    // Without it, librdkafka sends later batches before it reports a refused one.
    const gapless = isIdempotent(this.settings) && { [GAPLESS]: true };
    const alone = this.role?.kind === "single" && ONE_BY_ONE;
    const reports = { dr_cb: true, "statistics.interval.ms": STATISTICS_MS };
    const run = new Run(librdkafka.createClient("Producer", { ...this.settings, ...gapless, ...alone, ...reports }));
    run.producer.on("delivery-report", (error, report) => this.#onReport(run, error, report));
    run.producer.on("event.throttle", ({ throttleTime }) => this.#onThrottle(run, throttleTime));
    run.producer.on("event.stats", ({ message }) => {
      if (run === this.#run && this.#brokers.showsLoss(message)) this.#reconnect(run);
      else this.#abandon(run, message);
    });
    return run;
  }

  async #start(run: Run): Promise<void> {
    run.state = "starting";
    const fail = (error: unknown): void => this.#fail(run, error);
    await librdkafka.start(run.producer, this.settings, this.log, fail).catch(fail);
    if (run !== this.#run || run.state !== "starting") return;
    run.producer.setPollInBackground(true);
    run.state = "ready";
    run.look = setInterval(() => this.#look(), LOOK_MS).unref();
    this.#fill();
  }

  /** Gives librdkafka as much as it may have. */
  #fill(): void {
    const run = this.#run;
    while (this.#waiting[this.#first]?.isExpired) this.#shift().drop();
    if (run.state === "new" && this.#waiting[this.#first]) void this.#start(run);
    if (run.state !== "ready" || run.underWay.size > run.most) return;
    run.most = Infinity;
    for (const screen of this.#screens.values()) {
      screen.sendDue((message, isAlone) => (isAlone ? this.#sendAlone(message) : this.#hand(run, message)));
    }
    if (this.#allowance?.isOver(performance.now())) this.#allowance = undefined;
    const next = this.#waiting[this.#first];
    if (!this.#allowance) {
      this.#sendWaiting(run, Math.min(this.#credit.bytes, MOST_HANDED_BYTES - run.bytes));
    } else if (next && !run.underWay.size) {
      const allowed = Math.min(this.#allowance.beginRound(next.size, performance.now()), MOST_HANDED_BYTES);
      this.#allowance.noteRound(this.#sendWaiting(run, allowed));
    }
  }

  /** Hands waiting messages to librdkafka or to their topic's screen; returns their bytes. */
  #sendWaiting(run: Run, mostBytes: number): number {
    let bytes = 0;
    for (let next = this.#waiting[this.#first]; next && bytes < mostBytes && this.#passOn(run, next); next = this.#waiting[this.#first]) {
      bytes += next.size;
      this.#shift();
    }
    return bytes;
  }

  #passOn(run: Run, message: Pending): boolean {
    const screen = this.#screens.size ? this.#screens.get(message.record.topic) : undefined;
    if (screen && !screen.letsPass(message)) {
      if (screen.parked.length >= MOST_PARKED) return false;
      screen.park(message);
      this.#goOnSoon();
      return true;
    }
    const isTaken = this.#hand(run, message);
    if (isTaken) screen?.noteSent(message);
    return isTaken;
  }

  /** An array's own `shift` moves all of a long one. */
  #shift(): Pending {
    const message = this.#waiting[this.#first]!;
    this.#waiting[this.#first++] = undefined;
    if (this.#first > FEW_MESSAGES && this.#first * 2 >= this.#waiting.length) this.#first -= this.#waiting.splice(0, this.#first).length;
    return message;
  }

  #sendAlone(message: Pending): boolean {
    this.#single ??= new Lane(this.settings, this.log, { kind: "single", afterReport: () => this.#goOnSoon() });
    this.#single.add(message);
    return true;
  }

  /** Whether librdkafka has taken or refused the message; else it has to wait. */
  #hand(run: Run, message: Pending): boolean {
    if (message.isExpired) message.drop();
    else if (message.isBehindGap) message.reject(heldBack(message.record.topic));
    if (message.isAnswered || run.state !== "ready") return message.isAnswered;
    const { partition = message.chosenPartition, timestamp = message.createdAt } = message.record;
    try {
      librdkafka.produce(run.producer, message.record, partition, timestamp, message.number);
      run.underWay.set(message.number, message);
      run.bytes += message.size;
      this.#credit.bytes -= message.size;
    } catch (error) {
      const { code } = error as KafkaError;
      if (code === QUEUE_FULL) run.most = run.underWay.size / 2;
      else if (code === FATAL) this.#fail(run, error);
      else this.#refuse(message, error as KafkaError);
      return code !== QUEUE_FULL && code !== FATAL;
    }
    return true;
  }

  #onReport(run: Run, error: KafkaError | null | undefined, { opaque, partition, offset }: Report): void {
    const message = run.underWay.get(opaque as number);
    if (!message) return;
    run.underWay.delete(message.number);
    run.bytes -= message.size;
    const isOfKafka = !error || error.code >= UNKNOWN_SERVER_ERROR;
    run.hasWorked ||= isOfKafka;
    if (isOfKafka) this.#credit.earn(message.size);
    // librdkafka stops at each refusal by Kafka.
    if (error && isOfKafka) run.mayResend = true;
    if (!error && offset < 0 && isIdempotent(this.settings)) {
      // librdkafka has only concluded it from a later batch, which is wrong for a partition's first.
      message.reject(timedOut(message.record.topic, this.settings));
    } else if (!error) {
      message.resolve(String(offset));
    } else if (OF_BATCH.has(error.code) && this.role?.kind !== "single") {
      entry(run.refused, `${message.record.topic} ${partition}`, () => []).push({ message, error });
      run.returned.push(message);
      this.#fail(run, error);
    } else if (error.code === PURGED || (error.code === TIMED_OUT && run.state === "failed")) {
      // A producer that fails says of what it has not sent that its time is over.
      run.returned.push(message);
      this.#fail(run, error);
    } else {
      this.#refuse(message, error);
    }
    this.#goOnSoon();
    this.role?.afterReport?.();
  }

  #refuse(message: Pending, error: KafkaError): void {
    message.errorCode = error.code;
    message.reject(refusedMessage(error, message.record, this.settings));
  }

  #onThrottle(run: Run, throttleMs: number): void {
    if (!throttleMs) return;
    run.mutedUntil = Math.max(run.mutedUntil, performance.now() + throttleMs + READING_MS);
    if (this.#allowance) return this.#allowance.noteThrottle(throttleMs, performance.now());
    this.log(4, "Kafka throttles this producer: it is over its quota, or a disk is nearly full");
    this.#allowance = new Allowance(throttleMs, performance.now());
  }

  /** A failed producer neither sends nor reports the messages that it meant to send again. */
  #abandon(run: Run, statistics: string): void {
    if (run.state !== "failed" || !run.underWay.size) return;
    const hadEnded = run.hasEnded;
    run.hasEnded = librdkafka.hasEnded(statistics);
    // By the second time, all of its reports have arrived.
    if (!hadEnded || !run.hasEnded) return;
    run.returnAll();
    this.#goOnSoon();
  }

  /** Gives all waiting messages to a producer that starts from `bootstrap.servers`. */
  #reconnect(run: Run): void {
    this.log(4, "librdkafka has forgotten all brokers, and another producer takes over");
    run.returnAll();
    run.hasWorked = run.mayResend = true;
    run.state = "failed";
    this.#goOnSoon();
  }

  #fail(run: Run, error: unknown): void {
    if (run !== this.#run) return;
    run.state = "failed";
    run.outage ??= interruption(error);
    if (!(run.failure instanceof SettingsError)) run.failure = error instanceof SettingsError ? error : (run.outage ?? error);
    // Without a login there will be no reports either.
    if (error instanceof SettingsError) run.returnAll();
    this.#goOnSoon();
  }

  /** Reports come in bulk, and a failure may come while messages are handed over. */
  #goOnSoon(): void {
    if (this.#goesOnSoon) return;
    this.#goesOnSoon = true;
    setImmediate(() => {
      this.#goesOnSoon = false;
      this.#goOn();
    });
  }

  #goOn(): void {
    const { state, underWay, mutedUntil } = this.#run;
    const hasEnded = state === "failed" && !underWay.size && performance.now() > mutedUntil;
    if (hasEnded && !this.#screens.values().some(({ isAsking }) => isAsking)) this.#takeOver(this.#run);
    this.#fill();
  }

  /** Another producer goes on with what is left, unless it would fail like this one. */
  #takeOver(run: Run): void {
    const parked = [...this.#screens.values()].flatMap((screen) => screen.takeParked());
    for (const batch of run.refused.values()) this.#learnFrom(batch);
    const left = [...run.returned, ...parked].sort((one, other) => one.number - other.number).concat(this.#unsent);
    const mayWork = run.hasWorked && !(run.failure instanceof SettingsError);
    const mayResend = run.mayResend && !run.outage;
    for (const message of mayWork ? (mayResend ? [] : run.returned) : left) message.reject(run.failure);
    void this.#renew();
    for (const message of left) if (!message.isAnswered) this.#queue(message);
  }

  /** Rejects what is surely invalid in a refused batch, and keeps the next batch from the same fate. */
  #learnFrom(batch: Refused[]): void {
    const { topic } = batch[0]!.message.record;
    const { accepted } = entry(this.#screens, topic, () => new Screen());
    for (const { message, error } of guilty(batch)) {
      this.#refuse(message, error);
      accepted.noteAnswer(message);
    }
    if (batch[0]!.error.code !== MESSAGE_TOO_LARGE) {
      accepted.doubtRecords();
    } else if (batch.length === 1 || !batch.every(({ message }) => accepted.hasProvedSize(message))) {
      accepted.doubtSizes();
    } else {
      const settings = { ...this.settings, "batch.size": smallerBatchSize(Number(this.settings["batch.size"] ?? BATCH_SIZE), batch) };
      if (this.role) this.settings = settings;
      else this.#apart.set(topic, new Lane(settings, this.log, { kind: "apart" }));
    }
  }

  /** Disconnects, and forgets the waiting messages; the next message connects again. */
  #renew(): Promise<void> {
    const { look, producer } = this.#run;
    clearInterval(look);
    this.#run = this.#createRun();
    [this.#waiting, this.#first] = [[], 0];
    return librdkafka.stop(producer);
  }

  /** A connected producer would keep a process alive that has nothing else to do. */
  #look(): void {
    this.#credit.renew(performance.now());
    this.#goOn(); // a pause may be over
    const others = process.getActiveResourcesInfo().filter((resource) => !STANDARD_STREAMS.has(resource));
    if (!others.length) void this.#rest();
  }

  get #unsent(): Pending[] {
    return this.#waiting.slice(this.#first) as Pending[];
  }

  /** Disconnects unless somebody still waits for a message. */
  async #rest(): Promise<void> {
    const { underWay, returned } = this.#run;
    const parked = [...this.#screens.values()].flatMap((screen) => screen.parked);
    const isAwaited = (message: Pending): boolean => !message.isExpired;
    if (underWay.values().some(isAwaited)) return;
    const left = [...underWay.values(), ...returned, ...parked, ...this.#unsent];
    if (left.some(isAwaited)) return;
    for (const message of left) message.drop();
    await this.#renew();
  }
}

function entry<Value>(map: Map<string, Value>, name: string, make: () => NoInfer<Value>): Value {
  if (!map.has(name)) map.set(name, make());
  return map.get(name)!;
}
