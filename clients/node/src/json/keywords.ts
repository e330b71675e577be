/** Replaces the keywords in which Ajv rounds whole numbers, or takes a property such as `valueOf` for a method. */

import { isUtf8 } from "node:buffer";

import { _, type CodeKeywordDefinition, type JSONType } from "ajv";

import { canonical, type Dialect, double, exactMember } from "./values";
import { text } from "../values";

type Numeric = number | bigint;
type Test<Value> = (value: Value, parent: object, name: string | number) => boolean;

/** Of `multipleOf`, in steps. */
const TOLERANCE = 1e-9;
const ROUNDING = 2 * Number.EPSILON;

export function keywords(dialect: Dialect): CodeKeywordDefinition[] {
  return [
    ofNumbers("minimum", ">=", (number, limit) => number >= limit),
    ofNumbers("maximum", "<=", (number, limit) => number <= limit),
    ofNumbers("exclusiveMinimum", ">", (number, limit) => number > limit),
    ofNumbers("exclusiveMaximum", "<", (number, limit) => number < limit),
    ofNumbers("multipleOf", "multiple of", (number, step) => isMultiple(number, step, dialect)),
    defined("const", [], (constant) => `must be equal to constant: ${text(constant)}`, (constant, schema) => among([constant], [canonical(constant, schema, "const")])),
    defined<unknown[], unknown>("enum", [], (values) => `must be equal to one of the allowed values: ${text(values)}`, (values) => among(values, canonicalItems(values))),
    defined<boolean, unknown[]>("uniqueItems", ["array"], () => "must NOT have duplicate items", (isUnique) => (items) => !isUnique || new Set(canonicalItems(items)).size === items.length),
    ...(dialect === "exact" ? ["contentEncoding", "contentMediaType"].map(ofContent) : []),
  ];
}

function defined<Given, Value>(
  keyword: string,
  type: JSONType[],
  message: (given: Given) => string,
  compile: (given: Given, schema: Record<string, unknown>) => Test<Value>,
): CodeKeywordDefinition {
  return {
    keyword,
    type,
    error: { message: ({ schema, parentSchema }) => message(exactMember(schema, parentSchema!, keyword) as Given) },
    code(context) {
      const { gen, data, it, parentSchema } = context;
      const test = gen.scopeValue("keyword", { ref: compile(context.schema as Given, parentSchema) });
      context.pass(_`${test}(${data}, ${it.parentData}, ${it.parentDataProperty})`);
    },
  };
}

function ofNumbers(keyword: string, relation: string, holds: (number: Numeric, limit: Numeric) => boolean): CodeKeywordDefinition {
  const definition = defined<number, number>(keyword, ["number"], (limit) => `must be ${relation} ${limit}`, (given, schema) => {
    const limit = exactMember(given, schema, keyword);
    return (number, parent, name) => holds(exactMember(number, parent, name), limit);
  });
  return { ...definition, schemaType: "number" };
}

function ofContent(keyword: string): CodeKeywordDefinition {
  return defined<string, string>(keyword, ["string"], (given) => `must be ${given}`, (_given, schema) => (content) => {
    const encoding = schema["contentEncoding"] === "base64" ? "base64" : "utf8";
    const bytes = Buffer.from(content, encoding);
    return bytes.toString(encoding) === content && (schema["contentMediaType"] !== "application/json" || isJson(bytes));
  });
}

function isJson(bytes: Buffer): boolean {
  try {
    JSON.parse(bytes.toString());
    return isUtf8(bytes);
  } catch {
    return false;
  }
}

function among(values: unknown[], canonicalValues: string[]): Test<unknown> {
  const plain = new Set(values);
  const texts = new Set(canonicalValues);
  return (value, parent, name) => (typeof value === "string" ? plain.has(value) : texts.has(canonical(value, parent, name)));
}

function canonicalItems(items: unknown[]): string[] {
  return items.map((item, index) => canonical(item, items, index));
}

/** Unless both numbers are whole, errors of rounding do not count. */
function isMultiple(number: Numeric, step: Numeric, dialect: Dialect): boolean {
  const steps = double(number) / double(step);
  const distance = Math.abs(steps - Math.round(steps));
  if (dialect === "doubles") return !(distance > TOLERANCE);
  const isNear = distance <= Math.max(TOLERANCE, Math.abs(steps) * ROUNDING);
  if (dialect === "current" && isNear && (double(number) % 1 || double(step) % 1)) return true;
  if (Number.isSafeInteger(number) && Number.isSafeInteger(step)) return Number(number) % Number(step) === 0;
  const [digits, exponent] = decimal(dialect === "exact" && Number.isInteger(number) ? BigInt(number) : number);
  const [stepDigits, stepExponent] = decimal(step);
  const scale = 10n ** BigInt(Math.abs(exponent - stepExponent));
  return (exponent > stepExponent ? (digits * scale) % stepDigits : digits % (stepDigits * scale)) === 0n;
}

/** The digits of a number as it is printed, and their power of ten. */
function decimal(number: Numeric): [bigint, number] {
  const [mantissa = "", exponent = "0"] = String(number).split("e");
  const [whole = "", fraction = ""] = mantissa.split(".");
  return [BigInt(whole + fraction), Number(exponent) - fraction.length];
}
