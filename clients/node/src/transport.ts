/** The interface of a Kafka client; `reader.ts` and `writer.ts` implement it with librdkafka. */

/** By librdkafka's names, such as `bootstrap.servers`. */
export type Settings = Record<string, unknown>;
export interface KafkaError extends Error {
  code: number;
}
/** As handlers see them: a name that repeats has a list. */
export type Headers = Record<string, Buffer | string | (Buffer | string)[] | undefined>;
/** As they lie in a topic, in their order. */
export type Header = [name: string, value: Buffer | string | null];
/** Shared by all records without headers. */
export const NO_HEADERS: Header[] = [];

/** A message's partition and timestamp; undefined where the application leaves it to the producer. */
export interface Placement {
  partition?: number | undefined;
  /** Milliseconds since 1970. */
  timestamp?: number | undefined;
}

export interface Outgoing extends Placement {
  topic: string;
  key: Buffer | null;
  value: Buffer | null;
  headers: Header[];
}

/** A record as it lies in its topic. */
export interface Rec extends Outgoing {
  partition: number;
  offset: number;
  /** Milliseconds since 1970. */
  timestamp: number;
}

export interface Writer {
  /** Resolves to the record's offset once all in-sync replicas have it. Its timeout counts from `sentAt`, of `performance.now()`. */
  send(record: Outgoing, sentAt?: number): Promise<string>;
  /** Ends when everything is delivered or refused. */
  close(): Promise<void>;
}

export function listed(headers: Headers): Header[] {
  const pairs: Header[] = [];
  for (const name of Object.keys(headers)) {
    const value = headers[name];
    for (const content of Array.isArray(value) ? value : [value]) pairs.push([name, content ?? null]);
  }
  return pairs;
}

export function grouped(headers: Header[]): Headers {
  const groups: Headers = {};
  for (const [name, value] of headers) {
    const before = groups[name];
    const next = value ?? Buffer.alloc(0);
    groups[name] = before === undefined ? next : [before, next].flat();
  }
  return groups;
}
