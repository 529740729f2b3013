import type { Terminal } from '../base/terminal.ts';
import { visible } from './format.ts';

const spinnerEveryMs = 100;

/** A progress line on standard error. Prints nothing unless that is a terminal. */
export class Spinner {
  readonly #terminal: Terminal;
  #shownMs = Number.NEGATIVE_INFINITY;

  constructor(terminal: Terminal) {
    this.#terminal = terminal;
  }

  show(text: string): void {
    const nowMs = performance.now();
    if (!this.#terminal.errIsTty || nowMs - this.#shownMs < spinnerEveryMs) return;
    this.#shownMs = nowMs;
    this.#terminal.err(`\r${visible(text)}\u001b[K`);
  }

  /** Clears the line. */
  end(): void {
    if (this.#shownMs > Number.NEGATIVE_INFINITY) this.#terminal.err('\r\u001b[K');
  }
}
