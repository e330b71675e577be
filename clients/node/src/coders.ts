/** Chooses a schema's language, and loads it. */

/* eslint-disable @typescript-eslint/no-require-imports -- a language is loaded when it is first used */

import { type Coder, needing, type Source } from "./language";

/** The coder of a schema. Its language is loaded when it is first used, as only Avro needs no other package. */
export async function coderOf(source: Source): Promise<Coder> {
  const { schemaType = "AVRO" } = source;
  if (schemaType === "AVRO") return (require("./avro/coder") as typeof import("./avro/coder")).coder(source);
  if (schemaType === "JSON") return needing("ajv", () => require("./json/coder") as typeof import("./json/coder")).coder(source);
  if (schemaType !== "PROTOBUF") throw new Error(`its language is ${schemaType}`);
  return needing("@bufbuild/protobuf", () => require("./protobuf/coder") as typeof import("./protobuf/coder")).coder(source);
}
