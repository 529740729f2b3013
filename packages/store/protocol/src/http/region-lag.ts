import type { RegionStatus } from '@skerry/api';

type PartitionStatus = RegionStatus['partitions'][number];

/** The JSON form of a region's status. If `lagKnown` is false, `lagMs` is null. */
export type RegionStatusWithLag = Omit<RegionStatus, 'partitions'> & {
  readonly partitions: readonly (PartitionStatus & { readonly lagKnown: boolean })[];
};

/**
 * A region that is not up may have accepted writes since its last heartbeat. Its lag is therefore known only if some of
 * its entries are known to be unapplied.
 */
export function isLagKnown(state: RegionStatus['state'], { head, applied }: PartitionStatus): boolean {
  return state === 'self' || state === 'up' || head > applied;
}

export function withLagKnown(status: RegionStatus): RegionStatusWithLag {
  const partitions = status.partitions.map((one) => {
    const lagKnown = isLagKnown(status.state, one);
    return { ...one, lagMs: lagKnown ? one.lagMs : null, lagKnown };
  });
  return { ...status, partitions };
}
