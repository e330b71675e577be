/** Compares two versions of a Protobuf message. Pure. */

import { type DescEnum, type DescField, type DescMessage, ScalarType } from "@bufbuild/protobuf";

import { setOwn } from "../values";

type Members = Record<string, unknown>;
type Pair = [reader: DescMessage, writer: DescMessage];

/** The same for two messages that are written alike, whichever registry has described them. */
export function outline(type: DescMessage, seen = new Set<DescMessage>()): unknown {
  if (seen.has(type) || isWellKnown(type)) return type.typeName;
  seen.add(type);
  const fields = type.fields.toSorted((one, other) => one.number - other.number);
  const parts = fields.map((field) => [field.number, field.name, typeOf(field), field.oneof?.name, field.message && outline(field.message, seen), symbolsOf(field.enum)]);
  return [type.typeName, parts];
}

/** Names a number that means something else in the two versions; empty if there is none. */
export function conflict(reader: DescMessage, writer: DescMessage): string {
  for (const [ofReader, ofWriter] of pairsOf(reader, writer)) {
    for (const field of ofWriter.fields) {
      const other = byNumber(ofReader, field);
      if (!other) continue;
      if (other.name !== field.name || typeOf(other) !== typeOf(field)) return `the number of ${ofWriter.name}.${field.name} has another name or type there`;
      const renamed = field.enum?.values.find(({ name, number }) => {
        const names = other.enum?.values.filter((symbol) => symbol.number === number).map((symbol) => symbol.name) ?? [];
        return names.length > 0 && !names.includes(name);
      });
      if (renamed) return `the number of ${renamed.name} has another name there`;
    }
  }
  return "";
}

/** Whether the writer has a field, at any depth, whose name the reader lacks. */
export function hasMore(reader: DescMessage, writer: DescMessage): boolean {
  return pairsOf(reader, writer).some(([ofReader, ofWriter]) => ofWriter.fields.some((field) => lacks(ofReader, field)));
}

/** Adds these fields to a value as the reader has it, from the same message as the writer has it. */
export function addWritten(reader: DescMessage, writer: DescMessage, value: Members, written: Members): void {
  for (const field of writer.fields) {
    if (lacks(reader, field)) setOwn(value, field.name, written[field.name]);
    const inner = innerPair(reader, field);
    if (!inner) continue;
    const [part, writtenPart] = [value[byNumber(reader, field)!.name], written[field.name]] as (Members | null)[];
    if (!part || !writtenPart) continue;
    if (field.fieldKind === "message") addWritten(...inner, part, writtenPart);
    else for (const [key, item] of Object.entries(part)) addWritten(...inner, item as Members, writtenPart[key] as Members);
  }
}

/** The two messages, and all that stand in the same places inside them. */
function pairsOf(reader: DescMessage, writer: DescMessage): Pair[] {
  const pairs: Pair[] = [[reader, writer]];
  for (const [ofReader, ofWriter] of pairs) {
    for (const field of ofWriter.fields) {
      const inner = innerPair(ofReader, field);
      if (inner && !pairs.some(([one, other]) => one === inner[0] && other === inner[1])) pairs.push(inner);
    }
  }
  return pairs;
}

function innerPair(reader: DescMessage, field: DescField): Pair | undefined {
  const other = byNumber(reader, field);
  if (!other?.message || !field.message || other.fieldKind !== field.fieldKind) return undefined;
  return isWellKnown(other.message) || isWellKnown(field.message) ? undefined : [other.message, field.message];
}

function byNumber(type: DescMessage, { number }: DescField): DescField | undefined {
  return type.fields.find((field) => field.number === number);
}

function lacks(type: DescMessage, { name }: DescField): boolean {
  return !type.fields.some((field) => field.name === name);
}

function typeOf(field: DescField): string {
  const item = field.message?.typeName ?? field.enum?.typeName ?? ScalarType[field.scalar!];
  return field.fieldKind === "map" ? `map<${ScalarType[field.mapKey]}, ${item}>` : field.fieldKind === "list" ? `repeated ${item}` : item;
}

function symbolsOf(symbols: DescEnum | undefined): string[] | undefined {
  return symbols?.values.map(({ name, number }) => `${name} ${number}`).sort();
}

function isWellKnown({ typeName }: DescMessage): boolean {
  return typeName.startsWith("google.protobuf.");
}
