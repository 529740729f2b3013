/** Checks of I26 that read the replicas' storage. */
import { deadlineOf, isTombstone } from '@skerry/crdt';
import { defaultTiming } from '@skerry/replica';
import { startWallMs } from '@skerry/testing/internal';
import { replicasIn } from '../age/replicas.ts';
import { sleep } from '../framework/time.ts';
import { unsettled } from '../liveness.ts';
import type { System } from '../system.ts';
import { prefix, shortRetentionMsMax } from './plan.ts';

const lookEveryMs = 250;
const drainMsMax = 60_000;
/** A deadline within this time counts as a short one, even if a fast clock has set it. */
const soonMs = 60_000;
/** The start of a value's or an index record's name, up to the user's key. */
const beforeKey = /^(k|[EX]\/[\da-f]{12})\//;

export function retentionMsOf({ plan }: System): number {
  return plan.timing.tombstoneKeepMs ?? defaultTiming.tombstoneKeepMs;
}

/**
 * Waits until the regions agree, and all short deadlines have passed. With a short retention, those values must also
 * leave the storage, with their index records and tombstones. Returns null, or describes what is left.
 */
export async function drain(system: System): Promise<string | null> {
  for (const endMs = system.queue.nowMs + drainMsMax; ; await sleep(system, lookEveryMs)) {
    const problem = leftover(system) ?? unsettled(system);
    if (problem === null) return null;
    if (system.queue.nowMs >= endMs) return `after ${drainMsMax} ms without faults, ${problem}`;
  }
}

function leftover(system: System): string | null {
  const isCollected = retentionMsOf(system) <= shortRetentionMsMax;
  const nowMs = startWallMs + system.queue.nowMs;
  for (const { name, replica } of replicasIn(system.worlds.filter(({ isGone }) => !isGone))) {
    const { state } = replica;
    const keysUnder = (start: string, end = `${start}\uffff`): string[] => {
      const range = { from: state.keys.from + start, to: state.keys.from + end };
      return Array.from(state.store.scan(range), ({ key }) => key.slice(state.keys.from.length).replace(beforeKey, ''));
    };
    for (const key of keysUnder(`k/${prefix}`)) {
      const record = state.read(key);
      if (record === null || isTombstone(record.value)) {
        if (isCollected) return `${name} still has the tombstone of ${key}`;
        continue;
      }
      const deadlineMs = deadlineOf(record.value) ?? Infinity;
      const isHidden = record.hiddenAtMs !== undefined;
      if (isHidden ? isCollected || deadlineMs > nowMs : deadlineMs < nowMs + soonMs)
        return `${name} still ${isHidden ? 'hides' : 'shows'} ${key}, whose deadline is ${deadlineMs}`;
      if ((record.indexedAtMs ?? Infinity) < nowMs + soonMs) return `${name} still has ${key} at its first deadline`;
    }
    // A split leaves the index records of the keys that it has moved, until those records are due.
    const [overdue] = [
      ...keysUnder('E/', `E/${Math.floor(nowMs).toString(16).padStart(12, '0')}`),
      ...(isCollected ? keysUnder('X/') : []),
    ];
    if (overdue !== undefined) return `${name} still has an index record for ${overdue}`;
    // The index also holds the keys of other workloads, so it is compared with all values of the partition.
    const expiring = keysUnder('k/').filter((key) => deadlineOf(state.read(key)?.value ?? null) !== undefined);
    const indexed = [...keysUnder('E/'), ...keysUnder('X/')].filter(state.owns);
    if (indexed.toSorted().join() !== expiring.toSorted().join())
      return `${name} has deadlines for [${expiring.join(', ')}], but index records for [${indexed.join(', ')}]`;
  }
  return null;
}
