/** Ends a wait early, also one that has not begun yet. */
export class Signal {
  #isGiven = false;
  #end: () => void = () => undefined;

  give(): void {
    this.#isGiven = true;
    this.#end();
  }

  clear(): void {
    this.#isGiven = false;
  }

  /** Waits for the signal, but no longer than this. */
  async wait(milliseconds: number): Promise<void> {
    if (!this.#isGiven) {
      await new Promise<void>((resolve) => {
        const timer = setTimeout(resolve, milliseconds);
        this.#end = () => {
          clearTimeout(timer);
          resolve();
        };
      });
    }
    this.#isGiven = false;
  }
}
