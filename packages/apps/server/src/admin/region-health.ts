import type { RegionId } from '@skerry/base';
import { isLagKnown } from '@skerry/protocol';
import type { RegionStatus } from '@skerry/replica';

/** The replication status of another region. Counts are summed over all partitions, and ages are the maximum. */
export interface RegionHealth {
  readonly region: RegionId;
  readonly state: RegionStatus['state'];
  /** Present if the region is up, but other regions relay its traffic. */
  readonly indirect?: NonNullable<RegionStatus['indirect']>;
  /** The known entries of the other region's log that this region has not applied. Null if `lagKnown` is false. */
  readonly lagEntries: number | null;
  /** How long the oldest of those entries has been waiting to be applied. */
  readonly lagSeconds: number | null;
  /** False if the region is not up, and none of its entries is known to wait. */
  readonly lagKnown: boolean;
  /** The entries of this region's log that the other region has not acknowledged. */
  readonly unacknowledgedEntries: number;
  /**
   * The writes that an outage of this region would lose, and the age of the oldest. They are measured against the same
   * acknowledgments as `unacknowledgedEntries`, but are null if unknown, as for an evicted region or a partition
   * without a leader.
   */
  readonly unconfirmedWrites: number | null;
  readonly unconfirmedAgeSeconds: number | null;
  /** How far the other region's clock is ahead of this region's, or null if it has not been measured. */
  readonly clockOffsetSeconds: number | null;
}

const unknown = { writes: null, oldestMs: null };

/**
 * Why this region refuses the calls that depend on the absence of a key, and what to do about it. Null if the region is
 * synchronized.
 */
export function notSynchronized(regions: readonly RegionStatus[]): string | null {
  const own = regions.find(({ state }) => state === 'self');
  if (own?.synchronized !== false) return null;
  const others = regions.filter((one) => one !== own).map(({ region, state }) => `${region} is ${state}`);
  return (
    `region ${own.region} started empty and has not synchronized with another region${others.length === 0 ? '' : ` (${others.join(', ')})`}, ` +
    'so it refuses conditions and consistent reads that find nothing, and marks other responses behind. Restore a link or resolve any refusal that skerry status shows, and wait. Run skerry region declare-first only if no other region has data'
  );
}

/** The health of all other regions. */
export function regionHealth(regions: readonly RegionStatus[]): RegionHealth[] {
  return regions
    .filter(({ state }) => state !== 'self')
    .map(({ region, state, indirect, partitions, clockOffsetMs, unconfirmed: { writes, oldestMs } = unknown }) => ({
      region,
      state,
      ...(indirect !== undefined && { indirect }),
      ...lagOf({ state, partitions }),
      unacknowledgedEntries: partitions.reduce((sum, { unacknowledged }) => sum + unacknowledged, 0),
      unconfirmedWrites: writes,
      unconfirmedAgeSeconds: oldestMs === null ? null : oldestMs / 1_000,
      clockOffsetSeconds: clockOffsetMs === null ? null : clockOffsetMs / 1_000,
    }));
}

function lagOf({
  state,
  partitions,
}: Pick<RegionStatus, 'state' | 'partitions'>): Pick<RegionHealth, 'lagEntries' | 'lagSeconds' | 'lagKnown'> {
  if (!partitions.some((one) => isLagKnown(state, one))) return { lagEntries: null, lagSeconds: null, lagKnown: false };
  return {
    lagEntries: partitions.reduce((sum, { head, applied }) => sum + Math.max(0, head - applied), 0),
    lagSeconds: Math.max(0, ...partitions.map(({ lagMs }) => lagMs ?? 0)) / 1_000,
    lagKnown: true,
  };
}

/** Warnings that need an operator's attention, but do not affect readiness. */
export function healthWarnings(regions: readonly RegionHealth[], maxClockSkewMs: number): string[] {
  const warnings: string[] = [];
  for (const { region, state, indirect, clockOffsetSeconds } of regions) {
    if (state === 'down') warnings.push(`region ${region} is unreachable`);
    if (indirect !== undefined) warnings.push(`region ${region} is reachable only through ${indirect.via.join(', ')}`);
    if (state === 'evicted' || clockOffsetSeconds === null) continue;
    if (Math.abs(clockOffsetSeconds) * 1_000 > maxClockSkewMs) {
      const direction = clockOffsetSeconds > 0 ? 'ahead' : 'behind';
      warnings.push(`the clock of ${region} is ${Math.abs(clockOffsetSeconds)} s ${direction}`);
    }
  }
  return warnings;
}
