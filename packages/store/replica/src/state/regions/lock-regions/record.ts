import { compareText, type RegionId, type ReplicaId } from '@skerry/base';
import {
  bool,
  count,
  list,
  oneOf,
  optional,
  record,
  region,
  replica,
  text,
  type Field,
} from '../../encoding/record.ts';
import { positionsLayout, type Positions } from '../region-record.ts';

/** An operator's assignment of a prefix. Of two rules for one prefix, all regions keep the same one (see {@link compareRules}). */
export interface LockRule {
  readonly prefix: string;
  /** A region or `any`. null: the rule was removed, so the next shorter one applies. */
  readonly region: RegionId | null;
  /** Counts the changes of this prefix. */
  readonly version: number;
  /** The log of the region that made the change. */
  readonly author: ReplicaId;
}

/**
 * What a region may do with the keys whose longest matching prefix is that of one rule.
 *
 * - `none`: it rejects guarded writes.
 * - `draining`: it rejects them, but locks that it has granted are still held.
 * - `shared`: it accepts them, as other regions may.
 * - `exclusive`: it accepts them, and no other region does.
 */
export type Claim = (typeof claims)[number];
const claims = ['none', 'draining', 'shared', 'exclusive'] as const;

export interface ClaimedRule extends LockRule {
  readonly claim: Claim;
  /** The region has passed its exclusive claim directly to this incarnation of the rule's region. */
  readonly successor: ReplicaId | null;
}

/** A region with the name of its log, which changes when the region is rebuilt or restored. */
export interface Incarnation {
  readonly region: RegionId;
  readonly origin: ReplicaId;
}

/**
 * The lock-region state that one incarnation of a region has committed. No other incarnation changes it, so merges
 * never conflict.
 */
export interface LockRecord extends Incarnation {
  /** Every rule that the region has seen, sorted by prefix. A rule is only ever replaced by a higher one. */
  readonly rules: readonly ClaimedRule[];
  /** The incarnations whose records the region has seen, its own included and those of evicted regions left out. */
  readonly knows: readonly Incarnation[];
  /** All regions have known this incarnation at some time, so none of them takes a claim without its consent. */
  readonly isAdmitted: boolean;
  /**
   * The log positions that the region had applied when it wrote the record. They cover every guarded write under a
   * claim that it has given up.
   */
  readonly positions: Positions;
}

export const lockRecordLayout: Field<LockRecord> = record<LockRecord>({
  region,
  origin: replica,
  rules: list(
    record<ClaimedRule>({
      prefix: text,
      region: optional(region),
      version: count,
      author: replica,
      claim: oneOf('claim', claims),
      successor: optional(replica),
    }),
  ),
  knows: list(record<Incarnation>({ region, origin: replica })),
  isAdmitted: bool,
  positions: positionsLayout,
});

export function blankRecord({ region: name, origin }: Incarnation): LockRecord {
  return { region: name, origin, rules: [], knows: [], isAdmitted: false, positions: new Map() };
}

/** Orders the rules of one prefix. */
export function compareRules(a: LockRule, b: LockRule): number {
  return a.version - b.version || a.author - b.author || compareText(a.region ?? '', b.region ?? '');
}

/** The highest rule of each prefix, sorted by prefix. */
export function mergeRules(tables: readonly (readonly LockRule[])[]): LockRule[] {
  const merged = new Map<string, LockRule>();
  for (const rule of tables.flat()) {
    const known = merged.get(rule.prefix);
    if (known === undefined || compareRules(rule, known) > 0) merged.set(rule.prefix, rule);
  }
  return [...merged.values()].sort((a, b) => compareText(a.prefix, b.prefix));
}

export function sameRules(a: readonly LockRule[], b: readonly LockRule[]): boolean {
  return (
    a.length === b.length &&
    a.every((rule, at) => rule.prefix === b[at]?.prefix && compareRules(rule, b[at] as LockRule) === 0)
  );
}

/** The rule with the longest prefix of `key`, even if it was removed. Claims are kept by these rules. */
export function longestMatch<Rule extends LockRule>(rules: readonly Rule[], key: string): Rule | undefined {
  return rules.findLast(({ prefix }) => key.startsWith(prefix));
}

/** The rule that applies to `key`. */
export function ruleFor<Rule extends LockRule>(rules: readonly Rule[], key: string): Rule | undefined {
  return rules.findLast((rule) => rule.region !== null && key.startsWith(rule.prefix));
}

/** The region that the rules assign to `key`, or `any`; null: no rule applies. */
export function lockRegionOf(rules: readonly LockRule[], key: string): RegionId | null {
  return ruleFor(rules, key)?.region ?? null;
}

export function claimOn({ rules }: Pick<LockRecord, 'rules'>, key: string): Claim {
  return longestMatch(rules, key)?.claim ?? 'none';
}

export function isAccepting(claim: Claim): boolean {
  return claim === 'shared' || claim === 'exclusive';
}
