import { anyRegion, inInterval, isEmptyInterval, prefixEnd, type KeyInterval } from '@skerry/api';
import type { Machine } from '../../machine.ts';
import type { Rejection } from '../../result.ts';
import { claimOn, isAccepting, lockRegionOf, mergeRules, ruleFor, type LockRecord, type LockRule } from './record.ts';
import { otherRecords, ownRecord, peersOf } from './stored.ts';

/**
 * The reason why this region must reject a guarded write (one with a condition, lease or session) to these keys, or
 * null if it may apply the write. Call it when the write is applied.
 */
export function refusalOfGuardedWrite(machine: Machine, intervals: readonly KeyInterval[]): Rejection | null {
  if (intervals.length === 0 || machine.header.regions.size === 0) return null;
  const own = ownRecord(machine) ?? { rules: [] };
  const unclaimed = sampleKeys(intervals, own.rules).filter((key) => !isAccepting(claimOn(own, key)));
  if (unclaimed.length === 0) return null;
  const others = otherRecords(machine);
  const rules = mergeRules([own.rules, ...others.map((other) => other.rules)]);
  const isOnlyRegion = peersOf(machine).length === 0;
  const key = unclaimed.find((one) => !isOnlyRegion || lockRegionOf(rules, one) !== null);
  if (key === undefined) return null;
  return { kind: 'rejected', code: 'WRONG_LOCK_REGION', detail: rejectionDetail(machine, key, { rules, others }) };
}

/** A key from each stretch of the intervals in which the longest matching prefix does not change. */
function sampleKeys(intervals: readonly KeyInterval[], rules: readonly LockRule[]): string[] {
  const starts = intervals.flatMap((interval) => (isEmptyInterval(interval) ? [] : [interval.key]));
  const ranges = intervals.filter(({ end }) => end !== undefined);
  if (ranges.length === 0) return starts;
  const boundaries = rules.flatMap(({ prefix }) => [prefix, prefixEnd(prefix) ?? prefix]);
  return [...starts, ...boundaries.filter((border) => ranges.some((range) => inInterval(border, range)))];
}

function rejectionDetail(
  machine: Machine,
  key: string,
  { rules, others }: { readonly rules: readonly LockRule[]; readonly others: readonly LockRecord[] },
): string {
  const { own } = machine.regions;
  const rule = ruleFor(rules, key);
  const rejected = `${own} rejects conditions, leases and sessions on the key ${JSON.stringify(key)}`;
  if (rule?.region == null)
    return `${rejected}, because the key has no lock region. To assign one, run: ${setCommand(directoryOf(key), own)}`;
  const { prefix, region } = rule;
  if (region === own || region === anyRegion) {
    const peers = peersOf(machine);
    const holder = others.find((other) => peers.includes(other.region) && claimOn(other, key) === 'exclusive');
    const current = holder === undefined ? '' : `is still ${holder.region}, and `;
    return `${rejected} for now: its lock region ${current}will be ${region} once the rule is in effect. To see what it waits for, run: skerry lock-region ls`;
  }
  const command = setCommand(prefix, own);
  const because = `${rejected}, because its lock region is ${region}`;
  if (machine.header.regions.get(region)?.evicted === true)
    return `${because}, which is evicted. To reassign the prefix, run: ${command}`;
  const isClaimed = others.some((other) => other.region === region && claimOn(other, key) === 'exclusive');
  const pending = isClaimed ? '' : ', which has not confirmed the rule yet (see skerry lock-region ls)';
  return `${because}${pending}. Send the request there, or move the prefix: ${command} --home ${region}`;
}

/** The key up to its last slash, or all of it if it has none. */
function directoryOf(key: string): string {
  return key.slice(0, key.lastIndexOf('/') + 1) || key;
}

function setCommand(prefix: string, region: string): string {
  const isPlain = /^[\w./][\w./-]*$/.test(prefix);
  return `skerry lock-region set ${isPlain ? prefix : `'${prefix.replaceAll("'", String.raw`'\''`)}'`} ${region}`;
}
