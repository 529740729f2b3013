import type { NodeStatus } from '@skerry/protocol';

/** Replication normally takes one round trip, so a write that has waited for longer than this suggests a problem. */
export const lagMsMax = 5_000;

/** A node without a quorum, or with a halted replica, gets no heartbeats, so it reports every other region as down. */
export function seesOtherRegions({ partitions }: Pick<NodeStatus, 'partitions'>): boolean {
  return partitions.every(({ quorum, role }) => quorum && role !== 'halted');
}
