/** Parses Avro schemas as the specification and Java's parser do: unknown and invalid logical types are ignored. */

export type Logical =
  | { kind: "decimal"; precision: number; scale: number }
  | { kind: "date" }
  | { kind: "timestamp"; unit: string; nanoseconds: bigint };

interface Named {
  /** With its namespace. */
  name: string;
  aliases: string[];
  doc: unknown;
}
export interface Primitive {
  kind: "null" | "boolean" | "int" | "long" | "float" | "double" | "bytes" | "string";
  logical?: Logical | undefined;
}
export interface Fixed extends Named {
  kind: "fixed";
  size: number;
  logical?: Logical | undefined;
}
export interface Enum extends Named {
  kind: "enum";
  symbols: string[];
  default: string | undefined;
}
export interface Field {
  name: string;
  aliases: string[];
  doc: unknown;
  type: Type;
  /** As the schema's JSON has it; undefined if the field is required. */
  default: unknown;
}
export interface RecordType extends Named {
  kind: "record";
  isError: boolean;
  fields: Field[];
}
export interface Union {
  kind: "union";
  branches: Type[];
}
export interface Collection {
  kind: "array" | "map";
  items: Type;
}
export type Type = Primitive | Fixed | Enum | RecordType | Union | Collection;

interface Definition {
  type: unknown;
  name: string;
  namespace?: string | null;
  aliases?: string[];
  doc?: unknown;
  fields: { name: string; type: unknown; aliases?: string[]; doc?: unknown; default?: unknown }[];
  symbols: string[];
  default?: string;
  size: number;
  items: unknown;
  values: unknown;
  logicalType?: unknown;
  precision?: unknown;
  scale?: unknown;
}

/** Types by their full names. */
interface Scope {
  named: Map<string, Type>;
  /** Types that are used before their definition. Each is an empty object until the definition fills it. */
  awaited: Map<string, Type>;
}

const PRIMITIVES = new Set(["null", "boolean", "int", "long", "float", "double", "bytes", "string"]);
const TIMESTAMP = /^(?:local-)?timestamp-(millis|micros|nanos)$/;
const NANOSECONDS: Record<string, bigint> = { millis: 1_000_000n, micros: 1_000n, nanos: 1n };
/** Strings, comments and numbers of a schema's text. */
const TOKENS = /"[^"\\]*(?:\\.[^"\\]*)*"|\/\/.*|\/\*[^]*?\*\/|-?(?:\d[\d.eE+-]*|Infinity)|NaN/g;
const NUMBER = "\0number";

/** A number that is written as `1.0` or `NaN`: as a default, it fits no integer type. */
export class Fraction {
  constructor(readonly value: number) {}
}

/** The type of a schema. `named` has the types that it refers to, and gets those that it defines. */
export function parse(text: string, named = new Map<string, Type>()): Type {
  const awaited = new Map<string, Type>();
  const type = typeOf(exactJson(text), "", { named, awaited });
  const missing = [...awaited.keys()].find((name) => !named.has(name));
  if (missing !== undefined) throw new Error(`the type ${missing} is not defined`);
  return type;
}

/** The name of a union's branch: its full name, or its type. */
export function nameOf(type: Type): string {
  return "name" in type ? type.name : type.kind;
}

export function shortName(name: string): string {
  return name.slice(name.lastIndexOf(".") + 1);
}

export function logicalOf(type: Type): Logical | undefined {
  return "logical" in type ? type.logical : undefined;
}

/** Parses JSON with comments, and keeps the numbers that JSON.parse would change. */
function exactJson(text: string): unknown {
  const marked = text.replace(TOKENS, (token) => {
    if (token.startsWith("/")) return " ";
    return token.startsWith('"') || /^-?\d{1,15}$/.test(token) ? token : JSON.stringify({ [NUMBER]: token });
  });
  return JSON.parse(marked, (_, value: unknown) => {
    const token = (value as Record<string, string> | null)?.[NUMBER];
    if (token === undefined) return value;
    return /^-?\d+$/.test(token) ? BigInt(token) : new Fraction(Number(token));
  });
}

function typeOf(schema: unknown, namespace: string, scope: Scope): Type {
  if (Array.isArray(schema)) return { kind: "union", branches: schema.map((branch) => typeOf(branch, namespace, scope)) };
  const definition = (typeof schema === "string" ? { type: schema } : schema) as Definition;
  const { type: kind } = definition;
  if (typeof kind !== "string") return typeOf(kind, namespace, scope);
  if (PRIMITIVES.has(kind)) return { kind: kind as Primitive["kind"], logical: validLogical(definition) };
  if (typeof schema !== "string") {
    if (kind === "array") return { kind, items: typeOf(definition.items, namespace, scope) };
    if (kind === "map") return { kind, items: typeOf(definition.values, namespace, scope) };
    if (["record", "error", "enum", "fixed"].includes(kind)) return defined(definition, namespace, scope);
  }
  const name = fullName(kind, namespace);
  const type = scope.named.get(name) ?? scope.named.get(fullName(kind, ""));
  if (type) return type;
  if (!scope.awaited.has(name)) scope.awaited.set(name, {} as Type);
  return scope.awaited.get(name)!;
}

function defined(definition: Definition, outer: string, scope: Scope): Type {
  const name = fullName(definition.name, definition.namespace ?? outer);
  const namespace = name.slice(0, Math.max(0, name.lastIndexOf(".")));
  const names = { name, aliases: (definition.aliases ?? []).map((alias) => fullName(alias, namespace)), doc: definition.doc };
  const add = <Added extends Type>(type: Added): Added => {
    const added = Object.assign(scope.awaited.get(name) ?? {}, type);
    scope.named.set(name, added);
    return added;
  };
  if (definition.type === "fixed") return add({ kind: "fixed", ...names, size: definition.size, logical: validLogical(definition) });
  if (definition.type === "enum") return add({ kind: "enum", ...names, symbols: [...definition.symbols], default: definition.default });
  // Its fields may refer to it.
  const record = add<RecordType>({ kind: "record", ...names, isError: definition.type === "error", fields: [] });
  record.fields = definition.fields.map((field) => ({
    name: field.name,
    aliases: field.aliases ?? [],
    doc: field.doc,
    type: typeOf(field.type, namespace, scope),
    default: field.default,
  }));
  return record;
}

function fullName(name: string, namespace: string): string {
  return name.includes(".") || !namespace ? name.replace(/^\./, "") : `${namespace}.${name}`;
}

/** The logical type, if it is valid and JavaScript has another form for its values. */
function validLogical({ type, logicalType, precision, scale = 0, size }: Definition): Logical | undefined {
  if (logicalType === "date" && type === "int") return { kind: "date" };
  const unit = TIMESTAMP.exec(String(logicalType))?.[1];
  if (unit && type === "long") return { kind: "timestamp", unit, nanoseconds: NANOSECONDS[unit]! };
  if (logicalType !== "decimal" || (type !== "bytes" && type !== "fixed")) return undefined;
  if (typeof precision !== "number" || typeof scale !== "number") return undefined;
  const mostDigits = type === "fixed" ? Math.floor(Math.log10(2) * (8 * size - 1)) : 2 ** 31 - 1;
  const isValid = precision > 0 && precision <= mostDigits && scale >= 0 && scale <= precision;
  return isValid ? { kind: "decimal", precision, scale } : undefined;
}
