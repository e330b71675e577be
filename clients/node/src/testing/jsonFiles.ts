/** Turns the `$ref`s between a catalogue's JSON Schemas into the names that the platform registers (`links.py`). */

import { posix } from "node:path";

import { partsOf } from "../json/validation";

/** A `$ref` or an `$id`, and the position of its member in the text. */
interface Link {
  keyword: string;
  value: string;
  isAtRoot: boolean;
  offset: number;
}

export interface SharedFile {
  text: string;
  subject?: string | undefined;
  version?: unknown;
}

const STRING = String.raw`"[^"\\]*(?:\\.[^"\\]*)*"`;
const MEMBER = new RegExp(String.raw`(${STRING})(?:(\s*:\s*)(${STRING}))?`, "g");
const KEYWORDS = ["$ref", "$id"];
const ADDRESS = /^(\/|[A-Za-z][A-Za-z0-9+.-]*:)/;
/** Makes relative `$id`s absolute. Nothing is fetched from there. */
const BASE = "messaging://schemas/";

/** The texts of a file and of the shared files, by their paths, become its text and theirs by name. */
export function linked(file: string, text: string, shared: Map<string, SharedFile>): { schema: string; types: Map<string, string> } {
  JSON.parse(text);
  const names = new Map([...shared].map(([path, entry]) => [path, nameOf(path, entry)]));
  const addresses = new Map([...shared].map(([path, entry]) => [absolute(ownAddress(linksOf(entry.text)), ""), path]));

  function withNames(path: string, source: string): string {
    const links = linksOf(source);
    const own = ownAddress(links);
    const ids = new Set(links.filter(({ keyword, value }) => keyword === "$id" && !value.endsWith(".json")).map(({ value }) => value));
    const refs = new Set(links.filter(({ keyword, value }) => keyword === "$ref" && !ids.has(value)).map(({ offset }) => offset));

    function target(written: string): string {
      const ref = written.replace(/^file:(?!\/)/, "");
      const paths = [ref, decoded(ref)].map((spelled) => posix.join(posix.dirname(path), spelled));
      if (!ADDRESS.test(ref) && ref.endsWith(".json")) {
        return paths.find((other) => names.has(other)) ?? addresses.get(absolute(ref, own)) ?? paths[1] ?? ref;
      }
      const address = absolute(ref, own);
      return address === absolute(own, "") ? path : (addresses.get(address) ?? ref);
    }

    // The text is edited, because parsing it would round large numbers.
    return source.replace(MEMBER, (member: string, key: string, colon: string, value: string, offset: number) => {
      if (!refs.has(offset)) return member;
      const [ref = "", ...fragment] = (JSON.parse(value) as string).split("#");
      if (!ref) return member;
      const other = target(ref);
      return key + colon + JSON.stringify([other === path ? "" : (names.get(other) ?? other), ...fragment].join("#") || "#");
    });
  }

  const types = new Map([...shared].map(([path, entry]) => [nameOf(path, entry), withNames(path, entry.text)]));
  return { schema: withNames(file, text), types };
}

function nameOf(path: string, { subject, version }: SharedFile): string {
  const isInFolder = path.includes("/");
  if (subject && /^[\w.-]+\.json$/.test(subject) && (isInFolder || !version)) return subject;
  return isInFolder ? path.replaceAll("/", ".").replace(/[^\w.-]/gu, "_") : path;
}

function ownAddress(links: Link[]): string {
  return links.find(({ keyword, isAtRoot }) => keyword === "$id" && isAtRoot)?.value.split("#")[0] ?? "";
}

function absolute(ref: string, own: string): string {
  try {
    return new URL(ref, new URL(own, BASE)).href;
  } catch {
    return ref;
  }
}

function decoded(ref: string): string {
  try {
    return decodeURIComponent(ref);
  } catch {
    return ref;
  }
}

/** The `$ref`s and `$id`s of a file's schemas, without those in data such as `examples`. Empty if it is no JSON. */
function linksOf(text: string): Link[] {
  try {
    JSON.parse(text);
  } catch {
    return []; // compiling it reports that
  }
  const values = new Map<number, string>();
  const numbered = text.replace(MEMBER, (member: string, key: string, _colon: string, value: string | undefined, offset: number) => {
    if (value === undefined || !KEYWORDS.includes(JSON.parse(key) as string)) return member;
    values.set(offset, JSON.parse(value) as string);
    return `${key}:"${String(offset)}"`;
  });
  return partsOf(JSON.parse(numbered)).flatMap(([node, steps]) =>
    KEYWORDS.filter((keyword) => typeof node[keyword] === "string").map((keyword) => {
      const offset = Number(node[keyword]);
      return { keyword, value: values.get(offset) ?? "", isAtRoot: !steps.length, offset };
    }),
  );
}
