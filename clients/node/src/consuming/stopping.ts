/** Limits the time from the request to stop a consumer until its end. */

/** The default time for the handler's current calls. With `LEAVE_MS`, it fits into Docker's 10 s. */
export const STOP_MS = 7_000;
/** The time that the last commit and leaving the group have at least. */
export const LEAVE_MS = 2_000;
/** The time that a program has for its own cleanup, after a stop that has left something hanging. */
const CLEANUP_MS = 500;
/** A timer for longer would fire at once. */
const LONGEST_MS = 2 ** 31 - 1;

/** Resolves to whether `work` has ended before `deadline`, a time of `performance.now`. The wait `keepsAlive` the process, or not. */
export async function endsBefore(deadline: number, work: Promise<unknown> | undefined, { keepsAlive = true } = {}): Promise<boolean> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<boolean>((resolve) => (timer = setTimeout(resolve, millisecondsUntil(deadline), false)));
  if (!keepsAlive) timer?.unref();
  try {
    return await Promise.race([Promise.resolve(work).then(() => true), late]);
  } finally {
    clearTimeout(timer);
  }
}

/**
 * Lets a signal end the process after `deadline`, if that still runs and has no listener for it. A hung handler's socket
 * would keep it alive, and even `process.exit` waits for a consumer that is closing.
 */
export function endProcessAfter(deadline: number, signal: NodeJS.Signals): void {
  const end = (): void => void (process.listenerCount(signal) || process.kill(process.pid, signal));
  setTimeout(end, millisecondsUntil(deadline + CLEANUP_MS)).unref();
}

function millisecondsUntil(time: number): number {
  return Math.min(LONGEST_MS, Math.max(0, time - performance.now()));
}
