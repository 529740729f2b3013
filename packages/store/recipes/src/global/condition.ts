import type { Runtime } from '@skerry/client';

interface WaitLimits {
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** A condition variable: tasks wait for a predicate, which is checked again at each `notify()`. */
export class Condition {
  readonly #runtime: Runtime;
  readonly #checks = new Set<() => void>();

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  notify(): void {
    for (const check of this.#checks) check();
  }

  /** Resolves with false if the timeout passes or the signal aborts first. */
  async until(isMet: () => boolean, { timeoutMs, signal }: WaitLimits = {}): Promise<boolean> {
    if (signal?.aborted === true) return false;
    if (isMet()) return true;
    return new Promise((resolve) => {
      const finish = (result: boolean): void => {
        this.#checks.delete(check);
        cancelTimer?.();
        signal?.removeEventListener('abort', giveUp);
        resolve(result);
      };
      const check = (): void => {
        if (isMet()) finish(true);
      };
      const giveUp = (): void => finish(false);
      const cancelTimer = timeoutMs === undefined ? null : this.#runtime.setTimer(timeoutMs, giveUp);
      signal?.addEventListener('abort', giveUp);
      this.#checks.add(check);
    });
  }

  /** Waits for the next `notify()`. */
  async next(limits: WaitLimits): Promise<void> {
    let checkCount = 0;
    await this.until(() => checkCount++ > 0, limits);
  }

  async sleep(timeoutMs: number, signal: AbortSignal | undefined): Promise<void> {
    await this.until(() => false, { timeoutMs, signal });
  }
}
