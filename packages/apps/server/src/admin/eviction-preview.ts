import { setImmediate as nextTurn } from 'node:timers/promises';

/** The keys that a region's eviction would delete, because they are attached to its leases. */
export interface LeasedKeys {
  readonly count: number;
  /** The first few. */
  readonly keys: readonly string[];
  /** False if there may be more: the search took too long, or other nodes host some of the partitions. */
  readonly complete: boolean;
}

const searchMsMax = 2_000;
const keysMax = 10;

/** Runs the search one step per event-loop iteration. */
export async function collectLeasedKeys(steps: Iterable<readonly string[]>, hostsAll: boolean): Promise<LeasedKeys> {
  const endMs = performance.now() + searchMsMax;
  const keys: string[] = [];
  let count = 0;
  for (const step of steps) {
    const userKeys = step.filter((key) => !key.startsWith('\0'));
    count += userKeys.length;
    keys.push(...userKeys.slice(0, keysMax - keys.length));
    if (performance.now() > endMs) return { count, keys, complete: false };
    await nextTurn();
  }
  return { count, keys, complete: hostsAll };
}
