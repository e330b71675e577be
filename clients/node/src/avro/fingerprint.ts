/** Tells whether two texts hold the same Avro schema, however a registry has spelled them. Pure. */

import { encodedDefault } from "./encoder";
import { logicalOf, type Type } from "./schema";

const DOC = /"doc"\s*:\s*("(?:[^"\\]|\\.)+")/g;

/** `texts` are those of the schema and its shared types. Documentation counts: each version of a key has other bytes. */
export function fingerprint(type: Type, texts: string[]): string {
  const docs = new Set(texts.flatMap((text) => [...text.matchAll(DOC)].map(([, doc = ""]) => JSON.parse(doc) as string)));
  return JSON.stringify([outline(type, new Set()), [...docs].sort()], (_, part: unknown) => (typeof part === "bigint" ? String(part) : part));
}

function outline(type: Type, seen: Set<Type>): unknown {
  if (type.kind === "union") return type.branches.map((branch) => outline(branch, seen));
  if ("items" in type) return { [type.kind]: outline(type.items, seen) };
  if (!("name" in type)) return { [type.kind]: logicalOf(type) ?? null };
  if (seen.has(type)) return type.name;
  seen.add(type);
  const names = { name: type.name, aliases: type.aliases.toSorted() };
  if (type.kind === "fixed") return { ...names, size: type.size, logical: type.logical };
  if (type.kind === "enum") return { ...names, symbols: type.symbols, default: type.default };
  const fields = type.fields.map((field) => [field.name, field.aliases.toSorted(), outline(field.type, seen), encodedDefault(field)?.toString("hex")]);
  return { ...names, fields };
}
