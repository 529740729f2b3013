// Finds every node of a cluster over plain HTTP, so that it needs no quorum and no node that accepts clients.
import { anyAddress, withoutCredentials } from '@skerry/base';
import { CliError } from '@skerry/processes';
import type { RegionStatus } from '@skerry/protocol';
import { locateNode, type KnownNode, type Located, type NotLocated } from '@skerry/sockets';
import { visible } from '../../shared/output/format.ts';
import { identify, type Caller, type NodeIdentity } from './save-local.ts';

export interface ClusterNodes {
  /** Sorted by name. */
  readonly nodes: readonly (KnownNode & (Located | NotLocated))[];
  /** The regions for which no node is known. */
  readonly unknownRegions: readonly string[];
  /** Describes each endpoint and each evicted region that contributes no node. */
  readonly ignored: readonly string[];
}

type Entrance = NodeIdentity & { readonly endpoint: string };

/**
 * Starts with the members that the first responding endpoint knows, and adds those that any of them knows, because a halted
 * node misses later changes. Other endpoints are only routes: one may lead to a removed region, whose data must not return.
 */
export async function findAllNodes(endpoints: readonly string[], caller: Caller): Promise<ClusterNodes> {
  const probed = await Promise.all(
    endpoints.map(async (endpoint) => ({ endpoint, ...(await identify(endpoint, caller)) })),
  );
  const first = probed.find(
    (one): one is Entrance => 'node' in one && one.regions.some(({ nodes }) => nodes.length > 0),
  );
  if (first === undefined) {
    const problems = probed.map((one) => ('problem' in one ? one.problem : `${one.node} knows no members yet`));
    throw new CliError(
      visible(`nothing was saved: ${problems.join('; ')}. Give --endpoint the address of a running node`),
    );
  }
  const { cluster } = first;
  const entrances = probed.filter((one): one is Entrance => 'node' in one && one.cluster === cluster);
  const found = new Map<string, ClusterNodes['nodes'][number]>();
  const views: RegionStatus[] = [...first.regions];
  for (;;) {
    const listed = views.flatMap(({ region, state, nodes }) =>
      state === 'evicted' ? [] : nodes.map((node): KnownNode => ({ ...node, cluster, region })),
    );
    const added = new Map(listed.filter((node) => !found.has(nameOf(node))).map((node) => [nameOf(node), node]));
    if (added.size === 0) break;
    await Promise.all(
      [...added].map(async ([name, node]) => {
        const located = await locateThrough(node, entrances, caller);
        found.set(name, { ...node, ...located });
        if ('status' in located) views.push(...((located.status as Partial<NodeIdentity>).regions ?? []));
      }),
    );
    caller.signal.throwIfAborted();
  }
  const nodes = [...found.values()].toSorted((a, b) => nameOf(a).localeCompare(nameOf(b), 'en', { numeric: true }));
  const unlisted = views.filter(({ region }) => !nodes.some((node) => node.region === region));
  const unknownRegions = new Set(unlisted.flatMap(({ region, state }) => (state === 'evicted' ? [] : [region])));
  const ignored = [
    ...unlisted.flatMap(({ region }) => (unknownRegions.has(region) ? [] : [`${region} is evicted`])),
    ...probed.flatMap((one) => {
      if ('problem' in one) return nodes.some(({ clientUrl }) => clientUrl === one.endpoint) ? [] : [one.problem];
      const isMember = one.cluster === cluster && found.has(nameOf(one));
      return isMember ? [] : [`${nameOf(one)} at ${withoutCredentials(one.endpoint)} is not a member of ${cluster}`];
    }),
  ];
  return { nodes, unknownRegions: [...unknownRegions], ignored: [...new Set(ignored)] };
}

/** Prefers the node's own endpoint, and then one in its region, because regions may be unable to reach each other. */
function locateThrough(
  node: KnownNode,
  entrances: readonly Entrance[],
  { credentials, signal }: Caller,
): Promise<Located | NotLocated> {
  const near = entrances.filter(({ region }) => region === node.region);
  const via = (near.find((one) => one.node === node.node) ?? near[0] ?? entrances[0])?.endpoint ?? null;
  return locateNode(node, { ...credentials, tlsPolicy: credentials?.tlsPolicy ?? anyAddress, via, signal });
}

export function nameOf({ region, node }: Pick<KnownNode, 'region' | 'node'>): string {
  return `${region}/${node}`;
}
