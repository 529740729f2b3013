import { equalBytes } from '@skerry/base';
import { parseRecordKey } from '@skerry/delivery-records';
import { decodeValue, type Change, type StartRecord } from '../records/formats.ts';
import type { RolloutRecords, Stored, StoredKeys } from '../records/records.ts';

export function holdsValue(stored: Stored | undefined, value: Uint8Array | null): boolean {
  if (stored === undefined || value === null) return stored === undefined && value === null;
  return stored.value !== null && equalBytes(stored.value, value);
}

export interface Obstacle {
  /** `lag`: the region has not received the version that the candidate replaces. */
  readonly kind: 'hotfix' | 'lag';
  readonly key: string;
}

/** Finds a key that is neither the one that the candidate replaces nor equal to the candidate. A hotfix takes precedence. */
export function findObstacle(records: RolloutRecords, start: StartRecord, keys: StoredKeys): Obstacle | null {
  const startVersion = records.version(records.keys.start(start.id)) ?? '';
  const kindOf = (change: Change): Obstacle['kind'] | null => {
    const stored = keys.values.get(change.key);
    if ((stored?.version ?? null) === change.replaces || holdsValue(stored, decodeValue(change))) return null;
    if (keys.region === start.region) return 'hotfix';
    // A deleted key has no version, so only the region of the start can tell a deletion from a write that has not arrived.
    return stored !== undefined && stored.version > (change.replaces ?? startVersion) ? 'hotfix' : 'lag';
  };
  const obstacles = start.changes.flatMap((change) => {
    const kind = kindOf(change);
    return kind === null ? [] : [{ kind, key: change.key }];
  });
  return obstacles.find(({ kind }) => kind === 'hotfix') ?? obstacles[0] ?? null;
}

export function obstacleReason({ kind, key }: Obstacle): string {
  const record = parseRecordKey(key);
  const what = record === null ? key : `the ${record.kind} record`;
  return kind === 'hotfix'
    ? `${what} was changed during the rollout, and the promotion would erase that change`
    : `this region does not have the version of ${what} that the rollout replaces`;
}
