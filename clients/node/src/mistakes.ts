/** Arguments that are not understood. Each function says what is wrong, or returns nothing. */

import { type Headers, listed } from "./transport";

export function notText(name: string, given: unknown): string | undefined {
  return typeof given === "string" ? undefined : `the ${name} must be a string, but is ${kindOf(given)}`;
}

export function notOptions(place: string, given: unknown, known: readonly string[]): string | undefined {
  if (kindOf(given) !== "an object") return `${place} must be an object, but is ${kindOf(given)}`;
  const unknown = Object.keys(given as object).filter((name) => !known.includes(name));
  return unknown.length ? `there is no option ${unknown.join(", ")}` : undefined;
}

export function notBytes(part: string, content: unknown): string | undefined {
  return isBytes(content) ? undefined : `the ${part} must be a Buffer, a string or null, but is ${kindOf(content)}`;
}

function isBytes(content: unknown): boolean {
  return content === null || content === undefined || content instanceof Uint8Array || typeof content === "string";
}

export function notHeaders(given: unknown): string | undefined {
  if (given === undefined || given === null) return undefined;
  if (kindOf(given) !== "an object") return `the headers must be an object, but are ${kindOf(given)}`;
  const wrong = listed(given as Headers).find(([, content]) => !isBytes(content));
  return wrong && notBytes(`header ${wrong[0]}`, wrong[1]);
}

export function notLike(given: object, examples: object): string | undefined {
  for (const [name, value] of Object.entries(given)) {
    const example = (examples as Record<string, unknown>)[name];
    if (example === undefined || value === undefined || typeof value === typeof example) continue;
    return `the option ${name} must be ${kindOf(example)}, but is ${kindOf(value)}`;
  }
  return undefined;
}

export function tooMany(rest: unknown[]): string | undefined {
  return rest.some((given) => given !== undefined) ? "there are too many arguments" : undefined;
}

export function notFunction(name: string, given: unknown): string | undefined {
  return typeof given === "function" ? undefined : `the ${name} must be a function, but is ${kindOf(given)}`;
}

function kindOf(given: unknown): string {
  if (given === null || given === undefined) return String(given);
  if (given instanceof Uint8Array) return "a Buffer";
  if (Array.isArray(given)) return "an array";
  if (given instanceof Map) return "a Map";
  return typeof given === "object" ? "an object" : `a ${typeof given}`;
}
