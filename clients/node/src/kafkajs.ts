/** What a program has set for kafkajs, by librdkafka's names. kafkajs itself only carries these settings. */

import type { ConsumerConfig, Kafka, Logger } from "kafkajs";

import { authorities } from "./login/authorities";
import { SettingsError } from "./errors";
import type { Log } from "./librdkafka";
import type { Settings } from "./transport";

const INSTEAD = 'Give librdkafka\'s settings instead of a Kafka: { "bootstrap.servers": "host:9092", ... }';
const PASSWORDS = ["plain", "scram-sha-256", "scram-sha-512"];
const CERTIFICATES = { ca: "ssl.ca.pem", cert: "ssl.certificate.pem", key: "ssl.key.pem" };
/** librdkafka's defaults, and the smallest values that it takes. */
const SESSION_MS = 45_000;
const POLL_MS = 300_000;
const SMALLEST_FETCH = 1_000_000;
const SHORTEST_SETUP_MS = 1_000;
const NOT_FOR_CONSUMERS = {
  retry: "the options attempts and retryDelayMs say how a message is tried again",
  partitionAssigners: "librdkafka has partition.assignment.strategy for that",
};

/** One that kafkajs would make for a broker: kafkajs keeps its settings nowhere else. */
interface Connection {
  host: string;
  port: number;
  clientId: string;
  ssl: Record<string, unknown> | boolean | null;
  sasl: Record<string, unknown> | null;
  connectionTimeout: number;
  requestTimeout: number;
  socketFactory: unknown;
}
interface Pools {
  connectionPoolBuilder: { build: () => Promise<{ pool: Connection[] }> };
}

export function isKafka(given: unknown): given is Kafka {
  return typeof (given as Kafka | undefined)?.consumer === "function";
}

export async function settingsOf(kafka: Kafka): Promise<{ settings: Settings; log: Log }> {
  const connections = await connectionsOf(kafka);
  const [usual] = await connectionsOf(new (kafka.constructor as typeof Kafka)({ brokers: ["localhost:9092"] }));
  return { settings: translated(connections, usual!), log: logOf(kafka.logger()) };
}

/** One connection for each of its brokers; none is opened. */
async function connectionsOf(kafka: Kafka): Promise<Connection[]> {
  const symbols = Object.getOwnPropertySymbols(kafka);
  const create = symbols.find(({ description }) => description === "private:Kafka:createCluster");
  if (!create) throw new SettingsError(`this Kafka is not one of kafkajs 2. ${INSTEAD}`);
  const cluster = (kafka as unknown as Record<symbol, (options: object) => Pools>)[create]!({});
  const connections = new Map<string, Connection>();
  for (;;) {
    // It takes one broker after another.
    const { pool } = await cluster.connectionPoolBuilder.build();
    const connection = pool[0]!;
    const address = `${connection.host}:${connection.port}`;
    if (connections.has(address)) return [...connections.values()];
    connections.set(address, connection);
  }
}

function translated(connections: Connection[], usual: Connection): Settings {
  const { ssl, sasl, clientId, connectionTimeout, requestTimeout, socketFactory } = connections[0]!;
  // Each Kafka has a factory of its own, which reads like any other unless a program gives one.
  if (String(socketFactory) !== String(usual.socketFactory)) {
    throw new SettingsError(`librdkafka opens its connections itself and cannot use a socketFactory. ${INSTEAD}`);
  }
  const settings: Settings = {
    "bootstrap.servers": connections.map(({ host, port }) => `${host}:${port}`).join(","),
    ...(clientId !== usual.clientId && { "client.id": clientId }),
    "security.protocol": `${sasl ? "sasl_" : ""}${ssl ? "ssl" : "plaintext"}`,
    ...(ssl && certificates(ssl === true ? {} : ssl)),
    ...(sasl && login(sasl)),
  };
  if (connectionTimeout !== usual.connectionTimeout) {
    settings["socket.connection.setup.timeout.ms"] = Math.max(SHORTEST_SETUP_MS, connectionTimeout);
  }
  if (requestTimeout !== usual.requestTimeout) settings["socket.timeout.ms"] = requestTimeout;
  return settings;
}

function certificates({ rejectUnauthorized = true, passphrase, ...ssl }: Record<string, unknown>): Settings {
  const strange = Object.keys(ssl).filter((name) => !(name in CERTIFICATES));
  if (strange.length) throw new SettingsError(`librdkafka has no ssl.${strange.join(", ssl.")}. ${INSTEAD}`);
  const settings: Settings = { "enable.ssl.certificate.verification": rejectUnauthorized };
  if (passphrase !== undefined) settings["ssl.key.password"] = passphrase;
  for (const [name, theirs] of Object.entries(CERTIFICATES)) {
    if (ssl[name]) settings[theirs] = [ssl[name]].flat().map(String).join("\n");
  }
  // Node.js trusts these, and librdkafka would trust the machine's.
  settings["ssl.ca.pem"] ??= authorities().join("\n");
  return settings;
}

function login({ mechanism, username, password }: Record<string, unknown>): Settings {
  if (!PASSWORDS.includes(String(mechanism).toLowerCase()) || username === undefined) {
    throw new SettingsError(`a Kafka's login with ${String(mechanism)} cannot be handed to librdkafka. ${INSTEAD}`);
  }
  return { "sasl.mechanism": String(mechanism).toUpperCase(), "sasl.username": username, "sasl.password": password };
}

/** Its level and `logCreator` decide what is seen of librdkafka. */
function logOf(logger: Logger): Log {
  return (severity, text) => {
    const write = severity <= 3 ? logger.error : severity === 4 ? logger.warn : severity < 7 ? logger.info : logger.debug;
    write(text);
  };
}

/** For a consumer; a SettingsError names what only kafkajs knows. */
export function ofConsumer(config: Partial<ConsumerConfig>): Settings {
  const ignored = Object.entries(NOT_FOR_CONSUMERS).filter(([name]) => config[name as keyof ConsumerConfig]);
  if (ignored.length) throw new SettingsError(ignored.map(([name, reason]) => `remove consumer.${name}: ${reason}`).join("; "));
  const { sessionTimeout, rebalanceTimeout, maxBytes, readUncommitted } = config;
  const hasTimes = sessionTimeout !== undefined || rebalanceTimeout !== undefined;
  const settings = {
    "group.id": config.groupId,
    "session.timeout.ms": sessionTimeout,
    // Here librdkafka takes no shorter time than for a session.
    "max.poll.interval.ms": hasTimes ? Math.max(sessionTimeout ?? SESSION_MS, rebalanceTimeout ?? POLL_MS) : undefined,
    "heartbeat.interval.ms": config.heartbeatInterval,
    "metadata.max.age.ms": config.metadataMaxAge,
    "max.partition.fetch.bytes": config.maxBytesPerPartition,
    "fetch.min.bytes": config.minBytes,
    "fetch.max.bytes": maxBytes && Math.max(maxBytes, SMALLEST_FETCH),
    "fetch.wait.max.ms": config.maxWaitTimeInMs,
    "max.in.flight.requests.per.connection": config.maxInFlightRequests,
    "allow.auto.create.topics": config.allowAutoTopicCreation,
    "isolation.level": readUncommitted === undefined ? undefined : `read_${readUncommitted ? "un" : ""}committed`,
    "client.rack": config.rackId,
  };
  return Object.fromEntries(Object.entries(settings).filter(([, value]) => value !== undefined && value !== null));
}

/** All that kafkajs's consumers take. */
export const CONSUMER_OPTIONS: (keyof ConsumerConfig)[] = [
  ...(["groupId", "partitionAssigners", "metadataMaxAge", "sessionTimeout", "rebalanceTimeout", "heartbeatInterval"] as const),
  ...(["maxBytesPerPartition", "minBytes", "maxBytes", "maxWaitTimeInMs", "retry", "allowAutoTopicCreation"] as const),
  ...(["maxInFlightRequests", "readUncommitted", "rackId"] as const),
];
