/** The objects that programs get for records and unions, and what counts as an object when they write. */

import { types } from "node:util";

import { copyOfDate } from "./avro/logical";
import { type RecordType, shortName, type Type, type Union } from "./avro/schema";

/** What JavaScript cannot tell apart by a value alone. */
const FAMILIES: Partial<Record<Type["kind"], string>> = {
  int: "number",
  long: "number",
  float: "number",
  double: "number",
  fixed: "bytes",
  enum: "string",
  record: "map",
};
/** Getters may make new objects without end. */
const DEEPEST_GETTER = 4;

export type RecordClass = new (...fields: unknown[]) => object;
const classes = new WeakMap<RecordType, RecordClass>();
const copiesOfInstances = new WeakSet<object>();
let compilations = 0;

/** A value of a union with the name of its branch as the only property. */
export class Branch {
  constructor(name: string, value: unknown) {
    setOwn(this, name, value);
  }

  unwrap(): unknown {
    return Object.values(this)[0];
  }
}

/** Whether values of a union are read with the name of their branch, because two branches look alike. */
export function isWrapped({ branches }: Union): boolean {
  return new Set(branches.map(({ kind }) => FAMILIES[kind] ?? kind)).size < branches.length;
}

/** The class of a record's values, which is named after it. Its constructor takes the fields in their order. */
export function classOf(type: RecordType): RecordClass {
  const known = classes.get(type);
  if (known) return known;
  const recordClass = classWith(type.fields.map(({ name }) => name));
  const name = shortName(type.name).replace(/^./, (first) => first.toUpperCase());
  Object.defineProperty(recordClass, "name", { value: name });
  if (type.isError) Object.setPrototypeOf(recordClass.prototype, Object.assign(Object.create(Error.prototype), { name }));
  classes.set(type, recordClass);
  return recordClass;
}

/**
 * A class whose constructor takes these properties in their order. V8 makes a slow dictionary of an object that a loop
 * gives many properties. The names are passed as values, so a schema's text never becomes code.
 */
export function classWith(names: string[]): RecordClass {
  const assignments = names.map((name, place) => (name === "__proto__" ? `setOwn(this, n${place}, v${place});` : `this[n${place}] = v${place};`));
  const listOf = (letter: string): string => names.map((_, place) => letter + place).join();
  return compiled(`const [${listOf("n")}] = names; return function (${listOf("v")}) { ${assignments.join(" ")} }`, { names, setOwn }) as RecordClass;
}

/** Runs source code that sees these constants. The number keeps V8 from optimising equal sources as one function. */
export function compiled(source: string, constants: Record<string, unknown>): unknown {
  return new Function(...Object.keys(constants), `${source} // ${++compilations}`)(...Object.values(constants));
}

/** Sets a property, also one that is called `__proto__`. */
export function setOwn(object: object, name: string, value: unknown): void {
  if (name === "__proto__") Object.defineProperty(object, name, { value, enumerable: true, writable: true, configurable: true });
  else (object as Record<string, unknown>)[name] = value;
}

/** Whether a value has its content in properties, unlike a Date, a Set or a promise. */
export function isObject(value: unknown): value is Record<string, unknown> {
  if (typeof value !== "object" || value === null) return false;
  if (Object.getPrototypeOf(value) === Object.prototype) return true;
  return !(Symbol.iterator in value || types.isDate(value) || types.isPromise(value) || types.isAnyArrayBuffer(value));
}

/** Whether an object is an instance of a class, or the snapshot of one. */
export function isInstance(value: object): boolean {
  return Object.getPrototypeOf(Object.getPrototypeOf(value) ?? Object.prototype) !== null || copiesOfInstances.has(value);
}

/** A field of an object, which may be a getter of its class. What all objects inherit is no field. */
export function fieldOf(object: Record<string, unknown>, name: string): unknown {
  const value = object[name];
  return (typeof value === "function" || name === "__proto__") && !Object.hasOwn(object, name) ? undefined : value;
}

/** A copy that is written like the value, and that later changes to the value do not reach. */
export function snapshot(value: unknown, copies = new Map<unknown, unknown>(), getters = 0): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (copies.has(value)) return copies.get(value);
  if (types.isUint8Array(value)) return Buffer.from(value);
  if (types.isDate(value)) return copyOfDate(value);
  const copied = (part: unknown): unknown => snapshot(part, copies, getters);
  if (Array.isArray(value)) return value.map(copied);
  if (types.isMap(value)) return new Map([...value].map(([name, item]) => [name, copied(item)]));
  if (!isObject(value) || getters > DEEPEST_GETTER) return value;
  const copy: object = value instanceof Branch ? Object.create(Branch.prototype) : {};
  copies.set(value, copy);
  if (isInstance(value)) copiesOfInstances.add(copy);
  for (const name of Object.keys(value)) setOwn(copy, name, copied(value[name]));
  // What its class has, and what it does not list, may be fields as well.
  for (let owner = value; Object.getPrototypeOf(owner ?? Object.prototype); owner = Object.getPrototypeOf(owner)) {
    for (const name of Object.getOwnPropertyNames(owner)) {
      if (Object.hasOwn(copy, name)) continue;
      try {
        const part = fieldOf(value, name);
        if (part !== undefined) Object.defineProperty(copy, name, { value: snapshot(part, copies, getters + 1) });
      } catch {
        // A getter that fails matters only if the schema has its field.
        Object.defineProperty(copy, name, { get: () => value[name] });
      }
    }
  }
  return copy;
}

/** A value as people read it in a message. */
export function text(value: unknown): string {
  const plain = (_: string, part: unknown): unknown =>
    typeof part === "bigint" || (typeof part === "number" && !Number.isFinite(part)) ? String(part) : part;
  const isOpaque = typeof value === "object" && value !== null && !isObject(value) && !Array.isArray(value) && !("toJSON" in value);
  try {
    return isOpaque ? `a ${value.constructor.name}` : String(JSON.stringify(value, plain)).slice(0, 200);
  } catch {
    return "an object that contains itself";
  }
}
