import { compareText, type RegionId } from '@skerry/base';
import { anyRegion } from '@skerry/api';
import type { Positions } from '../region-record.ts';
import {
  claimOn,
  isAccepting,
  lockRegionOf,
  longestMatch,
  mergeRules,
  sameRules,
  type Claim,
  type ClaimedRule,
  type Incarnation,
  type LockRecord,
  type LockRule,
} from './record.ts';

/*
 * How regions agree on which of them accepts guarded writes (docs/internals/replication.md). Rules only specify the
 * desired region. A region accepts the writes while it has a claim, and it derives its claims from the records of the
 * other regions, which may be arbitrarily late.
 *
 * A region takes a claim only when every other region's record has exactly its rules and no conflicting claim. Rules
 * only grow, so such a record stays true: its region can claim those keys again only under later rules, and then needs
 * this region's record to show them.
 */

/** The inputs from which a region computes its next record. */
export interface ClaimView {
  /** All stored records but the region's current one. */
  readonly records: readonly LockRecord[];
  /** The other regions, without the evicted ones. */
  readonly peers: readonly RegionId[];
  readonly isEvicted: (region: RegionId) => boolean;
  readonly hasApplied: (positions: Positions) => boolean;
  /** True if a lease of this region may hold a key under `prefix` that `includes` accepts. `frontEnd` leaves out native leases. */
  readonly hasLeases: (kind: 'all' | 'frontEnd', prefix: string, includes: (key: string) => boolean) => boolean;
}

/** The facts of one step that all rules share. */
interface Step {
  readonly own: LockRecord;
  readonly view: ClaimView;
  /** The records of the peers. A region that was rebuilt has two until it deletes the earlier one. */
  readonly others: readonly LockRecord[];
  /** The records in `others` that have the same rules as `own`. */
  readonly inAgreement: readonly LockRecord[];
  /** Every peer has the same rules, and knows the same incarnations. */
  readonly isUnanimous: boolean;
}

/** The region's next record. Its `positions` are those of `own`. */
export function nextRecord(own: LockRecord, view: ClaimView): LockRecord {
  const merged = mergeRules([own.rules, ...view.records.map(({ rules }) => rules)]);
  // Another region may have taken a claim under the rules that arrive now, so no successor may skip the agreement any more.
  const rules = sameRules(merged, own.rules)
    ? own.rules
    : withRules(own, merged, view).map((rule) => ({ ...rule, successor: null }));
  const others = view.records.filter(({ region }) => view.peers.includes(region));
  const knows = [own, ...others]
    .map(({ region, origin }) => ({ region, origin }))
    .sort((a, b) => compareText(a.region, b.region) || a.origin - b.origin);
  const isMembershipAgreed =
    view.peers.every((peer) => others.some(({ region }) => region === peer)) &&
    others.every((other) => incarnationsText(other.knows, view) === incarnationsText(knows, view));
  const inAgreement = others.filter((other) => sameRules(other.rules, rules));
  const next = { ...own, rules, knows, isAdmitted: own.isAdmitted || isMembershipAgreed };
  const step = {
    own: next,
    view,
    others,
    inAgreement,
    isUnanimous: isMembershipAgreed && inAgreement.length === others.length,
  };
  return { ...next, rules: rules.map((rule) => ({ ...rule, claim: nextClaim(rule, step) })) };
}

/** The record after an operator of this region has set or removed a rule. The caller has checked that the change is allowed. */
export function withRule(own: LockRecord, change: Pick<LockRule, 'prefix' | 'region'>, view: ClaimView): LockRecord {
  const before = own.rules.find(({ prefix }) => prefix === change.prefix);
  const changed = { ...change, version: (before?.version ?? 0) + 1, author: own.origin };
  const isHandover = before !== undefined && before.region !== null;
  const merged = mergeRules([own.rules, [changed]]);
  const rules = withRules(own, merged, view).map((rule): ClaimedRule => {
    const region = lockRegionOf(merged, rule.prefix);
    if (region === lockRegionOf(own.rules, rule.prefix)) return rule;
    const [successor, second] = view.records.filter((other) => other.region === region);
    const isDirect = isHandover && rule.claim === 'exclusive' && successor !== undefined && second === undefined;
    return isDirect && view.peers.includes(successor.region)
      ? { ...rule, claim: 'none', successor: successor.origin }
      : { ...rule, successor: null };
  });
  return nextRecord({ ...own, rules }, view);
}

/** Carries the region's claims over to later rules. A new prefix inherits the claim on its keys. */
function withRules(own: LockRecord, rules: readonly LockRule[], view: ClaimView): ClaimedRule[] {
  return rules.map(({ prefix, region, version, author }) => {
    const before = longestMatch(own.rules, prefix);
    const claim = before?.claim ?? 'none';
    // Without a rule, the region accepted guarded writes for as long as it was the only one.
    const isDraining =
      claim === 'none' && lockRegionOf(own.rules, prefix) === null && hasLeases('frontEnd', prefix, { rules, view });
    const successor = before?.prefix === prefix ? before.successor : null;
    return { prefix, region, version, author, claim: isDraining ? 'draining' : claim, successor };
  });
}

function nextClaim({ prefix, claim }: ClaimedRule, step: Step): Claim {
  const { own, view, inAgreement, isUnanimous } = step;
  const region = lockRegionOf(own.rules, prefix);
  const wanted = region === own.region ? 'exclusive' : region === anyRegion ? 'shared' : 'none';
  const leases = { rules: own.rules, view };
  if (isAccepting(claim) && wanted !== 'exclusive') {
    // Only the eviction of a live region leads to conflicting claims. The region that the rule does not name yields
    // immediately.
    if (inAgreement.some((other) => isConflict(claim, claimOn(other, prefix)))) return 'draining';
    // The region keeps serving until the rule can take effect, and until no lock that it granted is held.
    const hasNextOwner = region === null || wanted === 'shared' || view.peers.includes(region);
    return claim !== wanted && isUnanimous && hasNextOwner && !hasLeases('all', prefix, leases) ? wanted : claim;
  }
  if (wanted !== 'none' && wanted !== claim && mayClaim(wanted, prefix, step)) return wanted;
  return claim === 'draining' && !hasLeases('frontEnd', prefix, leases) ? 'none' : claim;
}

function mayClaim(wanted: Claim, prefix: string, { own, view, others, inAgreement, isUnanimous }: Step): boolean {
  // Anti-entropy transfers keys in key order, so a record can arrive before the writes that preceded it.
  const isCaughtUp = ({ positions }: LockRecord): boolean => view.hasApplied(positions);
  const isFree = (claim: Claim): boolean => (wanted === 'exclusive' ? claim === 'none' : claim !== 'exclusive');
  if (isUnanimous && others.every((other) => isFree(claimOn(other, prefix)) && isCaughtUp(other))) return true;
  // The predecessor had the only claim, so its record suffices, unless that region has been rebuilt since.
  const predecessor = inAgreement.find((other) => longestMatch(other.rules, prefix)?.successor === own.origin);
  if (predecessor === undefined || wanted !== 'exclusive' || !own.isAdmitted) return false;
  return (
    others.every((other) => other === predecessor || other.region !== predecessor.region) && isCaughtUp(predecessor)
  );
}

function isConflict(a: Claim, b: Claim): boolean {
  return isAccepting(a) && isAccepting(b) && (a === 'exclusive' || b === 'exclusive');
}

function hasLeases(
  kind: Parameters<ClaimView['hasLeases']>[0],
  prefix: string,
  { rules, view }: { readonly rules: readonly LockRule[]; readonly view: ClaimView },
): boolean {
  return view.hasLeases(kind, prefix, (key) => longestMatch(rules, key)?.prefix === prefix);
}

/**
 * The incarnations as a comparable string, without evicted regions. Eviction is unilateral, so another region may still
 * list a region that this one has evicted.
 */
function incarnationsText(incarnations: readonly Incarnation[], { isEvicted }: ClaimView): string {
  return incarnations.flatMap(({ region, origin }) => (isEvicted(region) ? [] : [`${region}/${origin}`])).join();
}
