import type { Asker, WriteEnd } from './waiting-writes.ts';

/** Asks for somebody else, and waits no longer than he does. */
export class OnBehalf implements Asker {
  readonly #isWanted: () => boolean;
  readonly tell: (end: WriteEnd) => void;
  #open = true;

  constructor(isWanted: () => boolean, tell: (end: WriteEnd) => void) {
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
