/** Chooses a schema's language, and loads it. */

/* eslint-disable @typescript-eslint/no-require-imports -- a language is loaded when it is first used */

import { type Coder, HEADER, needing, type Source } from "./language";

/** The coder of a schema. Its language is loaded when it is first used, as only Avro needs no other package. */
export function coderOf(source: Source): Coder | Promise<Coder> {
  const { schemaType = "AVRO" } = source;
  if (schemaType === "AVRO") return (require("./avro/coder") as typeof import("./avro/coder")).coder(source);
  if (schemaType === "JSON") return needing("ajv", () => require("./json/coder") as typeof import("./json/coder")).coder(source);
  if (schemaType !== "PROTOBUF") throw new Error(`its language is ${schemaType}`);
  return needing("@bufbuild/protobuf", () => require("./protobuf/coder") as typeof import("./protobuf/coder")).coder(source);
}

/** What the messages of a schema begin with. */
export function headerOf(id: number): Buffer {
  const header = Buffer.alloc(HEADER);
  header.writeUInt32BE(id, 1);
  return header;
}
