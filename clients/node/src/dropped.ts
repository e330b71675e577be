/** Decides whether members may be left out of a message, because a reader restores them. Pure. */

import { isDeepStrictEqual, types } from "node:util";

import type { Dropped } from "./language";
import { Branch, fieldOf, isObject } from "./values";

export function noteDropped(dropped: Dropped, owner: object, name: string): void {
  dropped.set(owner, (dropped.get(owner) ?? new Set<string>()).add(name));
}

/** The paths of the dropped members for which none of the `readings` has what was given. */
export function lostMembers(given: unknown, dropped: Dropped, readings: unknown[], path = ""): string[] {
  if (typeof given !== "object" || given === null || types.isUint8Array(given)) return [];
  const members: [unknown, unknown][] = types.isMap(given) ? [...given] : Object.entries(given);
  return members.flatMap(([key, member]) => {
    const name = String(key);
    const restored = readings.map((read) => memberOf(read, name));
    if (dropped.get(given)?.has(name)) return restored.some((other) => isDeepStrictEqual(member, other, { skipPrototype: true })) ? [] : [path + name];
    // A value may name its branch in a union that is read without names.
    const inner = restored.map((other, place) => (other === undefined && members.length === 1 ? readings[place] : other));
    return lostMembers(member, dropped, inner, `${path}${name}.`);
  });
}

/** Protobuf's fields may be given in camel case. */
function memberOf(read: unknown, name: string): unknown {
  if (read instanceof Branch && !Object.hasOwn(read, name)) return memberOf(read.unwrap(), name);
  if (Array.isArray(read)) return read[Number(name)];
  if (!isObject(read)) return undefined;
  return fieldOf(read, Object.hasOwn(read, name) ? name : name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`));
}
