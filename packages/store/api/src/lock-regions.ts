import type { RegionId } from '@skerry/base';

/** A special lock region that lets every region accept guarded writes, without mutual exclusion between regions. */
export const anyRegion = 'any';

/** The most prefixes that can have a lock-region rule. A prefix whose rule was removed still counts. */
export const lockRulesMax = 256;

export type LockRegionOperation =
  /** Returns the rules, as this region's quorum knows them. */
  | { readonly kind: 'lockRegions' }
  /** `region` is a region's name or `any`, and null removes the rule. The response does not wait until the change is in effect. */
  | { readonly kind: 'setLockRegion'; readonly prefix: string; readonly region: RegionId | null };

/** A rule that names the region in which the etcd and Consul APIs accept guarded writes for the keys under a prefix. */
export interface LockRegionRule {
  readonly prefix: string;
  /** A region's name or `any`; null: the rule was removed, and the removal is not in effect yet. */
  readonly region: RegionId | null;
  /** The regions that accept guarded writes under the prefix now, as far as the responding region knows. */
  readonly acceptedIn: readonly RegionId[];
  /** Why the rule is not in effect yet, or null if it is. */
  readonly pending: string | null;
}

export interface LockRegionsAnswer {
  readonly kind: 'lockRegions';
  /** Sorted by prefix. */
  readonly rules: readonly LockRegionRule[];
}
