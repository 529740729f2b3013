import { compareText, equalBytes } from '@skerry/base';
import type { Action, Files, Plan, PlanEntry, StoredValue } from './plan-types.ts';
import { hashOf } from './record.ts';

/** The state of a prefix in one region. */
export interface Snapshot extends Pick<
  Plan,
  'prefix' | 'region' | 'behind' | 'unmanaged' | 'unmanagedKeys' | 'record' | 'recordVersion'
> {
  /** The keys that have a file, are recorded or were pruned, by their path below the prefix. */
  readonly stored: ReadonlyMap<string, StoredValue>;
  /** The paths of the keys whose values are hidden. */
  readonly expired?: ReadonlySet<string>;
}

/**
 * Decides what an apply would do with each key. The caller fills in `secret`, `changedBy` and `problems`, which need
 * requests to the cluster.
 */
export function compare(
  files: Files,
  { stored, expired, ...state }: Snapshot,
  mayPrune: (path: string) => boolean,
): Plan {
  const recorded = state.record?.hashes ?? new Map<string, string>();
  const pruned = new Set(state.record?.pruned?.filter((path) => stored.has(path) && !recorded.has(path)));
  const entries: PlanEntry[] = [];
  const unchanged = new Map<string, string>();
  for (const path of [...new Set([...files.keys(), ...recorded.keys(), ...pruned])].toSorted(compareText)) {
    const sides = {
      file: files.get(path) ?? null,
      stored: stored.get(path) ?? null,
      ...(expired?.has(path) === true && { expired: true as const }),
    };
    // A pruned key that has returned has no recorded hash, so it is drift.
    const action = actionOf(sides, recorded.get(path), sides.file === null && (pruned.has(path) || mayPrune(path)));
    if (action !== null) entries.push({ key: state.prefix + path, action, ...sides, secret: false, changedBy: null });
    else if (sides.file !== null) unchanged.set(path, hashOf(sides.file));
  }
  return { ...state, entries, unchanged, problems: [] };
}

/**
 * True if the last change of a drifted key has the default message of an apply, which starts with its commit. When two regions apply
 * during a partition, only one record survives, and the other apply's values become drift.
 */
export function isFromApply({ changedBy }: PlanEntry): boolean {
  return /^[0-9a-f]{7} /.test(changedBy?.message ?? '');
}

/** Returns null if the key already agrees with the directory. */
function actionOf(
  { file, stored, expired }: Pick<PlanEntry, 'file' | 'stored' | 'expired'>,
  recordedHash: string | undefined,
  prune: boolean,
): Action | null {
  if (stored === null) {
    // A hidden value that merely left the record could return as a key that no apply manages.
    if (file === null && expired === true) return prune ? 'delete' : 'orphan';
    if (file === null) return null;
    return recordedHash === undefined ? 'create' : 'drift';
  }
  if (file === null && !prune) return 'orphan';
  if (stored.value === null || stored.expiresAtMs !== undefined) return 'drift';
  if (file !== null && equalBytes(file, stored.value)) return null;
  if (hashOf(stored.value) !== recordedHash) return 'drift';
  return file === null ? 'delete' : 'update';
}
