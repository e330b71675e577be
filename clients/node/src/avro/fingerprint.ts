/** Tells whether two texts hold the same Avro schema, however a registry has spelled them. Pure. */

import { encodedDefault } from "./encoder";
import { logicalOf, type Type } from "./schema";

/** Documentation counts, as far as Java keeps it: each version of a key's schema gives other bytes. */
export function fingerprint(type: Type): string {
  return JSON.stringify(outline(type, new Set()), (_, part: unknown) => (typeof part === "bigint" ? String(part) : part));
}

function outline(type: Type, seen: Set<Type>): unknown {
  if (type.kind === "union") return type.branches.map((branch) => outline(branch, seen));
  if ("items" in type) return { [type.kind]: outline(type.items, seen) };
  if (!("name" in type)) return { [type.kind]: logicalOf(type) ?? null };
  if (seen.has(type)) return type.name;
  seen.add(type);
  const names = { name: type.name, aliases: type.aliases.toSorted(), doc: type.doc || null };
  if (type.kind === "fixed") return { ...names, size: type.size, logical: type.logical };
  if (type.kind === "enum") return { ...names, symbols: type.symbols, default: type.default };
  const fields = type.fields.map((field) => [field.name, field.aliases.toSorted(), field.doc || null, outline(field.type, seen), encodedDefault(field)?.toString("hex")]);
  return { ...names, fields };
}
