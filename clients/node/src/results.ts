/** Waits for the work that a handler or callback returns, or refuses what would never run. */

import { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { IncomingMessage } from "node:http";
import { types } from "node:util";
import { Worker } from "node:worker_threads";

import { deliveriesOf, marked } from "./deliveries";
import { Fatal, SettingsError } from "./errors";
import { notFunction } from "./mistakes";

const NOT_ITERATED = "a generator, whose work runs only when it is iterated: remove `*` and `yield`, or return an array";
const NOT_SUBSCRIBED = "an Observable, whose work runs only when it is subscribed to: return lastValueFrom(…)";
const INJECT = "inject must write its headers before it returns: use a plain function, without `async` or `*`";

/** Says what is wrong with a handler or with `watch`. */
export function notCallback(name: string, given: unknown): string | undefined {
  return notFunction(name, given) ?? (types.isGeneratorFunction(given) ? `the ${name} is ${NOT_ITERATED}` : undefined);
}

/** Says what is wrong with `inject`. */
export function notInject(given: unknown): string | undefined {
  if (given === undefined || given === null) return undefined;
  return types.isAsyncFunction(given) || types.isGeneratorFunction(given) ? INJECT : notFunction("option inject", given);
}

/** Says what is wrong with the result of `inject`. */
export function notInjected(result: unknown): string | undefined {
  return finished("inject", result)?.catch(() => undefined) ? INJECT : undefined;
}

/**
 * Settles when all work in a result is done; undefined if there is none. It waits for all parts even after one has
 * failed, or the next attempt would overlap with them. A failed HTTP response or process counts as an error.
 */
export function finished(name: string, result: unknown, seen?: Set<unknown>): Promise<void> | undefined {
  if (result === null || (typeof result !== "object" && typeof result !== "function")) return undefined;
  if ("then" in result && typeof result.then === "function") {
    const work = Promise.resolve<unknown>(result).then((value) => finished(name, value, seen));
    return marked(work, deliveriesOf(result));
  }
  if (Array.isArray(result) || types.isSet(result) || types.isMap(result)) return allFinished(name, result as Iterable<unknown>, seen ?? new Set());
  if (result instanceof ChildProcess) return processEnded(name, result);
  if (result instanceof Worker) return workerEnded(name, result);
  if (isFailedResponse(result) || isFailedIncoming(result)) return Promise.reject(errorOf(name, result));
  if ("subscribe" in result && "pipe" in result) return Promise.reject(new Fatal(new SettingsError(`the ${name} returned ${NOT_SUBSCRIBED}`)));
  const isLazy = types.isGeneratorObject(result) || (Symbol.toStringTag in result && result[Symbol.toStringTag] === "Iterator Helper");
  return isLazy ? Promise.reject(new Fatal(new SettingsError(`the ${name} returned ${NOT_ITERATED}`))) : undefined;
}

/** The error leaves out the command's arguments, which may hold secrets. */
async function processEnded(name: string, child: ChildProcess): Promise<void> {
  if (child.exitCode === null && child.signalCode === null) {
    // A full pipe that nobody reads would block the process.
    for (const output of [child.stdout, child.stderr]) if (output?.readableFlowing === null) output.resume();
    await once(child, "exit");
  }
  if (child.exitCode !== 0) throw new Error(`the ${name} returned a process that ended with ${child.signalCode ?? `the code ${child.exitCode}`}`);
}

/** A worker that has already ended no longer has its code. */
async function workerEnded(name: string, worker: Worker): Promise<void> {
  if (worker.threadId === -1) return;
  const [code] = (await once(worker, "exit")) as [number];
  if (code !== 0) throw new Error(`the ${name} returned a worker thread that ended with the code ${code}`);
}

interface HttpResponse {
  status: number;
  body?: unknown;
}

/** Of `fetch` or axios. A message's value may have a `status`, too. */
function isFailedResponse(result: object): result is HttpResponse {
  if (!("status" in result && typeof result.status === "number" && result.status >= 400)) return false;
  const isOfFetch = Symbol.toStringTag in result && result[Symbol.toStringTag] === "Response";
  return isOfFetch || ["statusText", "headers", "config", "request"].every((name) => name in result);
}

/** Of `node:http`. */
function isFailedIncoming(result: object): result is IncomingMessage {
  return result instanceof IncomingMessage && (result.statusCode ?? 0) >= 400;
}

function errorOf(name: string, response: HttpResponse | IncomingMessage): Error {
  // A body that nobody reads keeps its connection.
  if (response instanceof IncomingMessage) response.resume();
  else if (response.body instanceof ReadableStream) response.body.cancel().catch(() => undefined);
  const status = response instanceof IncomingMessage ? response.statusCode : response.status;
  return new Error(`the ${name} returned a response with the status ${status}`, { cause: response });
}

function allFinished(name: string, results: Iterable<unknown>, seen: Set<unknown>): Promise<void> | undefined {
  if (seen.has(results)) return undefined;
  seen.add(results);
  const pending = [...results].flatMap((result) => finished(name, result, seen) ?? []);
  if (!pending.length) return undefined;
  const work = Promise.allSettled(pending).then((outcomes) => {
    const errors = outcomes.flatMap((outcome): unknown[] => (outcome.status === "rejected" ? [outcome.reason] : []));
    if (errors.length) throw errors.find((error) => error instanceof Fatal) ?? new AggregateError(errors, `the work of the ${name} failed`);
  });
  return marked(work, pending.every(deliveriesOf) ? pending.flatMap((each) => deliveriesOf(each) ?? []) : undefined);
}
