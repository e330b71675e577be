/** Tells the promises that stand for nothing but a producer's messages from all others. */

import type { Pending } from "./sending/pending";

const DELIVERIES = Symbol("deliveries");
type Marked = { [DELIVERIES]?: readonly Pending[] };

/** Only then are promises marked: a mark keeps its messages in memory. */
let isInHandler = false;

/** Calls a handler, and marks the promises of what it sends before it returns. */
export function withMarks<Given>(handle: (given: Given) => unknown, given: Given): unknown {
  isInHandler = true;
  try {
    return handle(given);
  } finally {
    isInHandler = false;
  }
}

/** Says that a promise settles with this message. */
export function noteDelivery(promise: Promise<string>, message: Pending): void {
  if (isInHandler) void marked(promise, [message]);
}

/** Returns the promise, which settles with these messages, if there are any. */
export function marked<Result>(promise: Promise<Result>, deliveries: readonly Pending[] | undefined): Promise<Result> {
  if (deliveries) (promise as Marked)[DELIVERIES] = deliveries;
  return promise;
}

export function deliveriesOf(work: object): readonly Pending[] | undefined {
  return (work as Marked)[DELIVERIES];
}
