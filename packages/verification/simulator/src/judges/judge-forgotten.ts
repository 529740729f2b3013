import type { Facts, History } from '@skerry/checkers';
import type { Committed } from '../observer.ts';
import type { System } from '../system.ts';
import type { RunViolation } from '../violation.ts';
import type { World } from '../world.ts';

/**
 * The keys at which an evicted region's older write arrived after a tombstone was collected, each with the version from
 * which the key regressed. Last-writer-wins does not hold for these keys (docs/guarantees.md). This is the only anomaly
 * that an eviction excuses, and not where the region must have retained the delete.
 */
export type Fallen = ReadonlyMap<string, string>;

export function fallenIn({ worlds, evicted, plan }: Pick<System, 'worlds' | 'evicted' | 'plan'>): Fallen {
  const late = new Set(worlds.flatMap(({ region, index }) => (evicted.has(region) ? [index] : [])));
  const fallen = new Map<string, string>();
  for (const { observer, index } of worlds) {
    // A region that was evicted itself can learn of a delete without its tombstone, and 0.8 retains no deletes.
    const retainsDeletes = !late.has(index) && plan.finalizeShare === undefined;
    const highest = new Map<string, Committed>();
    // An older delete that arrives after a tombstone was collected exposes no older version itself, but the next write
    // may.
    const lateDeletes = new Map<string, string>();
    for (const change of observer.committed) {
      const { key, version, value, home } = change;
      const before = highest.get(key);
      if (before === undefined || version >= before.version) {
        highest.set(key, change);
        lateDeletes.delete(key);
        continue;
      }
      const followsLateDelete = version > (lateDeletes.get(key) ?? version);
      const isLateWrite = value !== null && late.has(home);
      const isRetained = isLateWrite && retainsDeletes && overwritesValueOf(index, change, worlds[home]);
      const falls = (isLateWrite && !isRetained) || followsLateDelete;
      const isLateDelete = value === null && late.has(home) && home !== index && before.value === null;
      if (isLateDelete) lateDeletes.set(key, version);
      else if (falls && before.version > (fallen.get(key) ?? '')) fallen.set(key, before.version);
    }
  }
  return fallen;
}

/**
 * True if the write, or a series of overwrites that it ends, replaced a value of the region `index` in the writer's region. An evicted
 * region receives nothing, so that value existed at the eviction.
 */
function overwritesValueOf(index: number, { key, version, home }: Committed, writer: World | undefined): boolean {
  const changes = writer?.observer.committed.filter((change) => change.key === key) ?? [];
  const at = changes.findIndex((change) => change.version === version);
  const replaced = changes
    .slice(0, Math.max(at, 0))
    .findLast((change) => change.home !== home || change.value === null);
  return replaced?.home === index && replaced.value !== null;
}

/**
 * Relaxes the facts for keys that regressed. Their reads are dropped, because their versions no longer order them.
 * Their writes up to the version from which they regressed count as undecided, because they need not survive.
 */
export function withoutFallen({ reads, writes }: Facts, fallen: Fallen): Facts {
  return {
    reads: reads.filter(({ key }) => !fallen.has(key)),
    writes: writes.map((write) => {
      const from = fallen.get(write.key);
      if (from === undefined || write.outcome === 'noEffect' || (write.version ?? '') > from) return write;
      return { ...write, outcome: 'undecided', version: undefined, acknowledgedAt: Number.POSITIVE_INFINITY };
    }),
  };
}

export function withoutVersionsOf({ initial, events }: History, fallen: Fallen): History {
  if (fallen.size === 0) return { initial, events };
  const calls = new Set(
    events.flatMap((event) => (event.kind === 'invoke' && fallen.has(event.input.key) ? [event.call] : [])),
  );
  return {
    initial,
    events: events.map((event) =>
      event.kind === 'ok' && calls.has(event.call)
        ? { ...event, output: { ...event.output, version: undefined } }
        : event,
    ),
  };
}

/**
 * Checks I11 under causal-context merge: once a write has been overwritten or deleted in a region, it never reappears
 * there.
 */
export function judgeGone({ region, observer, firstLife }: World, isJudged: (key: string) => boolean): RunViolation[] {
  const shown = new Map<string, Committed>();
  const gone = new Set<string>();
  return observer.committed.slice(0, firstLife?.committedCount).flatMap((change): RunViolation[] => {
    const { key, value, version } = change;
    const before = shown.get(key);
    shown.set(key, change);
    if (before?.value === value || !isJudged(key)) return [];
    if (before !== undefined && before.value !== null) gone.add(`${key} ${before.value} ${before.version}`);
    if (value === null || !gone.has(`${key} ${value} ${version}`)) return [];
    return [{ invariant: 'I11', message: `${key}=${value} @${version} was removed in ${region}, and has reappeared` }];
  });
}

/**
 * Checks that a region that kept its disks is never mistaken for one restored from a backup, which would lose its
 * leases.
 */
export function judgeLogs({ region, machines, plan, firstLife }: World): RunViolation[] {
  if (firstLife !== null || plan.faults.has('disksLost') || plan.faults.has('wipe')) return [];
  const states = [...machines.values()].flatMap(({ core }) => core?.replicasForTests.map(({ state }) => state) ?? []);
  const isRenamed = states.some(
    ({ header }) => [...header.origins.values()].filter((log) => log.region === region).length > 1,
  );
  return isRenamed ? [{ invariant: 'I10', message: `${region} has begun a second log` }] : [];
}
