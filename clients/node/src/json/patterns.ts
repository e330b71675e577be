/** Compiles the patterns of JSON Schema with the flag for Unicode, also those that JavaScript takes only without it. */

import type { Dialect } from "./values";

const CHARACTER = /\\u[dD][89abAB]\w\w\\u[dD][c-fC-F]\w\w|\\[pPu]\{[\w= -]*\}|\\u\w{4}|\\x\w\w|\\c\w|\\.|./gsu;
const PIECE = new RegExp(String.raw`\[(?:\\.|[^\]\\])*\]|\{\d+(?:,\d*)?\}|${CHARACTER.source}`, "gsu");
const SET = /^\\[dDsSwWpP]/;
const NEEDLESS_ESCAPE = /^\\[^A-Za-z0-9^$\\.*+?()[\]{}|/]$/u;
const WORD = String.raw`[\p{Alphabetic}\p{M}\p{Nd}\p{Pc}\p{Join_Control}]`;
const WORD_START = `(?<!${WORD})(?=${WORD})`;
const WORD_END = `(?<=${WORD})(?!${WORD})`;
const UNICODE_BOUNDARIES = new Map([
  ["\\b", `(?:${WORD_START}|${WORD_END})`],
  ["\\B", `(?!${WORD_START}|${WORD_END})`],
  ["\\<", `(?:${WORD_START})`],
  ["\\>", `(?:${WORD_END})`],
]);

export function regExp(pattern: string, dialect: Dialect): RegExp {
  const meant = dialect === "doubles" ? withoutProperties(pattern) : pattern;
  const strict = meant.replace(PIECE, (piece) => (dialect === "exact" && UNICODE_BOUNDARIES.get(piece)) || strictPiece(piece));
  // V8 also tries an empty match between the halves of a character.
  const start = /\\B|\(\?<?!/.test(strict) ? "(?:^|(?<=[^]))" : "";
  return compiles(strict) ? new RegExp(start ? `${start}(?:${strict})` : strict, "u") : new RegExp(pattern);
}

/** Reads `\p{L}` as plain text if the pattern has a needless escape, as JavaScript without the flag does. */
function withoutProperties(pattern: string): string {
  const escapes = [...(pattern.match(CHARACTER) ?? []).filter((character) => character !== "\\-"), ...(pattern.match(PIECE) ?? [])];
  if (!escapes.some((escape) => NEEDLESS_ESCAPE.test(escape))) return pattern;
  return pattern.replace(CHARACTER, (character) => (/^\\[pPu]\{/.test(character) ? character.slice(1) : character));
}

function strictPiece(piece: string): string {
  // Before a plain `$`, V8 searches only the end of the text, and takes a class such as `[^a]` for half an emoji.
  if (piece === "$") return "(?=$)";
  if (["{", "}", "]"].includes(piece)) return `\\${piece}`;
  return piece.startsWith("[") && piece.endsWith("]") ? strictClass(piece) : strictCharacter(piece);
}

function strictClass(piece: string): string {
  let strict = piece.startsWith("[^") ? "[^" : "[";
  const characters = piece.slice(strict.length, -1).match(CHARACTER) ?? [];
  const members = characters.map((character) => (character === "-" ? "\\-" : strictCharacter(character)));
  for (let index = 0; index < members.length; index++) {
    const first = members[index]!;
    const last = members[index + 2];
    strict += first;
    if (characters[index + 1] === "-" && last !== undefined) {
      strict += (SET.test(first) || SET.test(last) ? "\\-" : "-") + last;
      index += 2;
    }
  }
  return `${strict}]`;
}

function strictCharacter(character: string): string {
  if (NEEDLESS_ESCAPE.test(character)) return `\\u{${character.codePointAt(1)!.toString(16)}}`;
  if (!/^\\[pP]\{/.test(character)) return character;
  // Python's validator also takes `\p{Greek}`, `\p{IsGreek}` and `\p{letter}`.
  const given = character.slice(3, -1);
  const bare = given.replace(/^.*=|^is/i, "").replace(/[ -]|(?<=[a-z])(?=[A-Z])/g, "_");
  const titled = bare.toLowerCase().replace(/(?<=^|_)[a-z]/g, (letter) => letter.toUpperCase());
  const names = [given, titled, `Script=${titled}`, bare.toUpperCase()];
  return names.map((name) => `${character.slice(0, 2)}{${name}}`).find(compiles) ?? character;
}

function compiles(pattern: string): boolean {
  try {
    return new RegExp(pattern, "u").unicode;
  } catch {
    return false;
  }
}
