/** Asks a Schema Registry, and tells what is not there from a registry that is out of order. */

import { setMaxListeners } from "node:events";
import http from "node:http";
import https from "node:https";
import { text as read } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";

import { authorities } from "./login/authorities";
import { RegistryError, SettingsError } from "./errors";
import type { Bearer, BearerSettings } from "./login/oauthSettings";
import { parsed, refusalAdvice } from "./login/tokens";
import type { SchemaDefinition } from "./streamHandle";

const ANSWER_MS = 5_000;
const INVALID_SCHEMA = 42201;
const UNAUTHORIZED = 401;
const FORBIDDEN = 403;
const TOO_MANY_REQUESTS = 429;
/** How long a request waits in all while the registry limits its clients. */
const LONGEST_WAIT_MS = 60_000;
/** The first wait where the registry names none; it doubles each time. */
const FIRST_WAIT_MS = 250;
const OUT_OF_ORDER = new Set([502, 503, 504]);
/** Whether the login is valid, but its rights do not cover a request. */
export function isForbidden(error: unknown): boolean {
  return error instanceof RegistryError && error.status === FORBIDDEN;
}

/** As `messaging client-config --for nodejs` prints it. */
export interface RegistrySettings extends BearerSettings {
  /** Of several, separated by commas, the next one is asked where one does not answer. */
  host: string;
  auth?: { username: string; password: string };
  /** Whom to trust besides those that Node.js does, and what to show, as for kafkajs. */
  ssl?: { ca?: string; cert?: string; key?: string };
}

/** With the token that the settings ask for. */
export type RegistryAccess = RegistrySettings & { bearer?: Bearer };

export interface Registered {
  id: number;
  version?: number;
  schema: string;
  schemaType?: string;
  references?: { name: string; subject: string; version: number }[];
}

/** What a codec asks of a registry. */
export interface Schemas extends Pick<Registry, "byId" | "version" | "versions" | "referenced"> {
  /** Only the test kit's has this: it gives an id to the schema of any handle. */
  idOf?(schema: SchemaDefinition): number;
}

interface Answer {
  url: string;
  status: number;
  text: string;
  retryAfter: string | undefined;
}

export class Registry {
  /** When the registry takes requests again, after it has answered with 429. */
  #limitedUntil = 0;
  /** The one that answered last comes first. */
  #urls: string[];
  readonly #headers: Record<string, string> = { accept: "application/vnd.schemaregistry.v1+json" };

  readonly #ssl: https.RequestOptions;
  readonly #bearer: Bearer | undefined;

  /** `stopped` ends all waiting. */
  constructor(
    settings: RegistryAccess,
    private readonly stopped = new AbortController().signal,
  ) {
    setMaxListeners(0, stopped); // each partition may wait
    const { ca, ...shown } = settings.ssl ?? {};
    this.#ssl = ca ? { ...shown, ca: [...authorities(), ca] } : shown;
    this.#urls = settings.host.split(",").map((url) => url.trim().replace(/\/+$/, ""));
    this.#bearer = settings.bearer;
    if (settings.auth) {
      const { username, password } = settings.auth;
      this.#headers["authorization"] = `Basic ${Buffer.from(`${username}:${password}`).toString("base64")}`;
    }
  }

  byId(id: number): Promise<Registered | undefined> {
    return this.#ask(`/schemas/ids/${id}`, { id });
  }

  version(subject: string, version: number | "latest"): Promise<Registered | undefined> {
    return this.#ask(`/subjects/${encodeURIComponent(subject)}/versions/${version}`);
  }

  /** The numbers of a subject's versions that are not deleted. */
  async versions(subject: string): Promise<number[]> {
    const path = `/subjects/${encodeURIComponent(subject)}/versions`;
    const answer = await this.#getAuthorized(path);
    if (isAbsent(answer)) return [];
    if (answer.status !== 200 || !/^\s*\[[\d\s,]*\]\s*$/.test(answer.text)) throw unexpected(answer, path);
    return (answer.text.match(/\d+/g) ?? []).map(Number);
  }

  /** A version that a schema refers to. It may be marked as deleted, and messages still need it. */
  referenced(subject: string, version: number): Promise<Registered | undefined> {
    return this.#ask(`/subjects/${encodeURIComponent(subject)}/versions/${version}?deleted=true`);
  }

  async #ask(path: string, known: { id?: number } = {}, query = ""): Promise<Registered | undefined> {
    const answer = await this.#getAuthorized(path + query);
    if (isAbsent(answer)) return undefined;
    // The registry cannot compile a schema whose reference is gone, and waiting would not change that.
    if (query && codeOf(answer) === INVALID_SCHEMA) return undefined;
    const found: Record<string, unknown> = { ...known, ...parsed(answer.text) };
    if (answer.status !== 200 || typeof found["schema"] !== "string" || typeof found["id"] !== "number") throw unexpected(answer, path);
    // Confluent's registry returns the source of Protobuf, unless it is asked for the descriptor.
    const isSource = found["schemaType"] === "PROTOBUF" && found["schema"].includes(" ");
    if (isSource && !query) return (await this.#ask(path, known, `${path.includes("?") ? "&" : "?"}format=serialized`)) ?? (found as unknown as Registered);
    return found as unknown as Registered;
  }

  async #getAuthorized(path: string): Promise<Answer> {
    let answer = await this.#getInTurn(path);
    const source = this.#bearer?.source;
    if (answer.status === UNAUTHORIZED && typeof source === "object") {
      source.renewEarly();
      answer = await this.#getInTurn(path);
    }
    if (answer.status !== UNAUTHORIZED || !source) return answer;
    const refusal = typeof source === "string" ? `refuses bearer.auth.token, which may have expired: ${refusalAdvice(source)}` : source.refusal();
    throw new RegistryError(`${answer.url} ${refusal} (status 401)`, undefined, UNAUTHORIZED);
  }

  async #setToken({ source, headers }: Bearer): Promise<void> {
    try {
      const token = typeof source === "string" ? source : (await source.get()).text;
      Object.assign(this.#headers, headers, { authorization: `Bearer ${token}` });
    } catch (error) {
      const status = error instanceof SettingsError ? UNAUTHORIZED : undefined;
      throw new RegistryError(`there is no token for ${this.#urls[0]}: ${(error as Error).message}`, undefined, status);
    }
  }

  /** Waits for as long as a registry that limits its clients says, and asks again. */
  async #getInTurn(path: string): Promise<Answer> {
    const end = Date.now() + LONGEST_WAIT_MS;
    for (let wait = FIRST_WAIT_MS; ; wait *= 2) {
      while (Date.now() < this.#limitedUntil) {
        if (this.#limitedUntil > end) {
          const seconds = Math.ceil((this.#limitedUntil - Date.now()) / 1000);
          const reason = `${this.#urls[0]} limits its clients (429), and takes the next request in ${seconds} s`;
          throw new RegistryError(reason, undefined, TOO_MANY_REQUESTS);
        }
        await sleep(this.#limitedUntil - Date.now(), undefined, { signal: this.stopped }).catch(() => {
          throw new RegistryError("the consumer was stopped while it waited for the registry");
        });
      }
      const answer = await this.#get(path);
      if (answer.status !== TOO_MANY_REQUESTS) return answer;
      this.#limitedUntil = Math.max(this.#limitedUntil, Date.now() + (milliseconds(answer.retryAfter) || wait));
    }
  }

  async #get(path: string): Promise<Answer> {
    if (this.#bearer) await this.#setToken(this.#bearer);
    const refusals: string[] = [];
    for (const url of this.#urls) {
      try {
        const answer = await this.#getFrom(url, path);
        // What stands before a registry that is gone says so.
        if (OUT_OF_ORDER.has(answer.status) && refusals.length < this.#urls.length - 1) {
          refusals.push(`${url} answers with ${answer.status}`);
          continue;
        }
        this.#urls = [url, ...this.#urls.filter((other) => other !== url)];
        return answer;
      } catch (error) {
        refusals.push(`${url} does not answer: ${String(error)}`);
      }
    }
    throw new RegistryError(refusals.join("; "));
  }

  #getFrom(url: string, path: string): Promise<Answer> {
    const { get } = url.startsWith("https:") ? https : http;
    const options = { ...this.#ssl, headers: this.#headers, signal: AbortSignal.timeout(ANSWER_MS) };
    return new Promise((resolve, reject) => {
      get(url + path, options, (answer) => {
        const { statusCode: status = 0, headers } = answer;
        read(answer).then((text) => resolve({ url, status, text, retryAfter: headers["retry-after"] }), reject);
      }).on("error", reject);
    });
  }
}

/** The registry's own code of an error. */
function codeOf({ status, text }: Answer): number | undefined {
  const code = status === 200 ? undefined : parsed(text)["error_code"];
  return typeof code === "number" ? code : undefined;
}

/** A 404 without such a code comes from something else, a proxy say. */
function isAbsent(answer: Answer): boolean {
  const code = codeOf(answer) ?? 0;
  return answer.status === 404 && code >= 40400 && code < 40500;
}

function unexpected(answer: Answer, path: string): RegistryError {
  return new RegistryError(`${answer.url} answers ${path} with ${answer.status}: ${answer.text.slice(0, 300)}`, codeOf(answer), answer.status);
}

/** How long a Retry-After header says to wait, as seconds or as a date; 0 if it says nothing. */
function milliseconds(retryAfter = ""): number {
  const wait = Number.isNaN(Number(retryAfter)) ? Date.parse(retryAfter) - Date.now() : Number(retryAfter) * 1000;
  return wait > 0 && Number.isFinite(wait) ? wait : 0;
}
