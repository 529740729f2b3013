import type { RegionStatus } from '@skerry/api';

type PartitionStatus = RegionStatus['partitions'][number];

/** A region's status as JSON shows it. Where `lagKnown` is false, `lagMs` is 0 although the lag may be any. */
export type RegionStatusWithLag = Omit<RegionStatus, 'partitions'> & {
  readonly partitions: readonly (PartitionStatus & { readonly lagKnown: boolean })[];
};

/** A region that is not up may have written anything since its last heartbeat, so only entries that are known to wait show its lag. */
export function isLagKnown(state: RegionStatus['state'], { head, applied }: PartitionStatus): boolean {
  return state === 'self' || state === 'up' || head > applied;
}

export function withLagKnown(status: RegionStatus): RegionStatusWithLag {
  const partitions = status.partitions.map((one) => ({ ...one, lagKnown: isLagKnown(status.state, one) }));
  return { ...status, partitions };
}
