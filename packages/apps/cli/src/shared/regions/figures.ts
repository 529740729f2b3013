import type { RegionStatus } from '@skerry/protocol';

/** Known writes of the other region that this region has not applied. */
export function behind({ partitions }: RegionStatus): number {
  return partitions.reduce((sum, { head, applied }) => sum + Math.max(0, head - applied), 0);
}

export function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(3)}s`;
}

/** How long this region has been behind the other region, in the partition that lags most. */
export function lagMs({ partitions }: RegionStatus): number {
  return Math.max(0, ...partitions.map((partition) => partition.lagMs ?? 0));
}
