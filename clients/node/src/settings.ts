/** With which settings clients connect: what the program gives, else the environment, else the development platform. */

import type { Kafka } from "kafkajs";

import { readPem } from "./login/authorities";
import { REFRESH, REFRESH_MS } from "./cutOffBroker";
import { SettingsError } from "./errors";
import { FIXED, refuseIgnored, textOf } from "./ignored";
import { isKafka, settingsOf } from "./kafkajs";
import { type Log, createClient } from "./librdkafka";
import { BEARER_SETTINGS, bearerOf, type BearerSettings, OAUTH_SETTINGS } from "./login/oauthSettings";
import type { RegistryAccess, RegistrySettings } from "./registry";
import { secret } from "./login/secrets";
import type { Settings } from "./transport";

export interface Connection {
  kafka: Settings;
  registry: RegistryAccess;
  log: Log;
}
/** As `messaging client-config` prints it for Python. */
export interface RegistryAddress extends BearerSettings {
  url: string;
  "basic.auth.user.info"?: string;
  "ssl.ca.pem"?: string;
  "ssl.certificate.pem"?: string;
  "ssl.key.pem"?: string;
  "ssl.ca.location"?: string;
  "ssl.certificate.location"?: string;
  "ssl.key.location"?: string;
}

const BROKERS = "localhost:9092";
const REGISTRY = "http://localhost:8081";
const VARIABLES = {
  "bootstrap.servers": "KAFKA_BOOTSTRAP_SERVERS",
  "client.id": "KAFKA_CLIENT_ID",
  "security.protocol": "KAFKA_SECURITY_PROTOCOL",
  "sasl.mechanism": "KAFKA_SASL_MECHANISM",
  "sasl.username": "KAFKA_SASL_USERNAME",
  "sasl.password": "KAFKA_SASL_PASSWORD",
  "ssl.ca.pem": "KAFKA_SSL_CA_PEM",
  "ssl.certificate.pem": "KAFKA_SSL_CERTIFICATE_PEM",
  "ssl.key.pem": "KAFKA_SSL_KEY_PEM",
  "ssl.ca.location": "KAFKA_SSL_CA_LOCATION",
  "ssl.certificate.location": "KAFKA_SSL_CERTIFICATE_LOCATION",
  "ssl.key.location": "KAFKA_SSL_KEY_LOCATION",
  ...variablesOf("KAFKA", OAUTH_SETTINGS),
};
/** Settings whose variable may name a file instead, with _FILE. */
const SECRET = /\.(password|secret|token)$/;

// A test keeps these defaults equal to those of the Python client, in messaging/conventions/client_settings.py.

/** Gives up a broker that hangs, and turns to the new leader. A message may meet two of these in a row. */
const TIMEOUTS = { "socket.timeout.ms": 5000, "socket.connection.setup.timeout.ms": 5000 };
/** On a slow network, the default of 50 MiB would time out again and again. */
const FETCHES = { "fetch.max.bytes": 1024 * 1024 };
/**
 * Finds new leaders and partitions soon. The second setting is librdkafka's default, which would shrink to three
 * intervals: a short outage outlasts those.
 */
const METADATA = { [REFRESH]: REFRESH_MS, "metadata.max.age.ms": 900_000 };
const PRODUCER = {
  "enable.idempotence": true,
  acks: "all",
  // As Java's and kafkajs's clients place keys: else one key is in two partitions.
  partitioner: "murmur2_random",
  // The topic decides how large a message may be.
  "message.max.bytes": 1_000_000_000,
  "linger.ms": 5,
};
/**
 * With more, librdkafka reports a refused first batch as written once the second one is, and repeats batches after a
 * change of leader. Kafka handles a connection's requests one at a time anyway. The second is another name for it.
 */
const ONE_IN_FLIGHT = { "max.in.flight.requests.per.connection": 1, "max.in.flight": undefined };
const AGAINST_PACING = ["linger.ms", "queue.buffering.max.ms", "partitioner", "queue.buffering.max.messages", "queue.buffering.max.kbytes"];
/** A shorter delivery timeout could be over while a message is held. */
const PACED_DELIVERY_MS = 10_000;
const CONSUMER = {
  "check.crcs": true,
  "auto.offset.reset": "earliest",
  "isolation.level": "read_committed",
  // What was processed since the last commit is processed again after a crash.
  "auto.commit.interval.ms": 1000,
  // Enough to stay busy, and not much to fetch again when a partition is paused.
  "queued.min.messages": 10_000,
  // By default, librdkafka rests for a second whenever that queue was full.
  "fetch.queue.backoff.ms": 10,
  // A single message may be larger than all that is fetched otherwise.
  "receive.message.max.bytes": 2_147_483_647,
};
const CLASSIC = { "partition.assignment.strategy": "cooperative-sticky" };
const OF_REGISTRY = ["host", "auth", "ssl", "url", "basic.auth.user.info", ...BEARER_SETTINGS, ...Object.keys(VARIABLES).filter((name) => name.startsWith("ssl."))];

/** What a program gives wins. Brokers and a registry that it names itself are not those of the environment. */
export function connection(
  kafka: Kafka | Settings | undefined,
  registry: Partial<RegistrySettings & RegistryAddress> = {},
): Connection | Promise<Connection> {
  const address = addressed(registry);
  const access = (settings: Settings): RegistryAccess => {
    const variables = (registry.host ?? registry.url) ? {} : environment(variablesOf("SCHEMA_REGISTRY", BEARER_SETTINGS));
    const bearer = bearerOf({ ...variables, ...registry }, settings, Boolean(address.auth));
    return { ...trusting(address, settings), ...(bearer && { bearer }) };
  };
  if (isKafka(kafka)) {
    return settingsOf(kafka).then(({ settings, log }) => ({ kafka: withFamily(settings), registry: access(settings), log }));
  }
  const settings = complete(kafka);
  return { kafka: settings, registry: access(settings), log: settings["debug"] ? printLine : complain };
}

/** A SettingsError with all that librdkafka does not take. Those of a Kafka are known only when it is used. */
export function check(kafka: Kafka | Settings | undefined): void {
  if (!isKafka(kafka)) createClient("KafkaConsumer", ofConsumer(complete(kafka), String(kafka?.["group.id"] ?? "check")));
}

function complete(kafka: Settings = {}): Settings {
  return withFamily(kafka["bootstrap.servers"] ? kafka : { "bootstrap.servers": BROKERS, ...environment(VARIABLES), ...kafka });
}

/** A platform publishes its ports on 127.0.0.1. Where localhost is also ::1, librdkafka would log an error for each try of that. */
function withFamily(kafka: Settings): Settings {
  const servers = String(kafka["bootstrap.servers"]).split(",");
  const isLocal = servers.every((server) => /^\s*(\w+:\/\/)?localhost(:\d+)?\s*$/i.test(server));
  return isLocal ? { "broker.address.family": "v4", ...kafka } : kafka;
}

function variablesOf(prefix: string, names: string[]): Record<string, string> {
  return Object.fromEntries(names.map((name) => [name, `${prefix}_${name.replaceAll(".", "_").toUpperCase()}`]));
}

function environment(names: Record<string, string>): Settings {
  const variables = Object.entries(names).map(([name, variable]) => [name, SECRET.test(name) ? secret(variable) : process.env[variable]]);
  return Object.fromEntries(variables.filter(([, value]) => value));
}

function complain(severity: number, text: string): void {
  if (severity <= 4) printLine(severity, text);
}

function printLine(_severity: number, text: string): void {
  console.error(`Kafka: ${text}`);
}

/** Whether a producer writes a message once, however often it repeats a request. */
export function isIdempotent(kafka: Settings): boolean {
  return /^(true|t|1)$/i.test(String(kafka["enable.idempotence"]));
}

/** A producer repeats requests early only if that is safe. */
export function ofProducer(kafka: Settings): Settings {
  refuseIgnored(kafka);
  const settings = { ...PRODUCER, ...kafka };
  return isIdempotent(settings) ? { ...TIMEOUTS, ...settings, ...ONE_IN_FLIGHT } : settings;
}

/** How long a message may take until it counts as refused. For librdkafka, 0 means for ever. */
export function deliveryMs(kafka: Settings): number {
  return Number(kafka["delivery.timeout.ms"] ?? kafka["message.timeout.ms"] ?? 300_000) || Infinity;
}

/** Whether the application leaves it to the producer when to send, and how much to keep. */
export function mayPace(kafka: Settings): boolean {
  const isLeft = AGAINST_PACING.every((name) => kafka[name] === undefined);
  return isLeft && deliveryMs(kafka) >= PACED_DELIVERY_MS && isIdempotent({ ...PRODUCER, ...kafka });
}

/** A dead letter is safe before its original's offset is committed, whatever else is set. */
export function ofLetters(kafka: Settings): Settings {
  return { ...TIMEOUTS, ...kafka, ...PRODUCER, ...ONE_IN_FLIGHT, "linger.ms": 0 };
}

export function ofConsumer(kafka: Settings, group: string): Settings {
  refuseIgnored(kafka, group);
  const classic = kafka["group.protocol"] === "consumer" ? {} : CLASSIC;
  // librdkafka refuses a fetch.max.bytes below message.max.bytes.
  const fetches = "message.max.bytes" in kafka ? {} : FETCHES;
  const metadata = REFRESH in kafka ? {} : METADATA;
  return { ...CONSUMER, ...TIMEOUTS, ...fetches, ...metadata, ...classic, ...kafka, ...FIXED, "group.id": group };
}

/**
 * A table's consumer neither joins a group nor commits. librdkafka still needs a group's name, and looks for its
 * coordinator: Kafka logs each refusal of that. A table's other requests wait behind the running fetch.
 */
export function ofTable(kafka: Settings): Settings {
  const group = textOf(kafka["group.id"]) || `${textOf(kafka["sasl.username"] ?? kafka["client.id"]) || "messaging"}-table`;
  const own = { "enable.auto.commit": false, "auto.offset.reset": "error", "isolation.level": "read_committed" };
  return { "fetch.wait.max.ms": 100, ...ofConsumer(kafka, group), ...own };
}

function addressed(given: Partial<RegistrySettings & RegistryAddress>): RegistrySettings {
  if (typeof given === "string") throw new TypeError('schemaRegistry must be an object of settings, not an address. Pass { url: "..." }');
  const unknown = Object.keys(given).filter((name) => !OF_REGISTRY.includes(name));
  if (unknown.length) throw new SettingsError(`schemaRegistry has no setting ${unknown.join(", ")}. There are: ${OF_REGISTRY.join(", ")}`);
  const own = given.host ?? given.url;
  const variables = own ? {} : process.env;
  const url = variables["SCHEMA_REGISTRY_URL"];
  const login = own ? undefined : secret("SCHEMA_REGISTRY_BASIC_AUTH_USER_INFO");
  const host = own ?? (url || REGISTRY);
  if (!host.split(",").every((url) => /^\s*https?:\/\/./.test(url))) throw new SettingsError(`the registry's address is ${host}, and looks like ${REGISTRY}`);
  const [username = "", ...password] = (given["basic.auth.user.info"] ?? login ?? "").split(":");
  const auth = given.auth ?? (username && { username, password: password.join(":") });
  const ssl = given.ssl ?? certificates(given as Settings) ?? certificates(ofRegistry(variables));
  return { host, ...(auth && { auth }), ...(ssl && { ssl }) };
}

function ofRegistry(variables: NodeJS.ProcessEnv): Settings {
  const names = Object.keys(VARIABLES).filter((name) => name.startsWith("ssl."));
  return Object.fromEntries(names.map((name) => [name, variables[`SCHEMA_REGISTRY_${name.replaceAll(".", "_").toUpperCase()}`]]));
}

/** A registry with TLS gets the same certificates as Kafka, unless others are set. */
function trusting(registry: RegistrySettings, kafka: Settings): RegistrySettings {
  const ssl = registry.host.startsWith("https:") && !registry.ssl && certificates(kafka);
  return ssl ? { ...registry, ssl } : registry;
}

function certificates(settings: Settings): RegistrySettings["ssl"] {
  const text = (name: string): string | undefined => {
    const file = settings[`ssl.${name}.location`];
    return (settings[`ssl.${name}.pem`] as string | undefined) ?? (file ? readPem(String(file)) : undefined);
  };
  const found = { ca: text("ca"), cert: text("certificate"), key: text("key") };
  const given = Object.entries(found).filter(([, value]) => value);
  return given.length ? Object.fromEntries(given) : undefined;
}
