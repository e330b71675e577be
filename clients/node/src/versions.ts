/** The versions of one subject, for a producer whose value does not fit the version that it has started with. */

import { lostMembers } from "./dropped";
import { RegistryError } from "./errors";
import { type Coder, type Dropped, UnknownMember } from "./language";
import { isForbidden, type Registered, type Schemas } from "./registry";

/** Milliseconds after which a value with an unknown member makes the producer look for a new version. */
export const FRESH_MS = 1_000;
/** The same after such a request has failed. */
export const RETRY_MS = 10_000;

/** Compiles a version; undefined if this client cannot write by it. */
export type Compile = (registered: Registered, isLogical: boolean) => Promise<Coder | undefined>;

/** A coder for each form in which a handler may have got a value: as stored, and with `logicalTypes`. */
interface Version {
  number: number;
  forms: [stored: Coder, ...logical: Coder[]];
}

export interface Written {
  bytes: Buffer;
  coder: Coder;
}

export class Versions {
  /** The highest first; undefined until they are needed. */
  #visible: Version[] | undefined;
  readonly #compiled = new Map<number, Version | undefined>();
  #staleAt: number;
  #listing: Promise<void> | undefined;

  /** `first` is the version that has refused the values. */
  constructor(
    private readonly registry: Schemas,
    private readonly subject: string,
    readonly first: number,
    private readonly compile: Compile,
    private readonly now: () => number,
  ) {
    if (first === 1) this.#visible = []; // there is none before it
    this.#staleAt = now() + FRESH_MS;
  }

  /** Asks the registry if that may help a value that fits none of the known versions; undefined if it cannot. */
  refresh(refusal: Error): Promise<void> | undefined {
    if (this.#visible && !(refusal instanceof UnknownMember && this.now() >= this.#staleAt)) return undefined;
    return (this.#listing ??= this.#list().finally(() => (this.#listing = undefined)));
  }

  /**
   * Writes by the highest known version that the value fits, if consumers of the highest of all can read that.
   * Otherwise it returns a remark on the nearest version, which may be empty.
   */
  write(value: unknown): Written | string {
    const visible = this.#visible ?? [];
    const [highest] = visible;
    if (!highest || (visible.length === 1 && highest.number === this.first)) return "";
    const own = this.#compiled.get(this.first) ?? highest;
    let remark = "";
    for (const version of visible) {
      const [coder] = version.forms;
      const dropped: Dropped = new Map();
      const bytes = (version.number !== this.first && attempt(() => coder.write(value))) || attempt(() => coder.write(value, dropped));
      if (!bytes) continue;
      const unreadable = coder.unreadableBy(highest.forms[0], bytes);
      const lost = dropped.size ? lostMembers(value, dropped, readings(bytes, version, [highest, own])) : [];
      if (!unreadable && !lost.length) return { bytes, coder };
      if (!dropped.size) remark ||= `It fits version ${version.number}, but version ${highest.number} cannot read that: ${unreadable}`;
      else if (!unreadable && isMix(value, dropped, own)) remark ||= `Version ${version.number} has that, but lacks ${lost[0]}: no message mixes two versions`;
    }
    return remark;
  }

  async #list(): Promise<void> {
    try {
      const numbers = (await this.registry.versions(this.subject)).sort((one, other) => other - one);
      for (const number of numbers) if (!this.#compiled.has(number)) this.#compiled.set(number, await this.#fetch(number));
      this.#visible = numbers.flatMap((number) => this.#compiled.get(number) ?? []);
      this.#staleAt = this.now() + FRESH_MS;
    } catch (error) {
      // In an outage, a value that an earlier version may take must not count as invalid. A login may be limited to the newest.
      if (!(error instanceof RegistryError) || (!this.#visible && !isForbidden(error))) throw error;
      this.#visible ??= [];
      this.#staleAt = this.now() + RETRY_MS;
    }
  }

  async #fetch(number: number): Promise<Version | undefined> {
    const registered = await this.registry.version(this.subject, number);
    const stored = registered && (await this.compile(registered, false));
    if (!stored) return undefined;
    const logical = registered.schemaType === "JSON" ? undefined : await this.compile(registered, true);
    return { number, forms: logical ? [stored, logical] : [stored] };
  }
}

/** What consumers with these versions get, in each form. */
function readings(bytes: Buffer, writer: Version, readers: Version[]): unknown[] {
  return readers.flatMap((reader) => writer.forms.map((coder, form) => attempt(() => coder.read(bytes, reader.forms[form]!))));
}

/** Whether the producer's own version has all members that another one lacks. */
function isMix(value: unknown, dropped: Dropped, own: Version): boolean {
  const unknown: Dropped = new Map();
  attempt(() => own.forms[0].write(value, unknown));
  return [...dropped].every(([owner, names]) => names.isDisjointFrom(unknown.get(owner) ?? new Set()));
}

function attempt<Result>(step: () => Result): Result | undefined {
  try {
    return step();
  } catch {
    return undefined;
  }
}
