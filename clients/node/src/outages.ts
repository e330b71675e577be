/** Tells an outage from a fault of the message, by a handler's error and the errors inside it. */

import { BrokenTable, InvalidMessage, RegistryError, StaleTable, Unavailable, Unprocessable, Unreadable } from "./errors";

const MOST_ERRORS = 1000;
const TOO_MANY_REQUESTS = 429;
const STATUSES = new Set([408, TOO_MANY_REQUESTS, 502, 503, 504]);
/** An abort is how `fetch` and axios are given a time limit. The last is of ioredis. */
const NAMES = new Set(["TimeoutError", "AbortError", "KnexTimeoutError", "MaxRetriesPerRequestError"]);
const CODES = new Set([
  ...["ECONNREFUSED", "ECONNRESET", "ECONNABORTED", "EPIPE", "ETIMEDOUT", "ENOTFOUND", "EAI_AGAIN"],
  ...["EHOSTUNREACH", "EHOSTDOWN", "ENETUNREACH", "ENETDOWN", "EADDRNOTAVAIL", "EPROTO", "ERR_CANCELED"],
  ...["UND_ERR_SOCKET", "UND_ERR_CONNECT_TIMEOUT", "UND_ERR_HEADERS_TIMEOUT", "UND_ERR_BODY_TIMEOUT", "UND_ERR_RES_CONTENT_LENGTH_MISMATCH"],
]);
const TIMEOUT = /timed?out|^AbortError$|^ERR_CANCELED$/i;
const TLS = /^(ERR_SSL_|ERR_TLS_CERT_|CERT_|UNABLE_TO_(VERIFY_LEAF|GET_ISSUER)_)|SELF_SIGNED_CERT/;
/** No connection; shutdown or start; a full disk or too many connections; read-only after a failover. */
const SQLSTATES = /^(0800.|57P0.|53[13]00|25006)$/;
/** How errors of pg and axios begin that have no code of their own. */
const TEXTS = [
  ...["Connection terminated", "Client has encountered a connection error", "timeout exceeded when trying to connect"],
  ...["timeout expired", "Query read timeout", "stream has been aborted"],
];

/** Whether a service that the handler needs is unavailable. */
export function isOutage(error: unknown): boolean {
  return outageIn(error) !== undefined;
}

/** The outermost of the errors that make this one an outage. A part of the messages' `values` is none, whatever fields it has. */
export function outageIn(error: unknown, values: unknown[] = []): unknown {
  const outages = chain(error).filter(meansOutage);
  const parts = new Set(outages.length ? values : []);
  for (const part of parts) {
    if (typeof part !== "object" || part === null || part instanceof Error || ArrayBuffer.isView(part)) continue;
    for (const inner of Object.values(part)) parts.add(inner);
  }
  return outages.find((outage) => outage instanceof Error || !parts.has(outage));
}

/** Names an outage, which may be an answer of HTTP and no error. */
export function outageText(outage: unknown): string {
  if (text(outage, "message")) return `${text(outage, "name") || "Error"}: ${text(outage, "message")}`;
  return statusOf(outage) ? `HTTP ${statusOf(outage)}` : text(outage, "code") || text(outage, "name");
}

/** Whether a service took too long, which less work at once may end. */
export function isTimeout(error: unknown): boolean {
  const isSlow = (inner: unknown): boolean =>
    [408, 504].includes(statusOf(inner)) || ["name", "code", "message"].some((part) => TIMEOUT.test(text(inner, part)));
  return chain(error).some((inner) => meansOutage(inner) && isSlow(inner));
}

/** Whether a service asks for fewer requests. That it serves others says nothing about this message. */
export function isRateLimit(error: unknown): boolean {
  return chain(error).some((inner) => statusOf(inner) === TOO_MANY_REQUESTS);
}

/** The failure of a table behind this error. The message is then not at fault. */
export function ofTable(error: unknown): StaleTable | BrokenTable | undefined {
  return chain(error).find((inner) => inner instanceof StaleTable || inner instanceof BrokenTable);
}

/** Whether another attempt is useless. */
export function isPermanent(error: unknown): boolean {
  return isVerdict(error) || error instanceof RangeError;
}

/** The member of an AggregateError that decides: an outage, else one that may pass. Other errors stay. */
export function decisive(error: unknown): unknown {
  const members = text(error, "name") === "AggregateError" ? membersOf(error).map(decisive) : [];
  return (
    members.find((member) => member instanceof RegistryError || isOutage(member)) ??
    members.find((member) => !isPermanent(member)) ??
    members[0] ??
    error
  );
}

function meansOutage(error: unknown): boolean {
  if (error instanceof Unavailable) return true;
  if (blamesMessage(error)) return false;
  const code = text(error, "code");
  const severity = text(error, "severity");
  return (
    STATUSES.has(statusOf(error)) ||
    NAMES.has(text(error, "name")) ||
    CODES.has(code) ||
    TLS.test(code) ||
    (code === "ENOENT" && text(error, "syscall") === "connect") ||
    (severity !== "" && SQLSTATES.test(code)) ||
    (severity === "FATAL" && code.length === 5) ||
    TEXTS.some((start) => withoutSql(text(error, "message")).startsWith(start))
  );
}

/** knex puts its statement before the message of pg. */
function withoutSql(message: string): string {
  return message.replace(/^\s*(select|insert|update|delete|with|begin|commit)\b.* - /is, "");
}

/** The error and those inside it, but nothing behind an error that blames the message. */
function chain(outermost: unknown): unknown[] {
  const errors = new Set([outermost]);
  for (const error of errors) {
    if (errors.size > MOST_ERRORS || blamesMessage(error)) continue;
    const linked = ["cause", "reason", "original", "error", "suppressed"].map((name) => property(error, name));
    for (const inner of [...linked, ...membersOf(error)]) if (typeof inner === "object") errors.add(inner);
  }
  return [...errors];
}

/** Whether the handler or the decoder has judged the message. */
export function isVerdict(error: unknown): boolean {
  return error instanceof InvalidMessage || error instanceof Unprocessable || error instanceof Unreadable;
}

function blamesMessage(error: unknown): boolean {
  const status = statusOf(error);
  return isVerdict(error) || (status > 0 && status < 500 && !STATUSES.has(status)) || /^2[23]...$/.test(text(error, "code"));
}

/** The status of a failed HTTP request; 0 for other errors. */
function statusOf(error: unknown): number {
  if (error instanceof RegistryError) return 0;
  const statuses = [error, property(error, "response")].flatMap((owner) => [property(owner, "status"), property(owner, "statusCode")]);
  return statuses.find((status): status is number => typeof status === "number" && status >= 400 && status < 600) ?? 0;
}

function membersOf(error: unknown): unknown[] {
  const members = property(error, "errors");
  return Array.isArray(members) ? members : [];
}

function text(error: unknown, name: string): string {
  const value = property(error, name);
  return typeof value === "string" ? value : "";
}

/** Does not ask for `instanceof Error`: in Jest, the errors of Node.js itself are none. */
function property(owner: unknown, name: string): unknown {
  try {
    return (owner as Record<string, unknown> | undefined)?.[name];
  } catch {
    return undefined;
  }
}
