/** Decides how many calls of the handler may run: fewer while they report outages. Pure. */

/** This many successes allow one more call, so rare outages slow nothing down. */
const SUCCESSES = 16;
/** This time without an outage allows one more call: else a few slow calls could hold up all keys. */
const QUIET_MS = 1_000;
/** The time between calls while nothing succeeds. It does not grow: the next key may work, however many have failed. */
const TRIAL_MS = 100;

/** The calls of the messages that wait for an outage, or those of all others. */
class Lane {
  running = 0;
  /** Since the last success of any call. */
  outages = 0;
  nextTrial = 0;
}

/**
 * Each message that meets an outage takes one call away, so an overloaded service gets what it can take.
 *
 * Messages that already wait have a lane of their own, with at most half of the calls. Otherwise a few devices that are
 * down would stop all others.
 */
export class Throttle {
  #limit: number;
  #changedAt: number;
  readonly #waiting = new Lane();
  readonly #others = new Lane();
  #hasWorked = false;

  /** After `mostOutages` in a row, a lane makes only trial calls. */
  constructor(
    private readonly most: number,
    private readonly mostOutages: number,
    private readonly now: () => number = () => performance.now(),
  ) {
    this.#limit = most;
    this.#changedAt = now();
  }

  /** Whether nothing has succeeded since a message last began to wait for an outage. */
  get isFailing(): boolean {
    return this.#others.outages > 0 || (this.#waiting.outages > 0 && !this.#hasWorked);
  }

  /** Counts a call if it may begin, for a message that has met so many outages in a row. */
  enter(outages: number): boolean {
    if (this.#limit < this.most && this.now() > this.#changedAt + QUIET_MS) this.#changeLimit(1);
    const limit = Math.floor(this.#limit);
    if (this.#waiting.running + this.#others.running >= limit) return false;
    if (outages && this.#waiting.running >= Math.max(1, limit >> 1)) return false;
    const lane = outages ? this.#waiting : this.#others;
    if (lane.outages >= this.mostOutages) {
      // Waiting messages try one at a time, or they could keep a service overloaded for ever.
      if (this.now() < lane.nextTrial || (outages && lane.running)) return false;
      lane.nextTrial = this.now() + TRIAL_MS;
    }
    lane.running++;
    return true;
  }

  /** Reports the result of a call. `worked` is undefined if the call says nothing about the service. */
  leave(outages: number, worked: boolean | undefined): void {
    const lane = outages ? this.#waiting : this.#others;
    lane.running--;
    if (worked) {
      this.#limit = Math.min(this.most, this.#limit + 1 / SUCCESSES);
      this.#waiting.outages = this.#others.outages = 0;
      this.#hasWorked = true;
    } else if (worked === false) {
      lane.outages++;
      if (!outages) this.#changeLimit(-1);
      // The fault is with this key, not with the load, even if another key has just failed, too.
      else if (outages === 1 && this.#hasWorked && this.#others.outages < this.mostOutages) this.#changeLimit(1);
    }
  }

  #changeLimit(calls: number): void {
    this.#limit = Math.max(1, Math.min(this.most, this.#limit + calls));
    this.#changedAt = this.now();
  }
}
