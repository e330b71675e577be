/** The real table, with given contents in the place of a topic. */

import { notOptions } from "../mistakes";
import { type InputOf, type KeyOf, nameOf, type Stream } from "../streamHandle";
import { NewestValues } from "../table/newestValues";
import { Rows } from "../table/rows";
import { Table, TableParts } from "../table/table";
import { FakeProducer, platforms } from "./producer";

export interface FakeTableOptions {
  /** The folder with `streams.yaml` and its schemas. Only a stream that is given by name needs it. */
  schemas?: string | URL;
  /** As for `Table`. */
  logicalTypes?: boolean;
}

/** A table that connects to nothing, and has caught up. Its contents are checked as by `send`, and read with the schema's defaults. */
export async function fakeTable<Given extends Stream>(
  stream: Given,
  contents: Iterable<readonly [NoInfer<KeyOf<Given>>, NoInfer<InputOf<Given>> | null]> = [],
  options: FakeTableOptions = {},
): Promise<Table<Given>> {
  const mistake = notOptions("the third argument", options, ["schemas", "logicalTypes"]);
  if (mistake || !(Symbol.iterator in contents)) {
    throw new TypeError(`${mistake ?? "the contents must be a Map, or an array of pairs"}. Call fakeTable(stream, [[key, value]], { schemas, logicalTypes })`);
  }
  const producer = new FakeProducer(options.schemas);
  await producer.messages(stream);
  const platform = platforms.get(producer)!;
  const { catalogue } = platform;
  const isPlain = typeof stream === "string" && Boolean(catalogue.topics.get(stream)?.isPlain);
  for (const [key, value] of contents) {
    await (isPlain ? producer.sendBytes(stream, value as Buffer, key as Buffer) : producer.send(stream, value, { key }));
  }
  const rows = new Rows(stream, isPlain, options.logicalTypes ?? false);
  await rows.fetchSchemas(catalogue);
  const values = new NewestValues();
  for (const { key, value, partition, offset, timestamp } of platform.recordsOf(nameOf(stream))) {
    if (key === null) continue;
    await rows.fetch(key, value);
    values.put(rows.identity(key), { partition, offset, timestamp, value: value && value.toString("latin1") });
  }
  const source = {
    contents: { values, completeAt: Infinity },
    end: "",
    reason: "",
    hurry: (): void => undefined,
    close: (): Promise<void> => Promise.resolve(void (source.end = "it is closed")),
  };
  return new Table(stream, new TableParts(rows, source, Infinity));
}
