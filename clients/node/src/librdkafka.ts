/** What is used of librdkafka's binding for Node.js, and how its clients begin and end. */

import { SettingsError } from "./errors";
import { library } from "./library";
import { accountOf } from "./login/oauthSettings";
import { refusedConnection, refusedLogin } from "./refusals";
import { TokenLogin } from "./login/tokenLogin";
import type { KafkaError, Outgoing, Settings } from "./transport";

/** Severities are those of syslog: 3 is an error, 4 a warning, 7 for debugging. */
export type Log = (severity: number, text: string) => void;

export interface TopicPartition {
  topic: string;
  partition: number;
  offset?: number;
}
export interface Commit extends Required<TopicPartition> {
  /** The binding appends a zero byte when it writes, and drops the last byte when it reads. */
  metadata?: string;
}
export type RawHeaders = Record<string, Buffer | string>[];
export interface Consumed extends Required<TopicPartition> {
  timestamp: number;
  key: Buffer | null;
  value: Buffer | null;
  headers?: RawHeaders;
}
export interface Report {
  partition: number;
  offset: number;
  opaque: unknown;
}
interface Watermarks {
  highOffset: number;
}
interface Metadata {
  topics: { name: string; partitions: { id: number; leader: number }[] }[];
}
type Done<Result = unknown> = (error: KafkaError | null | undefined, result: Result) => void;

export interface Client {
  on(event: "event.log", listener: (line: { severity: number; fac: string; message: string }) => void): this;
  on(event: "event.error" | "error", listener: (error: Error) => void): this;
  on(event: "partition.eof", listener: (end: Required<TopicPartition>) => void): this;
  on(event: "delivery-report", listener: Done<Report>): this;
  on(event: "event.stats", listener: (statistics: { message: string }) => void): this;
  on(event: "event.throttle", listener: (throttle: { throttleTime: number }) => void): this;
  connect(options: object, done: Done): void;
  disconnect(done: Done): void;
  getMetadata(options: object, done: Done<Metadata>): void;
  isConnected(): boolean;
  removeAllListeners(event: "event.log"): void;
}
export interface Producer extends Client {
  produce(
    topic: string,
    partition: number | null,
    value: Buffer | string | null,
    key: Buffer | string | null,
    timestamp: number | null,
    opaque: unknown,
    headers: RawHeaders | undefined,
  ): void;
  setPollInBackground(on: boolean): void;
  disconnect(done: Done): void;
  disconnect(flushMilliseconds: number, done: Done): void;
}
export interface KafkaConsumer extends Client {
  subscribe(topics: string[]): void;
  unsubscribe(): void;
  assignments(): TopicPartition[];
  assignmentLost(): boolean;
  consume(most: number, done: Done<Consumed[]>): void;
  setDefaultConsumeTimeout(milliseconds: number): void;
  pause(places: TopicPartition[]): void;
  resume(places: TopicPartition[]): void;
  offsetsStore(places: TopicPartition[]): void;
  commit(places: TopicPartition[]): void;
  committed(places: TopicPartition[], timeout: number, done: Done<TopicPartition[]>): void;
  seek(place: Required<TopicPartition>, timeout: number, done: Done): void;
  getWatermarkOffsets(topic: string, partition: number): Watermarks;
  queryWatermarkOffsets(topic: string, partition: number, timeout: number, done: Done<Watermarks>): void;
  rebalanceProtocol(): string;
  assign(places: TopicPartition[]): void;
  unassign(): void;
  incrementalAssign(places: TopicPartition[]): void;
  incrementalUnassign(places: TopicPartition[]): void;
}
interface Description {
  name: string;
  error?: KafkaError;
  topicId: { base64: string };
  partitions: { partition: number; leader?: { host: string; port: number } | null }[];
}
interface Listed extends Required<TopicPartition> {
  error?: KafkaError;
}
interface Admin {
  describeTopics(topics: string[], options: object, done: Done<Description[]>): void;
  listOffsets(places: object[], options: object, done: Done<Listed[]>): void;
}
interface Binding {
  Producer: new (settings: Settings) => Producer;
  KafkaConsumer: new (settings: Settings) => KafkaConsumer;
  AdminClient: { createFrom(client: Client): Admin };
}

/** How librdkafka logs OFFSET_METADATA_TOO_LARGE. */
export const NOTE_TOO_LARGE = "Offset metadata string too large";
/**
 * One set of settings serves producers and consumers, connections change while a client gets to know the brokers, a
 * producer that stops at a refused batch is replaced, and a consumer has a warning of its own for a refused note.
 */
const HARMLESS = new RegExp(`will be ignored by this|Broker handle destroyed without termination|gap-?less.guarantee|${NOTE_TOO_LARGE}`);
const ERROR = 3;
const INFO = 6;
const DEBUG = 7;
const QUIET_MS = 30_000;
const MOST_LINES = 100;
const tokenLogins = new WeakMap<Client, TokenLogin>();
/** The admin client of each connected consumer. */
const admins = new WeakMap<Client, Admin>();
/** The last request for the metadata of one topic. The binding must not disconnect while it has a handle of that topic. */
const lookUps = new WeakMap<Client, Promise<unknown>>();
const METADATA_MS = 2000;
/** librdkafka takes a buffer without memory for null. */
const NULL = Buffer.alloc(0);
const EMPTY = Buffer.from(" ").subarray(0, 0);

export const binding = (): Binding => library() as unknown as Binding;

/** Creates a client without connecting; throws a SettingsError with every setting that librdkafka rejects. */
export function createClient<Kind extends "Producer" | "KafkaConsumer">(
  kind: Kind,
  given: Settings,
): InstanceType<Binding[Kind]> {
  const account = accountOf(given);
  const login = account && new TokenLogin(account);
  const settings = Object.fromEntries(Object.entries(login?.settings(given) ?? given).filter(([, value]) => value !== undefined));
  // Only the log says why a login has failed.
  if (Number(settings["log_level"] ?? INFO) < ERROR) settings["log_level"] = ERROR;
  const Constructor = binding()[kind] as new (settings: Settings) => InstanceType<Binding[Kind]>;
  const faultOf = ([name, value]: [string, unknown]): string[] => {
    try {
      new Constructor({ [name]: value });
      return [];
    } catch (error) {
      // librdkafka may have another name for it.
      const { message } = error as Error;
      return [message.includes(name) ? message : `${name}: ${message}`];
    }
  };
  try {
    const client = new Constructor(settings);
    if (login) tokenLogins.set(client, login);
    return client;
  } catch (error) {
    throw new SettingsError(Object.entries(settings).flatMap(faultOf).join("; ") || (error as Error).message);
  }
}

/**
 * Begins to connect, which goes on by itself for as long as brokers are away. `fail` hears of what ends all further
 * work: a login that is refused, or an error that librdkafka calls fatal.
 */
export async function start(client: Client, settings: Settings, log: Log, fail: (error: Error) => void): Promise<void> {
  const lines = new Map<string, number>();
  const login = tokenLogins.get(client);
  if (login) login.listener = { warn: (text) => log(4, text), fail };
  let lastFailure = "";
  // A consumer always has a debug log, with which librdkafka ignores `log_level`.
  const level = settings["debug"] ? DEBUG : Math.min(Number(settings["log_level"] ?? INFO), INFO);
  client.on("event.log", ({ severity, fac, message }) => {
    if (severity > Math.max(level, ERROR)) return;
    const line = message.replace(/^\[thrd:[^\]]*\]: /, "").replace(/ \(after [^)]*\)$/, "");
    const refusal = fac === "FATAL" ? new Error(`Kafka's client cannot go on: ${line}`) : refusedConnection(line, settings);
    if (refusal) fail(refusal);
    if (fac === "FAIL" && line.includes("SASL")) lastFailure = line;
    // It says the same each time it tries again.
    if (severity > level || HARMLESS.test(line) || Date.now() - (lines.get(line) ?? 0) < QUIET_MS) return;
    if (lines.size > MOST_LINES) lines.clear();
    lines.set(line, Date.now());
    log(severity, line);
  });
  client.on("event.error", ({ message }) => {
    // librdkafka also calls it that if the connection breaks or times out during the login.
    if (message !== "authentication failure" || lastFailure.includes("failed: Local:")) return;
    const refusal = login ? login.refusal(String(settings["bootstrap.servers"]), lastFailure) : refusedLogin(settings);
    if (refusal) fail(refusal);
  });
  client.on("error", ({ message }) => log(3, message));
  // `connect` would give up where no broker says in time which topics there are.
  client.getMetadata = (_, done) => done(null, { topics: [] });
  await new Promise<void>((resolve, reject) => {
    client.connect({}, (error) => (error ? reject(new SettingsError(error.message)) : resolve()));
  });
  Reflect.deleteProperty(client, "getMetadata");
  // `createFrom` copies the consumer's lock. Call it while that is free: the copy of a held lock is never released.
  if ("consume" in client) admins.set(client, binding().AdminClient.createFrom(client));
}

export async function stop(client: Producer | KafkaConsumer): Promise<void> {
  // What it has not delivered is refused already.
  client.removeAllListeners("event.log");
  const login = tokenLogins.get(client);
  if (login) login.listener = undefined;
  admins.delete(client);
  if (lookUps.has(client)) await lookUps.get(client);
  if (!client.isConnected()) return;
  await new Promise<void>((resolve) => {
    if ("produce" in client) client.disconnect(0, () => resolve());
    else client.disconnect(() => resolve());
  });
}

/** Hands a record to librdkafka. Its report has `number` as `opaque`. */
export function produce(producer: Producer, { topic, key, value, headers }: Outgoing, partition: number | null, timestamp: number, number: number): void {
  const raw = headers.length ? headers.map(([name, content]) => ({ [name]: content === null ? NULL : solid(content) })) : undefined;
  producer.produce(topic, partition, value && solid(value), key && solid(key), timestamp, number, raw);
}

function solid(content: Buffer | string): Buffer | string {
  return content.length ? content : EMPTY;
}

/** Whether statistics say that a client has failed for good, and that none of its requests awaits an answer. */
export function hasEnded(statistics: string): boolean {
  // They are not always valid JSON: librdkafka does not escape the texts in them.
  return statistics.includes('"fatal":') && !/"(?:outbuf|waitresp)_msg_cnt": ?[1-9]/.test(statistics);
}

/** The topics that a client may see, each with the number of its partitions. */
export async function topicsOf(client: Client, timeout: number): Promise<Map<string, number>> {
  const { topics } = await answer<Metadata>((done) => client.getMetadata({ timeout }, done));
  return new Map(topics.map(({ name, partitions }) => [name, partitions.length]));
}

/** The leader of each partition of a topic; none if Kafka does not say. One call at a time for each client. */
export async function leadersOf(client: Client, topic: string): Promise<number[]> {
  const lookUp = answer<Metadata>((done) => client.getMetadata({ topic, timeout: METADATA_MS }, done)).catch(() => undefined);
  lookUps.set(client, lookUp);
  const partitions = (await lookUp)?.topics.find(({ name }) => name === topic)?.partitions ?? [];
  return partitions.sort((one, other) => one.id - other.id).map(({ leader }) => leader);
}

/** Returns the group's offset in a partition, if it has one. */
export async function committed(consumer: KafkaConsumer, place: TopicPartition, timeout: number): Promise<number | undefined> {
  return (await commitsOf(consumer, [place], timeout))[0]?.offset;
}

/** Returns the group's commits in those of these partitions that have one. */
export async function commitsOf(consumer: KafkaConsumer, places: TopicPartition[], timeout: number): Promise<Commit[]> {
  if (!places.length) return [];
  const asked = places.map(({ topic, partition }) => ({ topic, partition }));
  const commits = await answer<TopicPartition[]>((done) => consumer.committed(asked, timeout, done));
  return commits.filter((commit): commit is Commit => (commit.offset ?? -1) >= 0);
}

/** Returns the high watermark of a partition's last fetch, unless that has failed. */
export function cachedEnd(consumer: KafkaConsumer, { topic, partition }: TopicPartition): number | undefined {
  try {
    const { highOffset } = consumer.getWatermarkOffsets(topic, partition);
    return highOffset >= 0 ? highOffset : undefined;
  } catch {
    return undefined;
  }
}

/** Asks a partition's leader where its log ends; undefined if it does not say. */
export async function askEnd(consumer: KafkaConsumer, { topic, partition }: TopicPartition, timeout: number): Promise<number | undefined> {
  const marks = await answer<Watermarks>((done) => consumer.queryWatermarkOffsets(topic, partition, timeout, done)).catch(() => undefined);
  return marks && marks.highOffset >= 0 ? marks.highOffset : undefined;
}

/** Moves an assigned partition to an offset, and drops what was fetched for it. */
export async function seek(consumer: KafkaConsumer, place: Required<TopicPartition>, timeout: number): Promise<void> {
  await answer((done) => consumer.seek(place, timeout, done));
}

/** Why a consumer may not see topics, by Kafka's codes; undefined if nobody says so. */
export async function errorsOf(consumer: KafkaConsumer, topics: string[], timeout: number): Promise<Map<string, number | undefined>> {
  const admin = admins.get(consumer);
  const described = await answer<{ name: string; error?: KafkaError }[]>((done) =>
    admin ? admin.describeTopics(topics, { timeout }, done) : done(null, []),
  ).catch(() => []);
  const codes = new Map(described.map(({ name, error }) => [name, error?.code]));
  return new Map(topics.map((topic) => [topic, codes.get(topic)]));
}

/** Asks a random broker about a topic. The consumer must be connected. */
export async function describe(consumer: KafkaConsumer, topic: string, timeout: number): Promise<Description> {
  return (await answer<Description[]>((done) => admins.get(consumer)!.describeTopics([topic], { timeout }, done)))[0]!;
}

/** The offset of each partition at a timestamp, whatever transactions are open. Rejects unless all leaders answer. */
export async function offsetsAt(consumer: KafkaConsumer, places: TopicPartition[], timestamp: number, timeout: number): Promise<Map<number, number>> {
  const asked = places.map((place) => ({ ...place, offset: { timestamp } }));
  const listed = await answer<Listed[]>((done) => admins.get(consumer)!.listOffsets(asked, { timeout }, done));
  const failed = listed.find(({ error, offset }) => error ?? offset < 0);
  if (failed) throw new Error(failed.error?.message ?? `partition ${failed.partition} has no leader`);
  return new Map(listed.map(({ partition, offset }) => [partition, offset]));
}

function answer<Result>(ask: (done: Done<Result>) => void): Promise<Result> {
  return new Promise((resolve, reject) => ask((error, result) => (error ? reject(error) : resolve(result))));
}
