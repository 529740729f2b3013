import type { NodeId } from '@skerry/base';
import { roomPerByte, inTransitBytesMax } from '../store/room.ts';
import type { ReplicaContext } from './replica-context.ts';

interface Group extends Pick<ReplicaContext, 'nodeContext'> {
  readonly config: { readonly voters: readonly NodeId[] };
}

/** The reachable voters whose disk is full. */
export function fullVoters({ nodeContext, config }: Group): NodeId[] {
  return config.voters.filter((node) =>
    node === nodeContext.options.node
      ? nodeContext.storageFull
      : nodeContext.peersFull.has(node) && nodeContext.connected.has(node),
  );
}

/**
 * True if a commit would need the reserve of some voter's disk. A full minority does not count, because the others
 * commit without it.
 */
export function isPartitionFull(group: Group): boolean {
  const { nodeContext, config } = group;
  if (!nodeContext.storageFull && nodeContext.peersFull.size === 0) return false;
  const fullCount = fullVoters(group).length;
  const reachable = config.voters.filter(
    (node) => node === nodeContext.options.node || nodeContext.connected.has(node),
  );
  return fullCount > 0 && 2 * (reachable.length - fullCount) <= config.voters.length;
}

/**
 * The bytes that one partition may have proposed without knowing whether they fit. They are stored even if the disk turns
 * out to be full, and must then leave most of its reserve for deletes.
 */
export function uncheckedBytesMax({ nodeContext: { rooms, slices }, config }: Group): number {
  return Math.max(1, rooms.ofMajority(config.voters).reserveBytes / roomPerByte / slices.count);
}

/**
 * A node sends the leader no further writes of its clients while this many bytes are in flight. Every voter may do the same
 * for every partition. The limit grows with the free space, so it slows only a region whose disks are nearly full.
 */
export function sentBytesMax({ nodeContext: { rooms, slices }, config: { voters } }: Group): number {
  return Math.max(1, inTransitBytesMax(rooms.ofMajority(voters)) / slices.count / Math.max(1, voters.length));
}

/** A pending write is promoted even on a full disk, and then takes its space again as a value and in two logs. */
const roomPerPendingByte = 3;

/**
 * The bytes of pending writes that one node may hold in all partitions together, so that the region has the space to promote
 * them. Voters that are cut off from each other may each collect as much.
 */
export function promotableBytes({ nodeContext, config: { voters } }: Group): number {
  const { reserveBytes, spareBytes } = nodeContext.rooms.ofMajority(voters);
  return Math.max(1, (reserveBytes / roomPerByte + spareBytes / roomPerPendingByte) / Math.max(1, voters.length));
}

export const fullRegionDetail =
  'the disks of this region are full, so it accepts only deletes and renewals; skerry status shows how to free space';

/** Says why this node refuses a new write for lack of space. Null if it accepts the write. */
export function spaceRefusalOf(group: Group, { needsSpace }: { readonly needsSpace: boolean }): string | null {
  const { storageFull, storageStalled } = group.nodeContext;
  if (storageStalled)
    return 'the disk of this node is full, and its reserve is used up; use another node, or free space';
  if (!needsSpace) return null;
  if (isPartitionFull(group)) return fullRegionDetail;
  return storageFull ? 'the disk of this node is full; use another node, or free space' : null;
}
