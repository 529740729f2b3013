import { setTimeout as delay } from 'node:timers/promises';
import { isTypedError } from '../base/typed-error.ts';
import { ApiError } from '../session/http-api.ts';

/** A new region finalizes by itself, about a second after it is ready. */
const finalizeMsMax = 5_000;
const finalizePollMs = 100;

export type Finalized = <Result>(write: () => Promise<Result>) => Promise<Result>;

/** Returns a function that repeats a write while a new region may still finalize. All of its calls share one deadline. */
export function onceFinalized(isNew: boolean, signal: AbortSignal): Finalized {
  const untilMs = performance.now() + (isNew ? finalizeMsMax : 0);
  return async (write) => {
    for (;;) {
      try {
        return await write();
      } catch (error) {
        if (!needsUpgrade(error) || performance.now() >= untilMs) throw error;
        await delay(finalizePollMs, undefined, { signal });
      }
    }
  };
}

export function needsUpgrade(error: unknown): boolean {
  return (error instanceof ApiError ? error.problem.code : isTypedError(error) && error.code) === 'UPGRADE_FIRST';
}
