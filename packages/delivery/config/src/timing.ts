import { randomInt } from 'node:crypto';
import { withLongDelays } from '@skerry/base';
import type { Runtime } from '@skerry/client';
import { passed } from '@skerry/recipes/copy';

/** For a binding that has no client yet. */
export const systemRuntime: Runtime = {
  nowMs: () => performance.now(),
  setTimer: withLongDelays((delayMs, run) => {
    const timer = setTimeout(run, delayMs);
    return () => clearTimeout(timer);
  }),
  random: { uint32: () => randomInt(2 ** 32) },
};

const retryMsMin = 500;
const retryMsMax = 10_000;

/** The pause before a retry, after this many earlier retries. */
export function backoffMs(retries: number): number {
  return Math.min(retryMsMax, retryMsMin * 2 ** Math.min(retries, 10));
}

export function aborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve();
    else signal.addEventListener('abort', () => resolve(), { once: true });
  });
}

/** A condition variable. A call of `wake` while nothing waits has no effect. */
export class Wakeup {
  readonly #waiting = new Set<() => void>();

  wake(): void {
    for (const end of this.#waiting) end();
  }

  /** Resolves at the next call of `wake`, after `ms`, or when `signal` aborts. */
  wait(runtime: Runtime, ms: number, signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => {
        cancel?.();
        this.#waiting.delete(end);
        signal.removeEventListener('abort', end);
        resolve();
      };
      const cancel = ms < Infinity ? runtime.setTimer(ms, end) : null;
      this.#waiting.add(end);
      signal.addEventListener('abort', end);
      if (signal.aborted) end();
    });
  }
}

/** Waits until `task` settles, but no longer than `ms`. */
export async function waitAtMost(runtime: Runtime, ms: number, task: Promise<unknown>): Promise<void> {
  const settled = new AbortController();
  const end = (): void => settled.abort();
  task.then(end, end);
  await passed(runtime, ms, settled.signal);
}
