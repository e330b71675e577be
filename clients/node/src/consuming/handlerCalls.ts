/** Tells whether code runs as part of a handler, so that `stop` does not wait for its own caller. */

import { AsyncLocalStorage } from "node:async_hooks";
import { setTimeout as delay } from "node:timers/promises";

import { finished } from "../results";

interface Call {
  /** Of the handler's own service. */
  stopped: AbortSignal;
  /** A timer that a handler has set keeps its context after the handler's end. */
  isPending: boolean;
}

/** Nothing shows whether a handler awaits `stop`. One that does not, as with `void stop().then(…)`, gets this long to end. */
const HANDLER_MS = 5000;
const calls = new AsyncLocalStorage<Call>();

/** Wraps a handler, so that `isInStoppingHandler` knows its calls. */
export function tracked<Given>(handle: (given: Given) => unknown, stopped: AbortSignal): (given: Given) => unknown {
  return (given) => {
    const call = { stopped, isPending: false };
    const work = calls.run(call, () => finished("handler", handle(given)));
    if (work) {
      const end = (): void => void (call.isPending = false);
      call.isPending = true;
      work.then(end, end);
    }
    return work;
  };
}

/** Whether the caller is a handler that a stopping service waits for. That also covers two services that stop each other. */
export async function isInStoppingHandler(): Promise<boolean> {
  const call = calls.getStore();
  if (!call) return false;
  await delay(HANDLER_MS, undefined, { ref: false });
  return call.isPending && call.stopped.aborted;
}
