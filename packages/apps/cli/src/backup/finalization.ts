import { setTimeout as delay } from 'node:timers/promises';
import { assertPresent } from '@skerry/base';
import type { Client } from '@skerry/client';
import { CliError, exitCode } from '@skerry/processes';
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

/**
 * Refuses a restore that would stop at its first live map or value with a deadline. `latestMs` is the latest deadline of those
 * values, which is infinite for a map without one.
 */
export async function requireVersion7(
  db: Client,
  latestMs: number,
  { isNew, signal }: { readonly isNew: boolean; readonly signal: AbortSignal },
): Promise<void> {
  const untilMs = performance.now() + (isNew ? finalizeMsMax : 0);
  for (;;) {
    const { acceptsDeadlines, timeMs } = await db.status({ signal });
    if (acceptsDeadlines === true || latestMs <= assertPresent(timeMs, 'the node reports no time')) return;
    if (performance.now() >= untilMs)
      throw new CliError(
        'UPGRADE_FIRST: the backup has maps or keys with a deadline, which need cluster version 0.7. Nothing was changed. ' +
          'Upgrade all nodes and run skerry upgrade finalize, or select other keys with --prefix',
        exitCode.refused,
      );
    await delay(finalizePollMs, undefined, { signal });
  }
}
