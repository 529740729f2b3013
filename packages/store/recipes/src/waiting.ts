import type { Runtime } from '@skerry/client';

/** Why a lock or a leadership has not been acquired yet. */
export type Waiting =
  /** Another client has it. `holder` is its `holder` option or its candidate name, or null if it gave none. */
  | { readonly reason: 'held'; readonly holder: string | null }
  /**
   * These regions are needed, but do not respond or have no quorum. Until the first voters of a
   * new cluster are agreed, `regions` can be empty, and `detail` names the missing region and the remedy.
   */
  | { readonly reason: 'unavailable'; readonly regions: readonly string[]; readonly detail?: string }
  /** A global lock keeps expiring before its holder learns that it has it. Raise `ttlMs`. */
  | { readonly reason: 'ttlTooShort'; readonly ttlMs: number };

/** How long a region may take before the wait for it is reported. */
const unavailableAfterMs = 1_500;

/** Calls `onSilence` at an interval, for as long as the call is pending. If that throws, so does this function. */
export async function reportingSilence<T>(
  runtime: Runtime | undefined,
  pending: Promise<T>,
  onSilence: (isPending: () => boolean) => unknown,
): Promise<T> {
  let cancelTimer: (() => void) | undefined;
  let isPending = true;
  const report = async (): Promise<T> => {
    while (isPending) {
      await new Promise<void>((resolve) => (cancelTimer = runtime?.setTimer(unavailableAfterMs, resolve)));
      await onSilence(() => isPending);
    }
    return pending;
  };
  try {
    return await Promise.race([pending, report()]);
  } finally {
    isPending = false;
    cancelTimer?.();
  }
}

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
