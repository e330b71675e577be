/** Builds validators that give the same verdicts as those of the Python client (`validation.py`). */

import Ajv, { type FuncKeywordDefinition, type Options, type ValidateFunction } from "ajv";
import Ajv2019 from "ajv/dist/2019";
import Ajv2020 from "ajv/dist/2020";

import { keywords } from "./keywords";
import { regExp } from "./patterns";
import { canonical, type Dialect, judged } from "./values";
import type { Source } from "../language";
import { isObject } from "../values";

type Schema = Record<string, unknown>;
/** A schema inside a document, and the steps that lead there. */
type Part = [Schema, string[]];

const OPTIONS: Options = { strict: false, logger: false, validateFormats: false, validateSchema: false, ownProperties: true };
/** In a registered schema: the keywords that a registry could not load. */
const FOR_CLIENTS = "x-client-keywords";
/** The keyword that `noting` defines. Each part that declares properties gets it. */
export const NOTED = "x-noted-members";
const BY_NAME = ["properties", "patternProperties", "dependencies", "definitions", "$defs", "dependentSchemas"];
const NESTING = [
  ...["allOf", "anyOf", "oneOf", "not", "if", "then", "else", "items", "additionalItems", "contains", "additionalProperties", "propertyNames"],
  ...["prefixItems", "unevaluatedItems", "unevaluatedProperties"],
];
const AFTER_DRAFT_4 = ["const", "contains", "propertyNames", "if", "then", "else", "contentEncoding", "contentMediaType"];
const PROTO = "__proto__";

interface Choices {
  isOpen?: boolean;
  allErrors?: boolean;
  noting?: FuncKeywordDefinition;
}

/** Nothing is fetched: references go by the names of files. With `isOpen`, it takes properties that the schema does not know. */
export function compiled({ schema, shared }: Source, dialect: Dialect, { isOpen = false, allErrors = false, noting }: Choices = {}): ValidateFunction {
  const draft = draftOf(JSON.parse(schema));
  const isLater = draft.includes("/draft/20");
  const code = { regExp: Object.assign((pattern: string) => regExp(pattern, dialect), { code: "regExp" }), process: eager };
  const Validator = !isLater ? Ajv : draft.includes("/2019") ? Ajv2019 : Ajv2020;
  const ajv = new Validator({ ...OPTIONS, allErrors, code, ignoreKeywordsWithRef: !isLater });
  ajv.removeKeyword("id");
  for (const definition of keywords(dialect)) ajv.removeKeyword(String(definition.keyword)).addKeyword(definition);
  if (noting) ajv.addKeyword(noting);

  function prepared(json: string): Schema {
    const [document] = judged(json, JSON.parse(json), dialect);
    const isDraft4 = draftOf(document).includes("/draft-04/");
    const parts = partsOf(document);
    pointToIds(parts);
    for (const [node] of parts) {
      if (isDraft4) upgrade(node);
      if (isOpen && node["additionalProperties"] === false) delete node["additionalProperties"];
      if (!isLater && "$ref" in node) delete node["type"]; // the only keyword that Ajv checks beside $ref
      // Ajv skips a part that has nothing but $ref, and then resolves the target's own references in the wrong file.
      if ("$ref" in node) node["$comment"] ??= "";
      prepare(node, dialect);
      if (noting && (node["properties"] || node["patternProperties"] || isObject(node["additionalProperties"]))) node[NOTED] = true;
    }
    return document as Schema;
  }

  for (const [name, json] of shared) ajv.addSchema(prepared(json), name.replace(/^\.\//, ""));
  return ajv.compile(prepared(schema));
}

/** Node.js compiles a function in parentheses at once. Otherwise one that is too deep would fail at its first message. */
function eager(source: string): string {
  return source.replace(/return (function validate.*)$/s, "return ($1)");
}

/** Validates what `judged` has returned. */
export function passes(validate: ValidateFunction, holder: [unknown]): boolean {
  const [value] = holder;
  return validate(value, { instancePath: "", parentData: holder, parentDataProperty: 0, rootData: value as object, dynamicAnchors: {} });
}

function draftOf(document: unknown): string {
  return isObject(document) ? String(document["$schema"]) : "";
}

/** The schema and all schemas inside it, with the keywords for clients back in their places. */
export function partsOf(document: unknown): Part[] {
  const parts: Part[] = isObject(document) ? [[document, []]] : [];
  for (const [node, path] of parts) {
    if (isObject(node[FOR_CLIENTS])) Object.assign(node, node[FOR_CLIENTS]);
    for (const keyword of [...BY_NAME, ...NESTING]) {
      const value = node[keyword];
      if (isObject(value) && NESTING.includes(keyword)) parts.push([value, [...path, keyword]]);
      else for (const [name, inner] of Object.entries(value ?? {})) if (isObject(inner)) parts.push([inner, [...path, keyword, name]]);
    }
  }
  return parts;
}

/** The same for two spellings of a schema, also if an earlier release has registered one with all keywords in their places. */
export function normalForm(json: string): string {
  const holder = judged(json, JSON.parse(json), "current");
  for (const [node] of partsOf(holder[0])) delete node[FOR_CLIENTS];
  return canonical(holder[0], holder, 0);
}

/** Turns each reference to an `$id`, as TypeBox writes it, into a pointer to the nearest part with that id. */
function pointToIds(parts: Part[]): void {
  for (const [node, path] of parts) {
    const ref = node["$ref"];
    if (typeof ref !== "string" || /^#(\/|$)|\.json$/.test(ref)) continue;
    const sharedSteps = (other: string[]): number => [...other, null].findIndex((step, index) => step !== path[index]);
    const targets = parts.filter(([other]) => other["$id"] === ref).map(([, steps]) => steps);
    const [nearest] = targets.sort((one, other) => sharedSteps(other) - sharedSteps(one));
    if (nearest) node["$ref"] = ["#", ...nearest.map((step) => encodeURIComponent(step.replaceAll("~", "~0").replaceAll("/", "~1")))].join("/");
  }
}

function prepare(node: Schema, dialect: Dialect): void {
  for (const keyword of ["$id", "$schema", "$async"]) delete node[keyword];
  if (node["nullable"] !== true || !("type" in node)) delete node["nullable"];
  const also = (schema: Schema): unknown => (node["allOf"] = [...((node["allOf"] as unknown[] | undefined) ?? []), schema]);
  // Ajv skips these after a tuple that is longer than the array, and may find an item in an empty array.
  if (Array.isArray(node["items"]) || "prefixItems" in node) {
    const { contains, minContains, maxContains, uniqueItems } = node;
    also({ contains, minContains, maxContains, uniqueItems });
  }
  if ("contains" in node && node["minContains"] !== 0) also({ minItems: 1 });
  // Ajv does not miss a property whose name is empty.
  const hasEmptyName = (names: unknown): boolean => Array.isArray(names) && names.includes("");
  const withEmptyName = { not: { type: "object", properties: { "": false } } };
  if (hasEmptyName(node["required"])) also(withEmptyName);
  const dependencies = isObject(node["dependencies"]) ? node["dependencies"] : {};
  for (const [name, required] of Object.entries(dependencies)) if (hasEmptyName(required)) dependencies[name] = { required, ...withEmptyName };
  // Ajv skips this name in `properties` and `dependencies`.
  const property = takeProto(node["properties"]);
  const dependency = takeProto(dependencies);
  if (dialect === "doubles") return;
  if (property !== undefined) node["patternProperties"] = { ...(node["patternProperties"] as Schema), [`^(?:${PROTO})$`]: property };
  if (dependency !== undefined) also({ if: { type: "object", required: [PROTO] }, then: Array.isArray(dependency) ? { required: dependency } : dependency });
}

function takeProto(members: unknown): unknown {
  if (!isObject(members) || !Object.hasOwn(members, PROTO)) return undefined;
  const member = members[PROTO];
  delete members[PROTO];
  return member;
}

/** Says in draft-07 what a schema of draft-04 says. */
function upgrade(node: Schema): void {
  for (const keyword of AFTER_DRAFT_4) delete node[keyword];
  for (const [limit, exclusive] of [["minimum", "exclusiveMinimum"], ["maximum", "exclusiveMaximum"]] as const) {
    if (typeof node[exclusive] === "boolean") node[exclusive] = node[exclusive] ? node[limit] : undefined;
  }
}
