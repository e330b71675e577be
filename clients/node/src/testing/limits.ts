/** Which partitions and timestamps the topics of a catalogue take. */

import { isQueue, streamOf } from "../letters";
import type { StreamDefinition } from "../streamHandle";
import type { Document, Entry, Size } from "./document";

/** Kafka's default for `message.timestamp.after.max.ms`. */
const AHEAD_MS = 3_600_000;
const AGE_LIMIT = "message.timestamp.before.max.ms";
const UNIT_MS: Record<string, number> = { s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000, w: 604_800_000 };

export interface Limits {
  /** Of the stack that has the most. */
  partitions: number;
  /** Whether the broker replaces each timestamp with its own time. */
  isAppendTime: boolean;
  /** How far a timestamp may be ahead of the clock. */
  aheadMs: number;
  /** How far it may be behind, in the stack with the longest retention. */
  behindMs: number;
}

/** Returns a function that gives the limits of a catalogue's topics. */
export function limitsOf({ streams, topics }: Document): (topic: string) => Limits {
  const entries = new Map([...topics, ...streams]);
  return (topic) => (entries.has(topic) ? ofTopic(entries.get(topic) ?? {}) : ofQueue(entries.get(streamOf(topic)) ?? {}));
}

/** The limits of a handle's topic, or of one of its dead letter queues. */
export function limitsOfHandle({ partitions = Infinity, settings = {} }: StreamDefinition, topic: string): Limits {
  const limits = { ...ofTopic({ settings }), partitions, behindMs: numberOf(settings[AGE_LIMIT]) ?? Infinity };
  return isQueue(topic) ? { ...limits, isAppendTime: true } : limits;
}

function ofTopic(entry: Entry): Limits {
  const { environments = {}, settings = {} } = entry;
  const counts = Object.values(environments).map((size) => numberOf(size.partitions) ?? 0);
  const ages = Object.values(environments).map((size) => Math.min(numberOf(size.settings[AGE_LIMIT]) ?? Infinity, expiryMs(entry, size)));
  return {
    partitions: Math.max(0, ...counts) || Infinity,
    isAppendTime: String(settings["message.timestamp.type"]).toLowerCase() === "logappendtime",
    aheadMs: numberOf(settings["message.timestamp.after.max.ms"]) ?? AHEAD_MS,
    behindMs: ages.length ? Math.max(...ages) : Infinity,
  };
}

/** Returns the age at which retention would delete a new message, which the topic therefore refuses. */
function expiryMs({ cleanup, inherit = [] }: Entry, { retention, settings }: Size): number {
  if (cleanup?.toLowerCase() === "compact" || inherit.includes(AGE_LIMIT)) return Infinity;
  const stated = numberOf(settings["retention.ms"]);
  if (stated !== undefined) return stated < 0 ? Infinity : stated;
  if (inherit.includes("retention.ms")) return Infinity;
  return durationMs(retention);
}

/** Reads a duration such as `7d`. Any other value, such as `forever`, is unlimited. */
function durationMs(given: unknown): number {
  const parts = [...String(given).toLowerCase().matchAll(/(\d+(?:\.\d+)?) ?([smhdw])/g)];
  return parts.reduce((sum, [, count, unit]) => sum + Number(count) * (UNIT_MS[unit ?? ""] ?? Infinity), 0) || Infinity;
}

function ofQueue(stream: Entry): Limits {
  const limits = ofTopic(stream);
  return { ...limits, partitions: numberOf(stream.deadLetters?.partitions) ?? limits.partitions, isAppendTime: true };
}

/** The catalogue allows numbers such as `3_600_000`, which this YAML parser reads as text. */
function numberOf(given: unknown): number | undefined {
  const number = Number(String(given).replaceAll("_", ""));
  return Number.isNaN(number) ? undefined : number;
}
