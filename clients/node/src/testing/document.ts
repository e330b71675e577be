/** Joins the files of a catalogue, and gives its entries their defaults, by the rules of `messaging/streams/`. */

import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";

import { parse as parseYaml } from "yaml";

import { SettingsError } from "../errors";
import { textOf } from "../text";

export const FILE = "streams.yaml";
const SECTIONS = ["types", "streams", "topics"] as const;
const ONLY_IN_ROOT = ["include", "stacks", "defaults"];
const PATTERN = /^(\.\/)*(?!(.*\/)?\.)[^/\\:[\]{}!]+(\/[^/\\:[\]{}]+)*$/;
const WILDCARDS = new Map([
  ["**/", "(?:[^/]+/)*"],
  ["**", ".*"],
  ["*", "[^/]*"],
  ["?", "[^/]"],
]);

export interface Entry {
  key?: string;
  value?: string;
  message?: string;
  subject?: string;
  version?: unknown;
  cleanup?: string;
  inherit?: string[];
  /** Those of `prod`, or else of the first stack that has the entry. */
  settings?: Record<string, unknown>;
  deadLetters?: { queues?: string; partitions?: unknown };
  /** One size for each stack that has the entry. */
  environments?: Record<string, Size>;
}

export interface Size {
  partitions?: unknown;
  retention?: unknown;
  /** All settings of the topic in that stack. */
  settings: Record<string, unknown>;
}

export type Document = Record<(typeof SECTIONS)[number], Map<string, Entry>>;
type Mapping = Record<string, unknown>;

/** Returns the entries of all stacks, from all files. */
export function readDocument(folder: string): Document {
  const root = parsed(folder, FILE);
  const document: Document = { types: new Map(), streams: new Map(), topics: new Map() };
  const homes = new Map<string, string>();
  for (const file of [FILE, ...using(folder, FILE, () => included(folder, items(root.include)))]) {
    const content = file === FILE ? root : parsed(folder, file);
    using(folder, file, () => {
      const misplaced = ONLY_IN_ROOT.find((key) => file !== FILE && key in content);
      if (misplaced) throw new Error(`${misplaced} can only be in ${FILE}`);
      for (const section of SECTIONS) {
        for (const [written, entry] of Object.entries(mapping(content[section]))) {
          const name = plain(written);
          const id = `${section === "types" ? "type" : "topic"} ${name}`;
          if (homes.has(id)) throw new Error(`${section}.${name} is also in ${homes.get(id)}. Remove or rename one of them`);
          homes.set(id, file);
          document[section].set(name, section === "types" ? mapping(entry) : completed(mapping(entry), root, section));
        }
      }
    });
  }
  return document;
}

export function readText(folder: string, file: string): string {
  return textOf(readFileSync(join(folder, file)));
}

/** Calls `use`, and names the file in its error. */
export function using<Result>(folder: string, file: string, use: () => Result): Result {
  try {
    return use();
  } catch (cause) {
    throw new SettingsError(`FakeProducer cannot use ${join(folder, file)}: ${(cause as Error).message}`);
  }
}

/** The path without `./` or `/` before it. YAML may have given a number. */
export function plain(file: unknown): string {
  return String(file).replace(/^(\/|(\.\/)+)/, "");
}

function parsed(folder: string, file: string): Mapping {
  return mapping(using(folder, file, () => parseYaml(readText(folder, file), { merge: true, maxAliasCount: 10_000 }) as unknown));
}

function included(folder: string, patterns: unknown[]): Set<string> {
  if (!patterns.every((pattern): pattern is string => typeof pattern === "string" && PATTERN.test(pattern))) {
    throw new Error("include must be a list of paths below the catalogue's folder, with / and without .., such as [teams/*.yaml]");
  }
  const files = patterns.length ? yamlFiles(folder, "").sort() : [];
  return new Set(patterns.flatMap((pattern) => matching(plain(pattern), files)));
}

function matching(pattern: string, files: string[]): string[] {
  const parts = pattern.split(/(\*\*\/|\*\*|\*|\?)/).map((part) => WILDCARDS.get(part) ?? part.replace(/[.+^$()|]/g, "\\$&"));
  const expression = new RegExp(`^${parts.join("")}$`, "u");
  const matches = files.filter((file) => expression.test(file));
  if (!matches.length && !/[*?]/.test(pattern)) throw new Error(`include has ${pattern}, but there is no such .yaml or .yml file. Case matters`);
  return matches;
}

/** Leaves out hidden files, linked folders and the recorded versions. */
function yamlFiles(folder: string, below: string): string[] {
  return readdirSync(join(folder, below), { withFileTypes: true }).flatMap((item) => {
    const path = below + item.name;
    if (item.name.startsWith(".") || path === FILE || path.toLowerCase() === "history") return [];
    if (item.isDirectory()) return yamlFiles(folder, `${path}/`);
    return /\.ya?ml$/i.test(path) && !statSync(join(folder, path), { throwIfNoEntry: false })?.isDirectory() ? [path] : [];
  });
}

/** An entry's own values win over the defaults. Within each of the two, a stack's win over its environment's. */
function completed(own: Mapping, root: Mapping, section: string): Entry {
  const all = /^(false|no|off)$/i.test(String(own.defaults)) ? {} : mapping(root.defaults);
  const defaults = section === "streams" ? all : {};
  const inherit = items(own.inherit).map(String);
  const stacks = Object.entries({ dev: "dev", prod: "prod", ...mapping(root.stacks) });
  const sizes = new Map(
    stacks
      .filter(([stack]) => own.stacks === undefined || items(own.stacks).includes(stack))
      .map(([stack, environment]): [string, Size] => {
        const layersOf = (entry: Mapping) => [
          { settings: entry.settings },
          ...[String(environment).toLowerCase(), stack].map((name) => mapping(mapping(entry.environments)[name])),
        ];
        const shared = merged(layersOf(all));
        const settings = Object.entries(shared.settings).filter(([name]) => !inherit.includes(name));
        return [stack, merged([{ ...shared, settings: Object.fromEntries(settings) }, ...layersOf(own)])];
      }),
  );
  return {
    ...defaults,
    ...own,
    inherit,
    settings: (sizes.get("prod") ?? [...sizes.values()][0])?.settings ?? {},
    deadLetters: { ...mapping(defaults.deadLetters), ...mapping(own.deadLetters) },
    environments: Object.fromEntries(sizes),
  };
}

/** Later layers win, key by key. A `retention` also replaces an earlier `retention.ms`. */
function merged(layers: Mapping[]): Size {
  return layers.reduce<Size>(
    (size, layer) => {
      const earlier = Object.entries(size.settings).filter(([name]) => !(name === "retention.ms" && "retention" in layer));
      const settings = Object.entries({ ...Object.fromEntries(earlier), ...mapping(layer.settings) });
      return { ...size, ...layer, settings: Object.fromEntries(settings.filter(([, value]) => !/^unset$/i.test(String(value)))) };
    },
    { settings: {} },
  );
}

/** One item counts as a list of one. */
function items(value: unknown): unknown[] {
  return [value ?? []].flat();
}

function mapping(value: unknown): Mapping {
  return typeof value === "object" && value !== null && !Array.isArray(value) ? (value as Mapping) : {};
}
