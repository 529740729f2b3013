import { compareVersions, type Version } from '../version.ts';
import type { Violation } from './facts.ts';

/**
 * One version of a key, as observed by a watch, a region log or a series of reads. Each write must have a unique value,
 * which identifies it in place of its dot or client sequence number. Versions must be committed. Records of several
 * observers can be combined if they observed the same region.
 */
export interface VersionRecord {
  readonly observer: string;
  readonly key: string;
  /** Null means a delete. The checker cannot distinguish one delete from another. */
  readonly value: string | null;
  readonly version: Version;
}

/**
 * Checks I7: each write takes effect once. For an observer, each value has one version and each version has one value.
 */
export function checkAppliedOnce(records: readonly VersionRecord[]): Violation[] {
  const violations: Violation[] = [];
  const versionOf = new Map<string, VersionRecord>();
  const valueOf = new Map<string, VersionRecord>();
  for (const record of records) {
    const { key, value, version } = record;
    const sameVersion = remember(valueOf, JSON.stringify([key, version]), record);
    if (sameVersion.value !== value) {
      violations.push({
        invariant: 'I7',
        key,
        message: `version ${version} was seen as ${JSON.stringify(sameVersion.value)} by ${sameVersion.observer} and as ${JSON.stringify(value)} by ${record.observer}`,
      });
    }
    if (value === null) continue;
    const sameValue = remember(versionOf, JSON.stringify([key, value]), record);
    if (compareVersions(sameValue.version, version) !== 0) {
      violations.push({
        invariant: 'I7',
        key,
        message: `${JSON.stringify(value)} was applied twice: ${sameValue.observer} saw it @${sameValue.version}, and ${record.observer} saw it @${version}`,
      });
    }
  }
  return violations;
}

/** A write of a unique value, and its outcome. */
export interface PromotedWrite {
  readonly key: string;
  readonly value: string;
  /** The version that the write's receipt reported, or null if it is unknown. */
  readonly version: Version | null;
}

/** One committed change of a region. */
export interface CommittedChange {
  readonly key: string;
  readonly value: string | null;
  readonly version: Version;
  /** The change's index in the Raft log. */
  readonly index: number;
}

/** Checks I7 in a region's log: each write is committed at most once, with the version that its receipt reports. */
export function checkCommittedOnce(
  writes: readonly PromotedWrite[],
  committed: readonly CommittedChange[],
): Violation[] {
  const changes = new Map<string, CommittedChange[]>();
  for (const change of committed) {
    const name = `${change.key}=${change.value}`;
    const others = changes.get(name);
    if (others === undefined) changes.set(name, [change]);
    else others.push(change);
  }
  const violations: Violation[] = [];
  for (const { key, value, version } of writes) {
    const found = changes.get(`${key}=${value}`) ?? [];
    if (found.length > 1) {
      const places = found.map(({ index }) => index).join(', ');
      violations.push({
        invariant: 'I7',
        key,
        message: `${key}=${value} was committed ${found.length} times, at ${places}`,
      });
    }
    if (version !== null && found[0] !== undefined && found[0].version !== version)
      violations.push({
        invariant: 'I7',
        key,
        message: `the receipt of ${key}=${value} has version ${version}, but the log has ${found[0].version}`,
      });
  }
  return violations;
}

/** One increment of a counter, negative ones included. */
export interface Addition {
  readonly key: string;
  readonly amount: number;
  readonly outcome: 'applied' | 'noEffect' | 'undecided';
}

/**
 * Checks I7 for counters: the total includes each applied increment once, and each undecided increment at most once.
 */
export function checkCounterTotals(additions: readonly Addition[], totals: ReadonlyMap<string, number>): Violation[] {
  const violations: Violation[] = [];
  for (const key of new Set([...additions.map((addition) => addition.key), ...totals.keys()])) {
    const total = totals.get(key) ?? 0;
    const { min, max } = possibleTotals(additions.filter((addition) => addition.key === key));
    if (total >= min && total <= max) continue;
    const wanted = min === max ? `${min}` : `${min} to ${max}`;
    violations.push({ invariant: 'I7', key, message: `the counter is ${total}, but its increments total ${wanted}` });
  }
  return violations;
}

function possibleTotals(additions: readonly Addition[]): { min: number; max: number } {
  const range = { min: 0, max: 0 };
  for (const { amount, outcome } of additions) {
    if (outcome === 'noEffect') continue;
    if (outcome === 'applied' || amount < 0) range.min += amount;
    if (outcome === 'applied' || amount > 0) range.max += amount;
  }
  return range;
}

function remember<Key, Value>(map: Map<Key, Value>, key: Key, value: Value): Value {
  const known = map.get(key);
  if (known !== undefined) return known;
  map.set(key, value);
  return value;
}
