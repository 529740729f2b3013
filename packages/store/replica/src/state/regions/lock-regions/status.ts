import { compareText, type RegionId } from '@skerry/base';
import { anyRegion, type LockRegionRule } from '@skerry/api';
import { claimOn, compareRules, isAccepting, lockRegionOf, longestMatch, sameRules, type LockRule } from './record.ts';
import type { LockState } from './stored.ts';

/** The rules for an operator. A removed rule is listed until the removal is in effect. */
export function lockRegionRules(state: LockState): LockRegionRule[] {
  return state.next.rules.map((rule) => statusOf(rule, state)).filter((one) => (one.region ?? one.pending) !== null);
}

function statusOf(rule: LockRule, { stored, next, view }: LockState): LockRegionRule {
  const { prefix } = rule;
  const all = [next.region, ...view.peers].sort(compareText);
  const records = [
    ...(stored === null ? [] : [stored]),
    ...view.records.filter((one) => view.peers.includes(one.region)),
  ];
  const regionsWhere = (test: (record: (typeof records)[number]) => boolean): RegionId[] =>
    all.filter((region) => {
      const own = records.filter((record) => record.region === region);
      return own.length === 1 && own.every(test);
    });
  const acceptedIn = regionsWhere((record) => isAccepting(claimOn(record, prefix)));
  const region = lockRegionOf(next.rules, prefix);
  const wanted = region === anyRegion ? all : region === null ? [] : [region];
  const inEffect = regionsWhere((record) => {
    const known = longestMatch(record.rules, prefix);
    const isCurrent = known?.prefix === prefix && compareRules(known, rule) === 0;
    return isCurrent && known.claim === (region === anyRegion ? 'shared' : 'exclusive');
  });
  const status = { prefix, region: rule.region, acceptedIn };
  if (wanted.length === 0 ? acceptedIn.length === 0 : wanted.every((one) => inEffect.includes(one)))
    return { ...status, pending: null };
  if (region !== null && region !== anyRegion && !all.includes(region))
    return { ...status, pending: `${region} is evicted; assign the prefix to another region` };
  const confirmed = regionsWhere((record) => sameRules(record.rules, next.rules));
  const unconfirmed = all.filter((one) => !confirmed.includes(one));
  if (unconfirmed.length > 0)
    return { ...status, pending: `waiting for ${unconfirmed.join(', ')} to confirm the rule` };
  const holders = regionsWhere((record) =>
    region === anyRegion
      ? claimOn(record, prefix) === 'exclusive'
      : record.region !== region && claimOn(record, prefix) !== 'none',
  );
  const pending =
    holders.length > 0
      ? `waiting for ${holders.join(', ')} to give up the prefix, which requires that no key under it has a lease there`
      : `waiting for ${wanted.filter((one) => !inEffect.includes(one)).join(', ')} to catch up with the other regions`;
  return { ...status, pending };
}
