import type { NodeEvent, NodeStatus } from './status.ts';

/** A node and its last report. */
export interface NodeFact {
  /** `REGION/NAME`, because different regions can use the same node names. */
  readonly id: string;
  readonly name: string;
  readonly region: string;
  readonly adminUrl: string;
  readonly clientUrl: string;
  /** Null if the node has never responded to this page. */
  readonly status: NodeStatus | null;
  /** When the node stopped responding. Null if it responds, or was not polled yet. */
  readonly silentSinceMs: number | null;
  /** Oldest first. The page keeps them when the node dies or restarts. */
  readonly events: readonly NodeEvent[];
}

/** Everything that the console or `skerry status` knows about the cluster. {@link told} builds it from poll results. */
export interface Cluster {
  /** Sorted by region, then by name. */
  readonly nodes: readonly NodeFact[];
  /** The id of the node that served the page. Null until a node responds. */
  readonly host: string | null;
  /** The id of the guide, which is the node whose region the views show by default. */
  readonly guide: string | null;
  /** When the last node stopped responding. Null while any node responds. */
  readonly lostSinceMs: number | null;
}

export type ClusterEvent =
  /** `isHost`: the response came from the page's own address. `events` are those that are new since the last poll. */
  | {
      readonly kind: 'answered';
      readonly status: NodeStatus;
      readonly isHost: boolean;
      readonly events?: readonly NodeEvent[];
    }
  /** `id` is null for the page's own address, until the console knows which node that is. */
  | { readonly kind: 'silent'; readonly id: string | null; readonly atMs: number };

export const emptyCluster: Cluster = { nodes: [], host: null, guide: null, lostSinceMs: null };

const eventsPerNodeMax = 500;

export function idOf({ region, node }: Pick<NodeStatus, 'region' | 'node'>): string {
  return `${region}/${node}`;
}

export function told(cluster: Cluster, event: ClusterEvent): Cluster {
  return event.kind === 'answered' ? answered(cluster, event) : silent(cluster, event);
}

function answered(
  cluster: Cluster,
  { status, isHost, events = [] }: Extract<ClusterEvent, { kind: 'answered' }>,
): Cluster {
  const id = idOf(status);
  const known = withMembers(cluster.nodes, status);
  const own = known.get(id);
  known.set(id, {
    id,
    name: status.node,
    region: status.region,
    adminUrl: own?.adminUrl ?? '',
    clientUrl: own?.clientUrl ?? '',
    status,
    silentSinceMs: null,
    events: events.length === 0 ? (own?.events ?? []) : [...(own?.events ?? []), ...events].slice(-eventsPerNodeMax),
  });
  const all = [...known.values()];
  // Finding evicted regions reads every node's report, so do it only if an unresponsive node may belong to one.
  const notEvicted = new Set(status.regions.flatMap(({ region, state }) => (state === 'evicted' ? [] : region)));
  const evicted = all.every((node) => answers(node) || notEvicted.has(node.region)) ? [] : evictedRegions(all);
  const nodes = all
    .filter((node) => answers(node) || !evicted.includes(node.region))
    .toSorted((a, b) => compareNames(a.region, b.region) || compareNames(a.name, b.name));
  return guided({ ...cluster, nodes, host: isHost ? id : cluster.host, guide: cluster.guide ?? id, lostSinceMs: null });
}

/**
 * Merges a node's member lists into the known nodes. A node is authoritative for its own region. Its lists of other
 * regions may be stale, and are used only for regions in which no node responds.
 */
function withMembers(nodes: readonly NodeFact[], status: NodeStatus): Map<string, NodeFact> {
  const known = new Map(nodes.map((node) => [node.id, node]));
  const responding = new Set(nodes.filter(answers).map(({ region }) => region));
  for (const { region, state, nodes: members } of status.regions) {
    if (state === 'evicted' || members.length === 0) continue;
    if (state !== 'self' && responding.has(region)) continue;
    for (const { id, name } of state === 'self' ? nodes.filter((node) => node.region === region) : []) {
      if (name !== status.node && !members.some(({ node }) => node === name)) known.delete(id);
    }
    for (const { node: name, adminUrl, clientUrl } of members) {
      const id = idOf({ region, node: name });
      known.set(id, {
        status: null,
        silentSinceMs: null,
        events: [],
        ...known.get(id),
        id,
        name,
        region,
        adminUrl,
        clientUrl,
      });
    }
  }
  return known;
}

function silent(cluster: Cluster, { id, atMs }: Extract<ClusterEvent, { kind: 'silent' }>): Cluster {
  if (id === null) return { ...cluster, lostSinceMs: cluster.lostSinceMs ?? atMs };
  const nodes = cluster.nodes.map((node) =>
    node.id === id ? { ...node, silentSinceMs: node.silentSinceMs ?? atMs } : node,
  );
  const next = guided({ ...cluster, nodes });
  return nodes.some(answers) ? next : { ...next, lostSinceMs: cluster.lostSinceMs ?? atMs };
}

export function answers({ status, silentSinceMs }: NodeFact): boolean {
  return status !== null && silentSinceMs === null;
}

/** The current reports of these nodes. The last report of a node that no longer responds is left out. */
export function statusesOf(nodes: readonly NodeFact[]): NodeStatus[] {
  return nodes.filter(answers).flatMap(({ status }) => status ?? []);
}

/** The regions that every responding node of the other regions reports as evicted. */
export function evictedRegions(nodes: readonly NodeFact[]): string[] {
  const reports = statusesOf(nodes).flatMap(({ regions }) => regions);
  const evicted = new Set(reports.filter(({ state }) => state === 'evicted').map(({ region }) => region));
  for (const { region, state } of reports) if (state === 'up' || state === 'down') evicted.delete(region);
  return [...evicted].toSorted(compareNames);
}

/** Replaces a guide that does not respond with another node, from the same region if possible. */
function guided(cluster: Cluster): Cluster {
  const guide = cluster.nodes.find(({ id }) => id === cluster.guide);
  if (guide !== undefined && answers(guide)) return cluster;
  const others = cluster.nodes.filter(answers);
  const next = others.find(({ region }) => region === guide?.region) ?? others[0];
  if (next === undefined) return cluster;
  return { ...cluster, guide: next.id };
}

/** Returns the last report of the guide (see `Cluster.guide`), or null until a node responds. */
export function guideOf({ nodes, guide }: Cluster): NodeStatus | null {
  return nodes.find(({ id }) => id === guide)?.status ?? null;
}

/** The regions that have known nodes, in order. */
export function regionNames(cluster: Cluster): string[] {
  return [...new Set(cluster.nodes.map(({ region }) => region))];
}

/** True if every node was started with fault injection. */
export function isForTrying(cluster: Cluster): boolean {
  const statuses = cluster.nodes.flatMap(({ status }) => status ?? []);
  return statuses.length > 0 && statuses.every(({ faultInjection }) => faultInjection === true);
}

let collator: Intl.Collator | undefined;

/** Sorts `region-2` before `region-10`. The collator is shared, because `localeCompare` creates one for each comparison. */
export function compareNames(a: string, b: string): number {
  return (collator ??= new Intl.Collator('en', { numeric: true })).compare(a, b);
}
