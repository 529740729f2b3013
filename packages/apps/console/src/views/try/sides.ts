import type { Client } from '@skerry/client';
import { answers, type Cluster, type NodeFact, regionNames } from '@skerry/diagnosis';
import type { Databases } from '../../io/databases.ts';

/** The part of the cluster to isolate: a whole region, or one node from its region. */
export type Target =
  | { readonly kind: 'region'; readonly name: string }
  | { readonly kind: 'node'; readonly node: NodeFact };

/** One side of a partition, and the client that calls it. */
export interface Side {
  readonly name: string;
  readonly region: string;
  readonly database: () => Promise<Client>;
}

/** Lists the possible targets: regions if there are several, and each node whose region keeps a majority without it. */
export function targetsOf(cluster: Cluster): Target[] {
  const regions = regionNames(cluster);
  const sizeOf = (region: string): number => cluster.nodes.filter((node) => node.region === region).length;
  return [
    ...(regions.length > 1 ? regions.map((name) => ({ kind: 'region', name }) as const) : []),
    ...cluster.nodes.filter(({ region }) => sizeOf(region) > 2).map((node) => ({ kind: 'node', node }) as const),
  ];
}

export function nameOf(target: Target): string {
  return target.kind === 'region' ? target.name : target.node.name;
}

/** Returns the isolated side and one representative of the other side. */
export function sidesOf(target: Target, cluster: Cluster, databases: Databases): Side[] {
  if (target.kind === 'region') {
    const other = regionNames(cluster).find((name) => name !== target.name) ?? target.name;
    return [target.name, other].map((region) => ({ name: region, region, database: () => databases.ofRegion(region) }));
  }
  const other = cluster.nodes.find(
    (node) => node.region === target.node.region && node.name !== target.node.name && answers(node),
  );
  return [target.node, ...(other === undefined ? [] : [other])].map((node) => ({
    name: node.name,
    region: node.region,
    database: () => databases.ofNode(node),
  }));
}

/** True if any injected partition is in effect. */
export function isCut(cluster: Cluster): boolean {
  return cluster.nodes.some(
    (node) => answers(node) && (node.status?.cut.length ?? 0) + (node.status?.cutRegions.length ?? 0) > 0,
  );
}

/** True if fault injection has isolated this target from all others. */
export function isCutOff(target: Target, cluster: Cluster): boolean {
  if (target.kind === 'node') {
    const others = cluster.nodes.filter(
      ({ region, name }) => region === target.node.region && name !== target.node.name,
    );
    return answers(target.node) && (target.node.status?.cut.length ?? 0) >= others.length;
  }
  const others = regionNames(cluster).length - 1;
  return cluster.nodes.some(
    (node) => node.region === target.name && answers(node) && (node.status?.cutRegions.length ?? 0) >= others,
  );
}
