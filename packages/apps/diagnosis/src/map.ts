import { answers, type Cluster, compareNames, type NodeFact, regionNames, statusesOf } from './cluster.ts';
import type { NodeStatus, PartitionStatus, RegionStatus } from './status.ts';

/** A partition of a region, combined from the reports of its nodes. */
export interface PartitionView {
  readonly partition: number;
  /** Null if no node with a quorum names a leader. */
  readonly leader: string | null;
  readonly term: number;
  readonly commit: number;
  readonly voters: readonly string[];
  readonly learners: readonly string[];
  /** Quorum-less writes that await promotion, on the node that has the most. */
  readonly pending: number;
  /** The progress of each responding node. */
  readonly copies: readonly { readonly node: string; readonly applied: number; readonly role: string }[];
}

/** `hidden`: the node does not respond to this browser, but nothing suggests that it is down. */
export type Presence = 'connecting' | 'up' | 'hidden' | 'down';

export interface NodeView extends NodeFact {
  readonly presence: Presence;
}

export interface RegionView {
  readonly name: string;
  readonly nodes: readonly NodeView[];
  readonly partitions: readonly PartitionView[];
  /** `up` and `leaderless` both mean that some of its nodes respond. */
  readonly state: Presence | 'leaderless';
  /** False if the region started empty and has not caught up with another region. */
  readonly isSynchronized: boolean;
}

/** Replication in one direction. Every figure is null when it is unknown. */
export interface LinkView {
  readonly from: string;
  readonly to: string;
  /** `indirect`: other regions relay the traffic. `cut`: fault injection has broken the link, and nothing relays it. */
  readonly state: 'up' | 'indirect' | 'down' | 'cut' | 'evicted' | 'unknown';
  /** The relays of an indirect link, starting at `from`. */
  readonly via: readonly string[];
  /** True if fault injection has broken the direct link. */
  readonly isInjected: boolean;
  /** The writes of `from` that `to` has not confirmed, and the age of the oldest. */
  readonly unconfirmed: number | null;
  readonly oldestSeconds: number | null;
  /** How far the clock of `from` is ahead of the clock of `to`. */
  readonly clockSeconds: number | null;
}

/** Includes configured regions whose nodes are not known yet, and leaves out evicted regions that do not respond. */
export function regionsOf(cluster: Cluster): RegionView[] {
  const names = new Set(regionNames(cluster));
  for (const { regions } of statusesOf(cluster.nodes))
    for (const { region, state } of regions) if (state !== 'evicted') names.add(region);
  return [...names].toSorted(compareNames).map((name) => regionOf(cluster, name));
}

function regionOf(cluster: Cluster, name: string): RegionView {
  const members = cluster.nodes.filter(({ region }) => region === name);
  const statuses = statusesOf(members);
  const partitions = partitionsOf(statuses);
  const hasLeaders = partitions.length > 0 && partitions.every(({ leader }) => leader !== null);
  const state = statuses.length === 0 ? silentState(cluster, name) : hasLeaders ? 'up' : 'leaderless';
  const connected = new Set(statuses.flatMap(({ connectedPeers }) => connectedPeers));
  const presenceOf = (node: NodeFact): Presence => {
    if (answers(node)) return 'up';
    if (node.silentSinceMs === null || state === 'connecting') return 'connecting';
    return connected.has(node.name) || state === 'hidden' ? 'hidden' : 'down';
  };
  const isSynchronized = reportOf(reporterOf(members), name)?.synchronized !== false;
  return {
    name,
    nodes: members.map((node) => ({ ...node, presence: presenceOf(node) })),
    partitions,
    state,
    isSynchronized,
  };
}

/** Decides between a dead region and a region that only this browser cannot reach. */
function silentState(cluster: Cluster, name: string): Exclude<Presence, 'up'> {
  const members = cluster.nodes.filter(({ region }) => region === name);
  if (members.some(({ silentSinceMs }) => silentSinceMs === null)) return 'connecting';
  // A node without a quorum, or without NATS, reports every other region as down.
  const witnesses = statusesOf(cluster.nodes).filter((status) => hasQuorum(status) && status.nats?.connected !== false);
  const states = witnesses.map((status) => reportOf(status, name)?.state);
  if (states.includes('up')) return 'hidden';
  return states.includes('down') || members.some(({ status }) => status !== null) ? 'down' : 'hidden';
}

export function hasQuorum({ partitions }: NodeStatus): boolean {
  return partitions.length > 0 && partitions.every(({ quorum }) => quorum);
}

/** The role of the node's first replica that is out of service, or null if all are in service. */
export function outOfServiceRole(status: NodeStatus | null): string | null {
  return status?.partitions.find(({ role }) => ['halted', 'diverged', 'conflicting'].includes(role))?.role ?? null;
}

/** The node whose report stands for its region: the leader of partition 0 if it responds, and otherwise a node with a quorum. */
export function reporterOf(nodes: readonly NodeFact[]): NodeStatus | undefined {
  const statuses = statusesOf(nodes);
  const withQuorum = statuses.filter(hasQuorum);
  return withQuorum.find(({ partitions }) => partitions[0]?.role === 'leader') ?? withQuorum[0] ?? statuses[0];
}

/** Caches each status's reports by region, because building the links looks up every pair of regions. */
const reportsByStatus = new WeakMap<NodeStatus, ReadonlyMap<string, RegionStatus>>();

function reportOf(status: NodeStatus | undefined, region: string): RegionStatus | undefined {
  if (status === undefined) return undefined;
  const reports = reportsByStatus.get(status) ?? new Map(status.regions.map((report) => [report.region, report]));
  reportsByStatus.set(status, reports);
  return reports.get(region);
}

function partitionsOf(nodes: readonly NodeStatus[]): PartitionView[] {
  const reports = new Map<number, { readonly node: string; readonly status: PartitionStatus }[]>();
  for (const { node, partitions } of nodes) {
    for (const status of partitions)
      reports.set(status.partition, [...(reports.get(status.partition) ?? []), { node, status }]);
  }
  return [...reports]
    .toSorted(([a], [b]) => a - b)
    .map(([partition, copies]) => {
      // A partitioned node keeps naming the leader that it last knew, so the latest term wins.
      const statuses = copies
        .map(({ status }) => status)
        .toSorted((a, b) => b.term - a.term || distance(a) - distance(b));
      const led = statuses.find(({ quorum, leader }) => quorum && leader !== null);
      return {
        partition,
        leader: led?.leader ?? null,
        term: Math.max(...statuses.map(({ term }) => term)),
        commit: Math.max(...statuses.map(({ commit }) => commit)),
        voters: (led ?? statuses[0])?.voters ?? [],
        learners: (led ?? statuses[0])?.learners ?? [],
        pending: Math.max(...statuses.map(({ pending }) => pending)),
        copies: copies.map(({ node, status }) => ({ node, applied: status.applied, role: status.role })),
      };
    });
}

/**
 * Ranks reports of the same term. The leader's report is the most current, and the report of a node without a replica
 * is the least.
 */
function distance({ role }: PartitionStatus): number {
  return role === 'leader' ? 0 : role === 'elsewhere' ? 2 : 1;
}

/** How many partitions this node leads. */
export function ledBy({ partitions }: RegionView, node: string): number {
  return partitions.filter(({ leader }) => leader === node).length;
}

/** Returns how many voters the weakest partition has beyond a quorum. It is negative if a partition has no quorum. */
export function spareVoters({ nodes, partitions }: RegionView): number {
  const spare = partitions.map(
    ({ voters }) =>
      nodes.filter((node) => voters.includes(node.name) && isRunning(node)).length - majorityOf(voters.length),
  );
  return spare.length === 0 ? -1 : Math.min(...spare);
}

export function majorityOf(count: number): number {
  return Math.floor(count / 2) + 1;
}

export function isRunning({ presence, status }: NodeView): boolean {
  return presence === 'up' ? typeof status?.notReady !== 'string' : presence !== 'down';
}

/** False if either node reports that it has no connection to the other. */
function areConnected(a: NodeView, b: NodeView): boolean {
  const lacks = (node: NodeView, peer: NodeView): boolean =>
    answers(node) && node.status?.connectedPeers.includes(peer.name) === false;
  return a === b || !(lacks(a, b) || lacks(b, a));
}

/** The pairs of nodes that both work with the leader, but have no connection to each other. */
export function brokenPeerLinks({ state, nodes }: RegionView): (readonly [NodeView, NodeView])[] {
  if (state !== 'up') return [];
  const working = nodes.filter(({ presence, status }) =>
    presence === 'up' && status !== null
      ? hasQuorum(status) && !status.stopping && typeof status.notReady !== 'string'
      : presence === 'hidden',
  );
  return working.flatMap((a, at) =>
    working.slice(at + 1).flatMap((b) => (areConnected(a, b) ? [] : [[a, b] as const])),
  );
}

/** How many more nodes can fail, whichever they are, before a partition loses its quorum. Null if the region cannot be observed. */
export function toleratedFailures({ state, nodes, partitions }: RegionView): number | null {
  if (state === 'hidden' || state === 'connecting') return null;
  const usable = nodes.filter((node) => isRunning(node) && !(node.presence === 'up' && node.status?.storageFull));
  const counts = partitions.map(({ voters }) => {
    const live = usable.filter(({ name }) => voters.includes(name));
    // A leader needs its own connections to a majority. So n failures are safe if n + 1 voters have n connections to spare.
    const spare = live
      .map((node) => live.filter((peer) => areConnected(node, peer)).length - majorityOf(voters.length))
      .toSorted((a, b) => b - a);
    return Math.max(0, spare.filter((count, failures) => count >= failures).length - 1);
  });
  return counts.length === 0 ? 0 : Math.min(...counts);
}

/** A region, with what its nodes report about its links. */
interface LinkEnd extends RegionView {
  readonly reporter: NodeStatus | undefined;
  readonly cutRegions: ReadonlySet<string>;
}

export function linksOf(regions: readonly RegionView[]): LinkView[] {
  const ends = regions.map((region): LinkEnd => ({
    ...region,
    reporter: reporterOf(region.nodes),
    cutRegions: new Set(statusesOf(region.nodes).flatMap(({ cutRegions }) => cutRegions)),
  }));
  return ends.flatMap((from) => ends.filter((to) => to !== from).map((to) => linkOf(from, to)));
}

function linkOf(from: LinkEnd, to: LinkEnd): LinkView {
  const outbound = reportOf(from.reporter, to.name);
  const inbound = reportOf(to.reporter, from.name);
  const isDead = from.state === 'down' || to.state === 'down';
  const isInjected = !isDead && (to.cutRegions.has(from.name) || from.cutRegions.has(to.name));
  const via = outbound?.indirect?.via ?? inbound?.indirect?.via.toReversed();
  const state = linkState((inbound ?? outbound)?.state ?? 'self', { isInjected, isRelayed: via !== undefined });
  const seconds = (ms: number | null = null): number | null => (ms === null ? null : ms / 1_000);
  return {
    from: from.name,
    to: to.name,
    state,
    via: state === 'indirect' ? (via ?? []) : [],
    isInjected,
    unconfirmed: outbound?.unconfirmed?.writes ?? null,
    oldestSeconds: seconds(outbound?.unconfirmed?.oldestMs),
    clockSeconds: state === 'up' || state === 'indirect' ? seconds(inbound?.clockOffsetMs) : null,
  };
}

function linkState(
  reported: RegionStatus['state'],
  { isInjected, isRelayed }: { readonly isInjected: boolean; readonly isRelayed: boolean },
): LinkView['state'] {
  if (reported === 'self') return 'unknown';
  if (reported === 'up' && isRelayed) return 'indirect';
  return reported !== 'evicted' && isInjected ? 'cut' : reported;
}

/** True if nothing replicates over the link, directly or through relays. */
export function isBroken({ state }: LinkView): boolean {
  return state === 'down' || state === 'cut' || state === 'evicted';
}
