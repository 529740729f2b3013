import { randomFloat } from '@skerry/base';
import type { Client, Runtime } from '@skerry/client';
import { reportLeaseMs, type RolloutKeys } from '@skerry/delivery-records';
import { passed } from '@skerry/recipes/copy';

export interface Sighting {
  readonly keys: RolloutKeys;
  /** The process ID of the instance, whose report is stored. */
  readonly process: string;
  readonly runtime: Runtime;
  readonly signal: AbortSignal;
}

const waitMsMin = 2_000;
const waitMsSpread = 10_000;

/**
 * Makes sure that the prefix has the record that an instance has been seen, so that an apply can tell when all instances are missing (I30).
 * Resolves with false if `signal` aborts first.
 *
 * A new fleet finds no record all at once, so only the instance with the first report writes it immediately. The others look again after a
 * random delay, because that instance may have crashed.
 */
export async function markSeen(client: Pick<Client, 'get' | 'list' | 'set'>, sighting: Sighting): Promise<boolean> {
  const { keys, process, runtime, signal } = sighting;
  const call = { blocking: false, timeoutMs: reportLeaseMs, regions: 1, failover: false, signal };
  const isFirst = async (): Promise<boolean> => {
    const { entries } = await client.list(keys.report(''), { ...call, keysOnly: true, limit: 1 });
    return entries[0]?.key === keys.report(process);
  };
  for (let hasWaited = false; !signal.aborted; hasWaited = true) {
    const { valid, version } = await client.get(keys.seen, { ...call, as: 'bytes' });
    if (version !== null) return true;
    if (valid && (hasWaited || (await isFirst())) && (await client.set(keys.seen, '{}', call)).valid) return true;
    await passed(runtime, waitMsMin + waitMsSpread * randomFloat(runtime.random), signal);
  }
  return false;
}
