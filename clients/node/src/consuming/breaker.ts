/** A circuit breaker for what handlers need: after failures in a row nobody calls it, then one, then all. */

export const FIRST_PAUSE = 1_000;
export const LONGEST_PAUSE = 30_000;

export class Breaker {
  /** How many calls went well so far. */
  worked = 0;
  #era = 0;
  #failed = 0;
  #pause = 0;
  #until = 0;
  #probing = false;

  /** Closed; it opens after so many failures in a row. */
  constructor(
    private readonly failures: number,
    private readonly now: () => number = () => performance.now(),
  ) {}

  /** Whether calls are held back, but for one that tries. */
  get isOpen(): boolean {
    return this.#pause > 0;
  }

  /** A ticket for one call; undefined if it has to wait. */
  enter(): number | undefined {
    if (this.#pause) {
      if (this.#probing || this.now() < this.#until) return undefined;
      this.#probing = true;
    }
    return this.#era;
  }

  /** Says how the call went; undefined if it tells nothing about what the handler needs. */
  leave(ticket: number, worked: boolean | undefined): void {
    // A call that began in better times says nothing about now.
    if (ticket !== this.#era) return;
    if (worked) {
      this.worked++;
      this.#failed = 0;
      if (this.#pause) {
        this.#pause = 0;
        this.#begin();
      }
    } else if (worked === undefined) {
      this.#probing = false;
    } else if (++this.#failed >= this.failures || this.#pause) {
      this.#pause = Math.min(LONGEST_PAUSE, this.#pause * 2 || FIRST_PAUSE);
      this.#until = this.now() + this.#pause;
      this.#begin();
    }
  }

  #begin(): void {
    this.#era++;
    this.#failed = 0;
    this.#probing = false;
  }
}
