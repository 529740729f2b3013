import type { WriteWaiter, WriteOutcome } from './waiting-writes.ts';

/** Waits for an internal write on behalf of another caller, and stops waiting when that caller does. */
export class ProxyWaiter implements WriteWaiter {
  readonly #isWanted: () => boolean;
  readonly tell: (outcome: WriteOutcome) => void;
  #open = true;

  constructor(isWanted: () => boolean, tell: (outcome: WriteOutcome) => void) {
    this.#isWanted = isWanted;
    this.tell = tell;
  }

  get open(): boolean {
    return this.#open && this.#isWanted();
  }

  set open(open: boolean) {
    this.#open = open;
  }
}
