/** Why a lock or a leadership has not been acquired yet. */
export type Waiting =
  /** Another client has it. `holder` is its `holder` option or its candidate name, or null if it gave none. */
  | { readonly reason: 'held'; readonly holder: string | null }
  /**
   * These regions are needed, but do not respond, have no quorum, or abstain after a rebuild. Until the first voters of a
   * new cluster are agreed, `regions` can be empty, and `detail` names the missing region and the remedy.
   */
  | { readonly reason: 'unavailable'; readonly regions: readonly string[]; readonly detail?: string }
  /** The votes of a global lock keep expiring before a majority has confirmed them. Raise `ttlMs`. */
  | { readonly reason: 'ttlTooShort'; readonly ttlMs: number };

/** How long a region may take before the wait for it is reported. */
export const unavailableAfterMs = 1_500;

/** Calls `onWait` once for each change of the reason. */
export class WaitReporter {
  readonly #onWait: ((waiting: Waiting) => void) | undefined;
  #last = '';

  constructor(onWait: ((waiting: Waiting) => void) | undefined) {
    this.#onWait = onWait;
  }

  report(waiting: Waiting): void {
    const text = JSON.stringify(waiting);
    if (text === this.#last) return;
    this.#last = text;
    this.#onWait?.(waiting);
  }
}
