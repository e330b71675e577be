/** Fetches, keeps and renews the tokens of OAuth's client credentials grant. */

import http from "node:http";
import https from "node:https";

import { authorities } from "./authorities";
import { SettingsError, Unavailable } from "../errors";

/** The pause after a request that got no answer. */
export const RETRY_MS = 2_000;
/** A token must still be valid on arrival, and providers round its times down to seconds. */
export const MARGIN_MS = 1_000;
export const TOKEN_RULE = /^[!-~]+$/;
/** The pause after a refusal: identity providers lock out clients that keep failing. */
const REFUSED_MS = 10_000;
const ANSWER_MS = 15_000;
const DEFAULT_LIFETIME_MS = 60_000;
const LARGEST_ANSWER = 2 ** 20;
const UNTRUSTED = /CERT|UNABLE_TO_VERIFY/;

/** A client of an identity provider, and what it asks for. Empty texts are not sent. */
export interface Grant {
  url: string;
  clientId: string;
  secret: string;
  scope: string;
  audience: string;
  /** Authorities of the provider's certificate, beside those of Node.js. PEM. */
  trust: string;
}
/** Its times are by this machine's clock. */
interface Token {
  text: string;
  issued: number;
  expires: number;
}
interface Answer {
  status: number;
  body: Record<string, unknown>;
}

/** The current token of a grant, renewed after half of its lifetime. */
export class Tokens {
  /** Why the last request failed: a SettingsError, or Unavailable for an outage. */
  failure: Error | undefined;
  readonly #grant: Grant;
  #last: Token | undefined;
  #request: Promise<void> | undefined;
  #due = 0;

  constructor(grant: Grant) {
    this.#grant = grant;
  }

  /** Resolves to a valid token, or rejects with `failure`. */
  async get(): Promise<Token> {
    if (Date.now() >= this.#due) this.#request ??= this.#renew();
    if (!this.#valid()) await this.#request;
    else if (this.#request && !this.failure) await Promise.race([this.#request, pause(RETRY_MS)]);
    const token = this.#valid();
    if (token) return token;
    throw this.failure ?? new Unavailable(`the identity provider at ${this.#grant.url} does not answer in time`);
  }

  /** Replaces a token that a server has refused, unless it is new: its key may have been withdrawn. */
  renewEarly(): void {
    if (this.#last && !this.failure) this.#due = Math.min(this.#due, this.#last.issued + REFUSED_MS);
  }

  /** What to say after the address of a server that refuses the token. */
  refusal(): string {
    return `refuses the token of ${this.#grant.clientId}: ${refusalAdvice(this.#last?.text ?? "")}`;
  }

  #valid(): Token | undefined {
    return this.#last && Date.now() < this.#last.expires - MARGIN_MS ? this.#last : undefined;
  }

  async #renew(): Promise<void> {
    try {
      this.#last = await fetchToken(this.#grant, this.#last !== undefined);
      this.failure = undefined;
      this.#due = (this.#last.issued + this.#last.expires) / 2;
    } catch (error) {
      this.failure = error as Error;
      this.#due = Date.now() + (error instanceof SettingsError ? REFUSED_MS : RETRY_MS);
    }
    this.#request = undefined;
  }
}

const shared = new Map<string, Tokens>();

/** The tokens that all connections of this process share: providers limit or bill them. */
export function tokensOf(grant: Grant): Tokens {
  const key = JSON.stringify(grant);
  const tokens = shared.get(key) ?? new Tokens(grant);
  shared.set(key, tokens);
  return tokens;
}

/** Says what a refused token was issued for, without showing it: servers do not tell their reason. */
export function refusalAdvice(token: string): string {
  const claims = claimsOf(token);
  const advice = "Correct the audience or the scope, or have the server accept this issuer";
  if (!Object.keys(claims).length) return `the token is not a JWT, so its audience is unknown. ${advice}`;
  const claim = (name: string): string => [claims[name]].flat().join(", ") || "none";
  return `its audience is ${claim("aud")}, its scope ${claim("scope")}, and its issuer ${claim("iss")}. ${advice}`;
}

/** The members of a JSON object; none for any other text. */
export function parsed(text: string): Record<string, unknown> {
  try {
    const document: unknown = JSON.parse(text);
    return typeof document === "object" && document !== null ? (document as Record<string, unknown>) : {};
  } catch {
    return {};
  }
}

function claimsOf(token: string): Record<string, unknown> {
  return parsed(Buffer.from(token.split(".")[1] ?? "", "base64url").toString());
}

function pause(milliseconds: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, milliseconds).unref());
}

async function fetchToken(grant: Grant, hasWorked: boolean): Promise<Token> {
  const issued = Date.now();
  const login = Buffer.from([grant.clientId, grant.secret].map(encodeURIComponent).join(":"));
  let answer = await post(grant, {}, { authorization: `Basic ${login.toString("base64")}` });
  // A provider may take a client's secret only in the form.
  if (refusesClient(answer)) answer = await post(grant, { client_id: grant.clientId, client_secret: grant.secret }, {});
  const text = answer.body["access_token"];
  if (answer.status !== 200 || typeof text !== "string" || !TOKEN_RULE.test(text)) throw failureOf(grant, answer, hasWorked);
  const lifetime = Number(answer.body["expires_in"]) * 1000 || Number(claimsOf(text)["exp"]) * 1000 - Date.now();
  return { text, issued, expires: issued + (lifetime > 0 && Number.isFinite(lifetime) ? lifetime : DEFAULT_LIFETIME_MS) };
}

function refusesClient({ status, body }: Answer): boolean {
  return status === 401 || body["error"] === "invalid_client" || body["error"] === "unauthorized_client";
}

function failureOf(grant: Grant, answer: Answer, hasWorked: boolean): Error {
  const { status, body } = answer;
  const provider = `the identity provider at ${grant.url}`;
  const details = [body["error"], body["error_description"]].filter(Boolean);
  const reason = [`status ${status}`, ...details].join(", ").replaceAll(grant.secret, "[secret]").slice(0, 300);
  const outage = new Unavailable(`${provider} is not ready (${reason})`);
  if (status >= 500 || status === 408 || status === 429 || body["error"] === "temporarily_unavailable") return outage;
  if (refusesClient(answer)) {
    return new SettingsError(`${provider} refuses the client ${grant.clientId}: correct the client id or the client secret (${reason})`);
  }
  if (details.length && (status === 400 || status === 403)) {
    const wanted = `the scope ${grant.scope || "none"} and the audience ${grant.audience || "none"}`;
    return new SettingsError(`${provider} gives ${grant.clientId} no token for ${wanted}: correct them (${reason})`);
  }
  // If the address has worked, a proxy now answers in the provider's place.
  return hasWorked ? outage : new SettingsError(`${grant.url} answers without a token: correct the token URL (${reason})`);
}

async function post(grant: Grant, login: Record<string, string>, headers: Record<string, string>): Promise<Answer> {
  const fields = { grant_type: "client_credentials", scope: grant.scope, audience: grant.audience, ...login };
  const form = new URLSearchParams(Object.entries(fields).filter(([, value]) => value));
  const { request } = grant.url.startsWith("https:") ? https : http;
  const options = {
    method: "POST",
    headers: { ...headers, accept: "application/json", "content-type": "application/x-www-form-urlencoded", "user-agent": "messaging" },
    agent: false,
    signal: AbortSignal.timeout(ANSWER_MS),
    ...(grant.trust && { ca: [...authorities(), grant.trust] }),
  };
  try {
    const answer = await new Promise<http.IncomingMessage>((resolve, reject) => {
      request(grant.url, options, resolve).on("error", reject).end(form.toString());
    });
    let text = "";
    for await (const part of answer.setEncoding("utf8")) {
      text += part as string;
      if (text.length > LARGEST_ANSWER) break;
    }
    return { status: answer.statusCode ?? 0, body: parsed(text) };
  } catch (cause) {
    const { code = "", message } = cause as NodeJS.ErrnoException;
    const provider = `the identity provider at ${grant.url}`;
    if (!UNTRUSTED.test(code)) throw new Unavailable(`${provider} does not answer: ${message || code}`, { cause });
    const advice = "name the authority that signed it, in https.ca.location";
    throw new SettingsError(`${provider} shows a certificate that is not trusted: ${advice} (${message})`, { cause });
  }
}
