import type { NodeId } from '@skerry/base';
import type { NodeStatus } from '@skerry/replica';
import type { Presence } from './presence.ts';

type PartitionStatus = Pick<
  NodeStatus['partitions'][number],
  'partition' | 'leader' | 'quorum' | 'voters' | 'learners'
>;

/** One node's view of its region. */
export interface RegionView {
  readonly node: NodeId;
  /** All members, including this node. */
  readonly members: readonly NodeId[];
  /** The connected members. The value is null if the member has not reported its presence yet. */
  readonly peers: ReadonlyMap<NodeId, Presence | null>;
  readonly partitions: readonly PartitionStatus[];
  /** The `replication` setting. Zero means a replica on every member. */
  readonly replication: number;
}

/**
 * The members that this node has yet to connect to. Empty if no peer has more connections than this node: the missing members are then
 * down, and waiting for them would keep a working region unready.
 */
export function missingLinks({ node, members, peers }: RegionView): NodeId[] {
  const isBehindPeer = [...peers.values()].some((presence) => (presence?.links ?? members.length - 1) > peers.size);
  return isBehindPeer ? members.filter((member) => member !== node && !peers.has(member)) : [];
}

/** The partitions that are short of voters until this node is promoted. */
export function awaitedPromotions(view: RegionView): number[] {
  return view.partitions
    .filter((status) => status.learners.includes(view.node) && status.voters.length < replicaCount(view, status))
    .map(({ partition }) => partition);
}

export function hasEveryQuorum({ partitions }: RegionView): boolean {
  return partitions.length > 0 && partitions.every(({ leader, quorum }) => leader !== null && quorum);
}

/** The partitions that have a quorum now, would lose it without this node, and could do without it if all their replicas were healthy. */
export function partitionsNeedingThisNode(view: RegionView): number[] {
  const { node, peers } = view;
  // When every node is stopping, the operator is shutting the region down.
  if ([...peers.values()].every((presence) => presence?.phase === 'stopping')) return [];
  const staysAvailable = (voter: NodeId): boolean => {
    if (!peers.has(voter)) return false;
    const phase = peers.get(voter)?.phase ?? 'starting';
    // Of several stopping nodes, the one with the highest name goes first, and the others wait for it.
    return phase === 'serving' || (phase === 'stopping' && voter < node);
  };
  return view.partitions
    .filter((status) => {
      const { voters } = status;
      const hasMajority = 2 * voters.filter((voter) => voter === node || peers.has(voter)).length > voters.length;
      const keepsMajority = 2 * voters.filter(staysAvailable).length > voters.length;
      return voters.includes(node) && replicaCount(view, status) >= 3 && hasMajority && !keepsMajority;
    })
    .map(({ partition }) => partition);
}

/**
 * Whether every partition has a leader and a connected majority of voters without `lost`. Such a majority has every committed entry,
 * so replacing that member loses nothing.
 */
export function canRebuild(view: RegionView, lost: NodeId): boolean {
  const isHealthy = (voter: NodeId): boolean => voter !== lost && (voter === view.node || view.peers.has(voter));
  return (
    hasEveryQuorum(view) &&
    view.partitions.every(
      ({ leader, voters }) => leader !== lost && 2 * voters.filter(isHealthy).length > voters.length,
    )
  );
}

function replicaCount({ members, replication }: RegionView, { partition }: PartitionStatus): number {
  return partition === 0 || replication === 0 ? members.length : Math.min(replication, members.length);
}
