/** A dead letter as docs/reference/dead-letters.md has it: which queue, and which headers. */

import { InvalidMessage, Unreadable } from "./errors";
import { tracebackOf } from "./tracebacks";
import type { Outgoing, Rec } from "./transport";

const SUFFIX = ".dlq";
/** Characters: a dead letter is larger than its original, and must still fit into its queue. */
const LONGEST_REASON = 1000;
const SOURCE = ["dlq.source.topic", "dlq.source.partition", "dlq.source.offset", "dlq.source.timestamp"];
const TRACEBACK = "dlq.error.traceback";
const OWN = new Set([...SOURCE, "dlq.error.class", "dlq.error.message", TRACEBACK, "dlq.attempt", "dlq.group", "dlq.service"]);

export type DeadLetterClass = "validation_error" | "processing_error" | "poison";

/** The stream that a topic belongs to: itself, or the one whose dead letters it holds. */
export function streamOf(topic: string): string {
  return /^(.+)\.dlq(\.(validation_error|processing_error|poison))?$/s.exec(topic)?.[1] ?? topic;
}

export function isQueue(topic: string): boolean {
  return streamOf(topic) !== topic;
}

export function queuesOf(stream: string): string[] {
  return ["", ".validation_error", ".processing_error", ".poison"].map((kind) => stream + SUFFIX + kind);
}

/** Where a letter for a queue goes: to the general one if the queue itself is not there. */
export function queueOf(queue: string, absent: ReadonlySet<string>): string {
  return absent.has(queue) ? streamOf(queue) + SUFFIX : queue;
}

/** The class of what stopped a message. */
export function classOf(error: unknown): DeadLetterClass {
  if (error instanceof InvalidMessage) return "validation_error";
  // A stack that overflows would end the consumer.
  if (error instanceof Unreadable || error instanceof RangeError) return "poison";
  return "processing_error";
}

/**
 * Whether a record was brought back to its stream for another group, which had given it up. A dead letter itself says
 * why it failed, and what was made of a message lies in another topic: both are for whoever reads them, though they
 * may have its headers.
 */
export function isForAnother({ topic, headers }: Pick<Rec, "topic" | "headers">, group: string): boolean {
  if (!headers.some(([name]) => name === "dlq.group")) return false;
  const values = new Map(headers);
  const target = String(values.get("dlq.group") ?? "");
  if (!target || target === group || values.has("dlq.error.class")) return false;
  return !isQueue(topic) && String(values.get("dlq.source.topic") ?? topic) === topic;
}

/** What is to be produced for a stream's record that is given up after so many attempts. */
export function letter(record: Rec, error: unknown, attempt: number, group: string, service: string): Outgoing {
  const source = [record.topic, record.partition, record.offset, record.timestamp].map(String);
  const headers = record.headers.filter(([name]) => !OWN.has(name));
  SOURCE.forEach((name, place) => headers.push([name, source[place]!]));
  headers.push(
    ["dlq.error.class", classOf(error)],
    ["dlq.error.message", String(error).slice(0, LONGEST_REASON)],
    ["dlq.attempt", String(attempt)],
    ["dlq.group", group],
  );
  if (service) headers.push(["dlq.service", service]);
  const traceback = tracebackOf(error);
  if (traceback) headers.push([TRACEBACK, traceback]);
  return { topic: `${record.topic}${SUFFIX}.${classOf(error)}`, key: record.key, value: record.value, headers };
}
