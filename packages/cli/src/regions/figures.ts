import type { RegionStatus } from '@skerry/protocol';

/** Known writes of the other region that this region has not applied. */
export function behind({ partitions }: RegionStatus): number {
  return partitions.reduce((sum, { head, applied }) => sum + Math.max(0, head - applied), 0);
}

/**
 * Writes of this region that the other region has not confirmed, or null if unknown. A 0.2 node counts only the
 * partitions that it hosts.
 */
export function unconfirmedWrites({ unconfirmed, partitions }: RegionStatus): number | null {
  if (unconfirmed !== undefined) return unconfirmed.writes;
  return partitions.reduce((sum, { unacknowledged }) => sum + unacknowledged, 0);
}

export function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(3)}s`;
}

/** How long this region has been behind the other region, in the partition that lags most. */
export function lagMs({ partitions }: RegionStatus): number {
  return Math.max(0, ...partitions.map((partition) => partition.lagMs));
}
