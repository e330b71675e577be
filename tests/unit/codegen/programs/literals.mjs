/** Decodes the messages in messages.json by their handles' schemas, and prints the values as a program for tsc. */

import { readFileSync } from "node:fs";

import { coderOf } from "./node_modules/iot-platform-messaging/dist/coders.js";
import * as streams from "./streams.mts";

function literal(value, isAvro) {
  if (typeof value === "bigint") return `${value}n`;
  if (typeof value === "number") return String(value);
  if (value instanceof Date) return "new Date()";
  if (Buffer.isBuffer(value)) return "Buffer.of()";
  if (Array.isArray(value)) return `[${value.map((item) => literal(item, isAvro)).join()}]`;
  if (value === null || typeof value !== "object") return JSON.stringify(value);
  // In a literal, tsc would take this key of a map for the property of an array in the same union.
  const isMisread = ([name]) => name === "constructor" && isAvro && Object.getPrototypeOf(value) === Object.prototype;
  return `{${Object.entries(value).filter((member) => !isMisread(member)).map(([name, part]) => `${JSON.stringify(name)}: ${literal(part, isAvro)}`).join()}}`;
}

const lines = ['import type { MessageOf, Producer } from "iot-platform-messaging";', 'import * as streams from "./streams.mts";', "declare const producer: Producer;"];
for (const [handle, messages] of Object.entries(JSON.parse(readFileSync("messages.json", "utf8")))) {
  const { type, schema, message, references } = streams[handle].definition.value;
  const shared = new Map(references.map((reference) => [reference.name, reference.schema]));
  const isChosen = (name) => Promise.resolve(name === message);
  const coder = await coderOf({ id: 1, schemaType: type, schema, shared, isChosen, isLogical: true, header: Buffer.of(0, 0, 0, 0, 1) });
  const values = messages.map((hex) => `\n  ${literal(coder.read(Buffer.from(hex, "hex"), coder), type === "AVRO")}`);
  const valueType = `MessageOf<typeof streams.${handle}>["value"]`;
  lines.push(`export const of${handle}: ${valueType}[] = [${values.join()}];`);
  lines.push(`export const forward${handle} = (value: ${valueType}) => producer.send(streams.${handle}, value);`);
}
process.stdout.write(lines.join("\n"));
