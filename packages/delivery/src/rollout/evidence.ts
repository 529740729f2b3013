import { equalBytes } from '@skerry/base';
import { decodeValue, type Change, type FailedInstance, type StartRecord } from './formats.ts';
import type { RolloutRecords, Stored } from './records.ts';
import { amountOf } from './settings.ts';

/** The selected instances, by what is known of them. */
export interface Tally {
  readonly selected: number;
  readonly healthy: number;
  /** They have not applied the candidate, or are baking. */
  readonly pending: number;
  /** Their reports have expired, or their regions are lost. */
  readonly gone: number;
}

/** `failed` rests on a report. `missing` rests on silence, which the lag of a region can also explain. */
export type Verdict = { readonly tally: Tally } & (
  | { readonly kind: 'passed' | 'waiting' }
  | { readonly kind: 'failed' | 'missing'; readonly instance: FailedInstance }
);

export interface EvidenceInput {
  readonly start: StartRecord;
  readonly isOverdue: boolean;
  /** The regions that have confirmed a new write; null to assume that all would. */
  readonly reachable: ReadonlySet<string> | null;
}

/** Decides whether the instances that are selected so far allow the rollout to advance (I23). */
export function weighEvidence(records: RolloutRecords, { start, isOverdue, reachable }: EvidenceInput): Verdict {
  const groups = groupSelected(records, start, reachable);
  const { healthy, pending, unhealthy, vanished, lost } = groups;
  const gone = vanished.length + lost.length;
  const selected = healthy.length + pending.length + unhealthy.length + gone;
  const tally = { selected, healthy: healthy.length, pending: pending.length, gone };
  const blame = (kind: 'failed' | 'missing', process: string, reason: string): Verdict => {
    const known = records.reports.get(process) ?? records.selections.get(process);
    const afterMs = records.reports.get(process)?.failedAfterMs ?? null;
    const instance = { name: known?.name ?? process, process, region: known?.region ?? null, reason, afterMs };
    return { kind, tally, instance };
  };
  const [failure] = records.failures(start.id);
  if (failure !== undefined) {
    const { name, process, region, reason, afterMs } = failure;
    return { kind: 'failed', tally, instance: { name, process, region, reason, afterMs } };
  }
  if (unhealthy[0] !== undefined)
    return blame('failed', unhealthy[0], records.reports.get(unhealthy[0])?.reason ?? 'it is unhealthy');
  // However many may disappear, one instance must remain to give evidence.
  const tolerated = Math.min(amountOf(start.tolerate, selected, Math.floor), selected - 1);
  if (vanished[0] !== undefined && vanished.length > tolerated) return blame('missing', vanished[0], 'it disappeared');
  if (lost[0] !== undefined && gone > tolerated)
    return isOverdue ? blame('missing', lost[0], 'its region does not confirm writes') : { kind: 'waiting', tally };
  if (pending[0] !== undefined && isOverdue)
    return blame('missing', pending[0], `it did not report healthy within the deadline of ${start.deadlineMs} ms`);
  return { kind: pending.length === 0 && healthy.length > 0 ? 'passed' : 'waiting', tally };
}

type Group = 'healthy' | 'pending' | 'unhealthy' | 'vanished' | 'lost';

function groupSelected(
  records: RolloutRecords,
  start: StartRecord,
  reachable: ReadonlySet<string> | null,
): Record<Group, string[]> {
  const groups: Record<Group, string[]> = { healthy: [], pending: [], unhealthy: [], vanished: [], lost: [] };
  const groupOf = (process: string): Group => {
    const report = records.reports.get(process);
    if (report === undefined) return 'vanished';
    const state = report.rollout === start.id ? report.state : 'baking';
    if (state === 'unhealthy') return state;
    if (reachable?.has(report.region) === false) return 'lost';
    return state === 'healthy' ? state : 'pending';
  };
  for (const process of records.selected(start)) groups[groupOf(process)].push(process);
  return groups;
}

/** The stored values of a candidate's keys. A key that does not exist has no entry. */
export interface StoredKeys {
  readonly region: string | null;
  readonly values: ReadonlyMap<string, Stored>;
}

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
