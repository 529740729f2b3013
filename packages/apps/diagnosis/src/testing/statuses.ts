import { emptyCluster, idOf, told, type Cluster } from '../cluster.ts';
import type { NodeStatus, PartitionStatus, RegionStatus } from '../status.ts';

/** The number of nodes in each region. For example, `a: 3` means the nodes a-1, a-2 and a-3. */
export type Shape = Readonly<Record<string, number>>;

export function nodesOf(shape: Shape): string[] {
  return Object.entries(shape).flatMap(([region, count]) => namesOf(region, count));
}

function namesOf(region: string, count: number): string[] {
  return Array.from({ length: count }, (_, i) => `${region}-${i + 1}`);
}

export function regionNameOf(node: string): string {
  return node.replace(/-\d+$/, '');
}

/** The status of a healthy node. The first node of each region leads. */
export function statusOf(shape: Shape, node: string, change: Partial<NodeStatus> = {}): NodeStatus {
  const region = regionNameOf(node);
  const members = namesOf(region, shape[region] ?? 0);
  return {
    node,
    region,
    cluster: 'test',
    version: '1',
    uptimeSeconds: 60,
    stopping: false,
    notReady: null,
    clients: 0,
    connectedPeers: members.filter((name) => name !== node),
    cut: [],
    cutRegions: [],
    faultInjection: true,
    storageFull: false,
    storagePendingMs: 0,
    partitions: [partitionOf(node, members)],
    regions: Object.entries(shape).map(([name, count]) => regionOf({ name, count, self: name === region })),
    votingRegions: {
      version: 1,
      voters: Object.keys(shape).map((name) => ({ region: name, counts: true })),
      pending: null,
    },
    ...change,
  };
}

export function partitionOf(
  node: string,
  members: readonly string[],
  change: Partial<PartitionStatus> = {},
): PartitionStatus {
  const leader = members[0] ?? node;
  return {
    partition: 0,
    role: leader === node ? 'leader' : 'follower',
    term: 2,
    leader,
    commit: 10,
    applied: 10,
    pending: 0,
    voters: members,
    learners: [],
    quorum: true,
    ...change,
  };
}

export function regionOf(
  { name, count, self }: { readonly name: string; readonly count: number; readonly self: boolean },
  change: Partial<RegionStatus> = {},
): RegionStatus {
  return {
    region: name,
    state: self ? 'self' : 'up',
    nodes: namesOf(name, count).map((node) => ({ node, clientUrl: `ws://${node}:1`, adminUrl: `http://${node}:2` })),
    ...(self ? { synchronized: true } : { unconfirmed: { writes: 0, oldestMs: 0 } }),
    clockOffsetMs: self ? 0 : 3,
    ...change,
  };
}

/**
 * Builds a cluster in which every node has reported its status, and the first node serves the console. `change`
 * overrides status fields by node name.
 */
export function clusterOf(shape: Shape, change: Readonly<Record<string, Partial<NodeStatus>>> = {}): Cluster {
  return nodesOf(shape).reduce(
    (cluster, node, i) =>
      told(cluster, { kind: 'answered', status: statusOf(shape, node, change[node]), isHost: i === 0 }),
    emptyCluster,
  );
}

export function silence(cluster: Cluster, ...nodes: readonly string[]): Cluster {
  return nodes.reduce(
    (state, node) => told(state, { kind: 'silent', id: idOf({ region: regionNameOf(node), node }), atMs: 1_000 }),
    cluster,
  );
}
