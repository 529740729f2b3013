import { SkerryError } from '@skerry/client';
import type { Leader } from '../hold.ts';
import type { GlobalLock } from './global-lock.ts';
import { stragglerMs, VoteMonitor } from './monitor.ts';

/** An observer stops trusting a region that does not respond to a read for this long. */
const silenceMs = 3_000;

/** Returns the leader of a global election. It waits until a majority of the voting regions responds. */
export async function readLeader(lock: GlobalLock, signal: AbortSignal | undefined): Promise<Leader | null> {
  const monitor = new VoteMonitor(lock, silenceMs);
  try {
    await untilSettled(lock, monitor, { signal });
    return leaderOf(monitor, signal);
  } finally {
    monitor.stop();
  }
}

/** Yields the leader and each change. An observer that cannot reach a majority yields null, because the leader may have changed. */
export async function* observeLeader(
  lock: GlobalLock,
  signal: AbortSignal | undefined,
): AsyncGenerator<Leader | null, void, undefined> {
  const monitor = new VoteMonitor(lock, silenceMs);
  // A generator that is suspended at `yield` runs no `finally` block on abort.
  const stop = (): void => monitor.stop();
  signal?.addEventListener('abort', stop);
  try {
    await untilSettled(lock, monitor, { signal, timeoutMs: silenceMs });
    for (let last: string | null | undefined; ;) {
      const leader = leaderOf(monitor, signal);
      if (last === (leader?.token ?? null)) {
        await lock.changes.next({ signal });
        continue;
      }
      last = leader?.token ?? null;
      yield leader;
    }
  } finally {
    signal?.removeEventListener('abort', stop);
    stop();
  }
}

async function untilSettled(
  { changes }: GlobalLock,
  monitor: VoteMonitor,
  limits: { readonly signal: AbortSignal | undefined; readonly timeoutMs?: number },
): Promise<void> {
  await changes.until(() => monitor.hasMajority || monitor.error !== null, limits);
  await changes.until(() => monitor.holder?.isProven !== false, { ...limits, timeoutMs: stragglerMs });
}

function leaderOf({ error, hasMajority, holder }: VoteMonitor, signal: AbortSignal | undefined): Leader | null {
  if (signal?.aborted === true) throw new SkerryError({ code: 'ABORTED', definite: true });
  if (error !== null) throw error;
  return hasMajority && holder !== null ? { candidate: holder.vote.holder ?? '', token: holder.vote.token } : null;
}
