/** What Kafka refuses, as a sentence that says what to do. */

import { InvalidMessage, SettingsError, Unavailable } from "./errors";
import { streamOf } from "./letters";
import type { KafkaError, Outgoing, Settings } from "./transport";

const TIMED_OUT = -192;
export const UNKNOWN_PARTITION = -190;
/** A topic or partition that is not there, by librdkafka's codes and Kafka's. */
const MISSING = new Set([UNKNOWN_PARTITION, -188, 3]);
export const MESSAGE_TOO_LARGE = 10;
export const INVALID_TIMESTAMP = 32;
export const INVALID_RECORD = 87;
/** librdkafka's code for the valid records in a batch that has an invalid one. */
export const OTHER_RECORD = -138;
/** Refusals of a batch, in which other messages may be right. */
export const OF_BATCH = new Set([MESSAGE_TOO_LARGE, INVALID_TIMESTAMP, INVALID_RECORD, OTHER_RECORD]);
const INVALID_TOPIC = 17;
const INVALID_GROUP = 24;
const INVALID_SESSION_TIMEOUT = 26;
const TOPIC_REFUSED = 29;
const GROUP_REFUSED = 30;

/** A client cannot know which of its files has an entry. */
const CATALOGUE = "the catalogue in schemas/";
/** A recovery withholds rights, topics and schemas. Kafka answers as if they had never been declared. */
export const UNLESS_RECOVERING = "If `messaging health` shows a recovery or restore, change nothing, and wait for its end. Otherwise";
export const IF_DELETED = "If it was deleted, `messaging health` says how to get it back";

/** Who logs in; empty where Kafka asks nobody. */
const userOf = (settings: Settings): string => String(settings["sasl.username"] ?? "");

export function refusedLogin(settings: Settings): SettingsError {
  const where = String(settings["bootstrap.servers"]);
  if (!userOf(settings)) return new SettingsError(`the login to Kafka at ${where} failed: check the sasl settings, and a token's audience`);
  return new SettingsError(`Kafka at ${where} refuses the login of ${userOf(settings)}: check sasl.username and sasl.password`);
}

/** What to do about a certificate that either side refuses, from a line of librdkafka's log. */
export function refusedConnection(line: string, settings: Settings): SettingsError | undefined {
  const where = String(settings["bootstrap.servers"]);
  if (line.includes("certificate verify failed")) {
    return new SettingsError(
      `Kafka at ${where} shows a certificate that is for another name, or from no authority in ssl.ca.pem or ssl.ca.location`,
    );
  }
  const [, reason] = /alert ((?:bad )?certificate(?: \w+)?|unknown ca)/.exec(line) ?? [];
  if (!reason) return undefined;
  return new SettingsError(
    `Kafka at ${where} refuses this client's certificate (${reason}): check ssl.certificate.pem and ssl.key.pem, or their files`,
  );
}

/** Returns an outage for a fatal error after which the next producer can send the same messages; else undefined. */
export function interruption(error: unknown): Unavailable | undefined {
  // The cause of a fatal error is only in the text of librdkafka's log.
  const [cause] = /(?:Inconsistent state|out of order sequence number|Unknown Producer Id).*/.exec(String(error)) ?? [];
  return cause === undefined ? undefined : new Unavailable(`Kafka did not confirm a message, so send it again: ${cause}`, { cause: error });
}

export function timedOut(topic: string, settings: Settings, cause?: Error): Unavailable {
  return new Unavailable(`Kafka at ${String(settings["bootstrap.servers"])} did not take a message for ${topic} in time`, { cause });
}

export function heldBack(topic: string): Unavailable {
  return new Unavailable(`a message for ${topic} was held back, because an earlier one was refused`);
}

export function queueIsFull(topic: string): Unavailable {
  return new Unavailable(`a message for ${topic} was not sent, because too many earlier ones wait for Kafka: send it later`);
}

/** Why a message was not written. */
export function refusedMessage(error: KafkaError, { topic, key, value, partition, timestamp }: Outgoing, settings: Settings): Error {
  switch (error.code) {
    case MESSAGE_TOO_LARGE:
      return new InvalidMessage(
        `${topic} takes no message of ${value?.length ?? 0} bytes: send less, or raise the topic's max.message.bytes`,
        { cause: error },
      );
    case INVALID_TIMESTAMP:
      // Without a given timestamp a clock is wrong, not the message.
      if (timestamp !== undefined) return new InvalidMessage(refusedTimestamp(topic, timestamp), { cause: error });
      return Object.assign(new Error(refusedClock(topic), { cause: error }), { code: error.code });
    case UNKNOWN_PARTITION:
      return new SettingsError(partition === undefined ? missingTopic(topic) : missingPartition(topic, partition));
    case INVALID_RECORD:
      if (key !== null) return new InvalidMessage(`Kafka calls a message for ${topic} invalid: the broker's log says why`, { cause: error });
      return new InvalidMessage(`${topic} is compacted, so each of its messages needs a key: give this one a key`, {
        cause: error,
      });
    case TIMED_OUT:
      return timedOut(topic, settings, error);
    case TOPIC_REFUSED:
      return new SettingsError(refusedTopic(topic, "write to", settings));
    default:
      return MISSING.has(error.code) ? new SettingsError(missingTopic(topic)) : error;
  }
}

/** What to do about topics that a client does not see, by the codes that Kafka gives for them. */
export function hiddenTopics(codes: Map<string, number | undefined>, settings: Settings): string[] {
  const refused = [...codes.keys()].filter((name) => codes.get(name) === TOPIC_REFUSED);
  const missing = [...codes.keys()].filter((name) => !refused.includes(name));
  return [
    ...(missing.length ? [missingTopic(missing.join(", "))] : []),
    ...(refused.length ? [refusedTopic(refused.join(", "), "use", settings)] : []),
  ];
}

function refusedTimestamp(topic: string, timestamp: number): string {
  const refused = `${topic} takes no message with the timestamp ${timestamp} (${new Date(timestamp).toISOString()})`;
  if (timestamp > Date.now()) {
    return `${refused}, which is too far ahead of the broker's clock: correct it, or raise the topic's message.timestamp.after.max.ms (by default an hour)`;
  }
  const advice = "Correct the timestamp, leave it out to get the present time, or raise the retention";
  return `${refused}, which is older than its message.timestamp.before.max.ms. By default that is the topic's retention, which would delete the message at once. ${advice}`;
}

function refusedClock(topic: string): string {
  const causes = "it is too far from the broker's, or the message has waited longer than the topic's retention";
  return `${topic} refuses the time of this machine's clock: ${causes}. Correct the clock if it is wrong, and send it again`;
}

function missingPartition(topic: string, partition: number): string {
  const added = "A running producer finds new partitions within topic.metadata.refresh.interval.ms";
  return `${topic} has no partition ${partition}: give one that \`messaging topic describe ${topic}\` lists, or leave it out. ${added}`;
}

function missingTopic(name: string): string {
  if (name.split(", ").every((one) => streamOf(one) !== one)) {
    return `there is no dead letter queue ${name}. ${UNLESS_RECOVERING} set deadLetters.queues of the stream in ${CATALOGUE} and run \`pulumi up\`, or consume with enableDLQ: false, as a plain topic needs. ${IF_DELETED}`;
  }
  const deleted = "If the topic was deleted, restore it before anything creates it again: see docs/restore.md#a-topic-was-deleted";
  return `there is no topic ${name}. ${UNLESS_RECOVERING} correct the name, or add its stream to ${CATALOGUE} and run \`pulumi up\`. ${deleted}`;
}

function refusedTopic(name: string, action: "read" | "write to" | "use", settings: Settings): string {
  const user = userOf(settings) || "this client";
  return `Kafka does not let ${user} ${action} ${name}. ${UNLESS_RECOVERING} give it access to the stream in ${CATALOGUE} and run \`pulumi up\``;
}

/** An error that ends a consumer, for only a person can remove its cause; undefined for one that may pass. */
export function refusedConsumer(
  { code }: KafkaError,
  topics: string[],
  settings: Settings,
): SettingsError | undefined {
  const user = userOf(settings);
  const group = String(settings["group.id"]);
  const advice = `Or add the group to the service's \`groups\`, under \`services\` in ${CATALOGUE}, and run \`pulumi up\``;
  switch (code) {
    case GROUP_REFUSED:
      return new SettingsError(
        user
          ? `Kafka refuses the group ${group} to the user ${user}. ${UNLESS_RECOVERING} its consumer groups must be called ${user} or begin with ${user}-. ${advice}`
          : `Kafka refuses the group ${group} to this client. ${UNLESS_RECOVERING} its consumer groups must be called like its user, or begin with the user's name and -. ${advice}`,
      );
    case TOPIC_REFUSED:
      return new SettingsError(refusedTopic(topics.join(" and "), "read", settings));
    case INVALID_TOPIC:
      return new SettingsError(`Kafka allows no topic to be called ${topics.join(" or ")}`);
    case INVALID_GROUP:
      return new SettingsError(`Kafka allows no group to be called ${JSON.stringify(group)}`);
    case INVALID_SESSION_TIMEOUT:
      return new SettingsError(
        `Kafka does not allow session.timeout.ms=${String(settings["session.timeout.ms"])}: its group.min.session.timeout.ms and group.max.session.timeout.ms say what it allows`,
      );
    default:
      return undefined;
  }
}
