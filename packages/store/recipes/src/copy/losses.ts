/* The two cases in which a copy gives up values that it has shown (I24). */
import type { Runtime } from '@skerry/client';

/** A restore writes its keys in many steps, so the state of a replaced cluster is taken once it has not changed for this long. */
const settleMs = 3_000;
/** The longest wait for a replaced cluster to settle, in case its prefix never stops changing. */
const settleMsMax = 60_000;
const keysNamedMax = 5;

export const lossCauses = {
  lost: 'values that this instance had read are lost, because their region was evicted, rebuilt or restored',
  replaced: 'the cluster was replaced, or restored from a backup',
} as const;

export function lossMessage(cause: string, keys: readonly string[]): string {
  return `${cause}; taking the stored state, which differs in: ${namedKeys(keys)}`;
}

export function namedKeys(keys: readonly string[]): string {
  return (keys.length > keysNamedMax ? [...keys.slice(0, keysNamedMax), '…'] : keys).join(', ');
}

/** Decides when a copy takes the state of a cluster that has replaced the earlier one. */
export class ReplacementTimer {
  readonly #runtime: Runtime;
  readonly #accept: () => void;
  #sinceMs: number | null = null;
  #cancel: (() => void) | null = null;

  constructor(runtime: Runtime, accept: () => void) {
    this.#runtime = runtime;
    this.#accept = accept;
  }

  /** Call this before a change. */
  pause(): void {
    this.#cancel?.();
    this.#cancel = null;
  }

  /** Call this after a change. */
  resume({ isReplaced }: { readonly isReplaced: boolean }): void {
    if (!isReplaced) {
      this.#sinceMs = null;
      return;
    }
    const nowMs = this.#runtime.nowMs();
    this.#sinceMs ??= nowMs;
    const delayMs = Math.max(0, Math.min(settleMs, this.#sinceMs + settleMsMax - nowMs));
    this.#cancel = this.#runtime.setTimer(delayMs, this.#accept);
  }
}
