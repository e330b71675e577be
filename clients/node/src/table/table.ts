/** The table as an application uses it. */

import { setTimeout as sleep } from "node:timers/promises";

import type { Kafka } from "kafkajs";

import { BrokenTable, SettingsError, StaleTable } from "../errors";
import { notLike, notOptions, tooMany } from "../mistakes";
import type { RegistrySettings } from "../registry";
import { check, connection, type RegistryAddress } from "../settings";
import { handleOf, nameOf, notStream, type Stream } from "../streamHandle";
import type { MessageOf } from "../consuming/message";
import type { Settings } from "../transport";
import { Follower, type Source } from "./follower";
import type { Entry } from "./newestValues";
import { Rows } from "./rows";

export interface TableOptions {
  /** librdkafka's settings, or a Kafka of kafkajs, as for `Consumer`. */
  kafka?: Kafka | Settings | undefined;
  schemaRegistry?: RegistrySettings | RegistryAddress | undefined;
  /** Gives each value as a Buffer, and never asks the registry. Default: false. */
  plain?: boolean | undefined;
  /** Whether it gives text for decimals, and Dates for dates and times. Default: false. */
  logicalTypes?: boolean | undefined;
  /** The limit of memory. Each key counts with its bytes, its value's, and 200 more. Default: 512 MiB. */
  maxBytes?: number | undefined;
  /**
   * A lookup fails if the table may lack a message that was written longer ago than this. With Infinity, a loaded table
   * keeps answering through an outage. Default: 30,000.
   */
  maxStalenessMs?: number | undefined;
}

const DEFAULTS = { plain: false, logicalTypes: false, maxBytes: 512 * 1024 ** 2, maxStalenessMs: 30_000 };
const OPTIONS = ["kafka", "schemaRegistry", ...Object.keys(DEFAULTS)];
const LEAST_STALENESS_MS = 1_000;
const LOOK_MS = 20;

/** What a table works with. The test kit passes its own in the place of the options. */
export class TableParts {
  constructor(
    readonly rows: Rows,
    readonly source: Source,
    readonly maxStalenessMs: number,
  ) {}
}

type KeyIn<Given extends Stream> = MessageOf<Given>["key"];
type ValueIn<Given extends Stream> = MessageOf<Given>["value"];

/**
 * The newest value of each key of a stream, with the reading methods of a Map. A lookup never waits. It throws StaleTable
 * instead of an answer that may be partial or too old, and Unprocessable if the key's newest value cannot be read.
 */
export class Table<Given extends Stream = string> {
  readonly #parts: TableParts;

  /** Begins to read. Await `wait` before the first lookup. The table keeps the process alive until `close`. */
  constructor(stream: Given, options: TableOptions = {}, ...rest: never[]) {
    const mistake = options instanceof TableParts ? undefined : (notStream(stream) ?? notOptions("the second argument", options, OPTIONS) ?? notLike(options, DEFAULTS) ?? tooMany(rest));
    if (mistake) throw new TypeError(`${mistake}. Call new Table(stream, { ${OPTIONS.join(", ")} })`);
    this.#parts = options instanceof TableParts ? options : partsOf(stream, options);
  }

  /**
   * Resolves when the table has every message that was written before this call. Rejects with StaleTable after
   * `timeoutMs`, and with BrokenTable if the topic, its schema or a right is missing, or the table is too large or closed.
   */
  async wait(options: { timeoutMs?: number } = {}): Promise<void> {
    const mistake = notOptions("the argument", options, ["timeoutMs"]) ?? notLike(options, { timeoutMs: 1 });
    if (mistake) throw new TypeError(`${mistake}. Call wait({ timeoutMs })`);
    const { timeoutMs = Infinity } = options;
    const { rows, source, maxStalenessMs } = this.#parts;
    const calledAt = performance.now();
    source.hurry();
    for (;;) {
      this.#refuseIfEnded();
      const now = performance.now();
      // After a long load, the first lookups need some time to spare.
      if (source.contents.completeAt >= Math.max(calledAt, now - maxStalenessMs / 2)) return;
      if (now > calledAt + timeoutMs) throw new StaleTable(`the table of ${rows.topic} has not caught up in ${timeoutMs / 1000} s: ${source.reason}`);
      await sleep(LOOK_MS);
    }
  }

  /** Stops reading, and frees the memory. */
  close(): Promise<void> {
    return this.#parts.source.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  get size(): number {
    return this.#newest.size;
  }

  /** Takes a key as `send` does. Each call gives a value of its own, which the caller may change. */
  get(key: KeyIn<Given>): ValueIn<Given> | undefined {
    const entry = this.#newest.get(this.#parts.rows.identityOfGiven(key));
    return entry && this.#parts.rows.value(entry);
  }

  has(key: KeyIn<Given>): boolean {
    return this.#newest.has(this.#parts.rows.identityOfGiven(key));
  }

  /** Like `values` and `entries`, it shows the table as it was at the call. */
  keys(): IteratorObject<KeyIn<Given>, undefined> {
    return [...this.#newest.keys()].values().map((key) => this.#parts.rows.key(key));
  }

  values(): IteratorObject<ValueIn<Given>, undefined> {
    return [...this.#newest.values()].values().map((entry) => this.#parts.rows.value(entry));
  }

  entries(): IteratorObject<[KeyIn<Given>, ValueIn<Given>], undefined> {
    const { rows } = this.#parts;
    return [...this.#newest].values().map(([key, entry]) => [rows.key(key), rows.value(entry)]);
  }

  [Symbol.iterator](): IteratorObject<[KeyIn<Given>, ValueIn<Given>], undefined> {
    return this.entries();
  }

  get #newest(): ReadonlyMap<string, Entry> {
    this.#refuseIfEnded();
    const { rows, source, maxStalenessMs } = this.#parts;
    const ageMs = performance.now() - source.contents.completeAt;
    if (ageMs < maxStalenessMs) return source.contents.values.newest;
    const state = ageMs === Infinity ? "has not caught up, so await its wait()" : `was last complete ${Math.round(ageMs / 1000)} s ago, and maxStalenessMs is ${maxStalenessMs}`;
    throw new StaleTable(`the table of ${rows.topic} ${state}: ${source.reason}`);
  }

  #refuseIfEnded(): void {
    const { rows, source } = this.#parts;
    if (source.end) throw new BrokenTable(`the table of ${rows.topic} cannot be used: ${source.end}`);
  }
}

function partsOf(stream: Stream, options: TableOptions): TableParts {
  const { kafka, schemaRegistry, plain = false, logicalTypes = false, maxBytes = DEFAULTS.maxBytes, maxStalenessMs = DEFAULTS.maxStalenessMs } = options;
  const faults = [
    ...(nameOf(stream) ? [] : ["there is no topic to read"]),
    ...(plain && logicalTypes ? ["logicalTypes has no effect with plain: true: remove one of them"] : []),
    ...(plain && handleOf(stream)?.definition.value ? ["plain: true gives bytes, but the handle has a schema: remove it, or pass the stream's name"] : []),
    ...(maxBytes > 0 ? [] : [`maxBytes must be more than 0, got ${maxBytes}`]),
    ...(maxStalenessMs >= LEAST_STALENESS_MS ? [] : [`maxStalenessMs must be at least ${LEAST_STALENESS_MS}, got ${maxStalenessMs}`]),
  ];
  try {
    check(kafka);
    if (!faults.length) {
      const rows = new Rows(stream, plain, logicalTypes);
      return new TableParts(rows, new Follower(rows, connection(kafka, schemaRegistry), { maxBytes, maxStalenessMs }), maxStalenessMs);
    }
  } catch (error) {
    if (!(error instanceof SettingsError)) throw error;
    faults.push(error.message);
  }
  throw new SettingsError(faults.join("; "));
}
