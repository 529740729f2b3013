import type { Runtime } from '@skerry/client';

/** Resolves after that time, or when `signal` is aborted. */
export function passed(runtime: Runtime, ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      cancel();
      signal.removeEventListener('abort', end);
      resolve();
    };
    const cancel = runtime.setTimer(ms, end);
    signal.addEventListener('abort', end);
    if (signal.aborted) end();
  });
}
