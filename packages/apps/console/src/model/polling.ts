import {
  type Cluster,
  type ClusterEvent,
  guideOf,
  idOf,
  type NodeFact,
  type NodeStatus,
  regionNames,
} from '@skerry/diagnosis';

/** Each status lists all regions, so polling all of them in every round would cost the square of their number. */
const regionsPerRound = 8;

/**
 * Returns the nodes to poll in a round without known changes. The regions take turns, and the nodes of one region are
 * polled together, so that their reports agree. The guide's region is polled in every round, because it reports the
 * state of all other regions.
 */
export function nodesOfRound(cluster: Cluster, round: number): NodeFact[] {
  const names = regionNames(cluster);
  const turns = Math.ceil(names.length / regionsPerRound);
  const due = new Set([guideOf(cluster)?.region, ...names.filter((_, i) => i % turns === round % turns)]);
  return cluster.nodes.filter(
    ({ region, status, silentSinceMs }) => due.has(region) || (status === null && silentSinceMs === null),
  );
}

/** True if a poll shows a change that can make the last reports of other regions outdated, so that all need to be polled. */
export function isNews({ nodes }: Cluster, event: ClusterEvent): boolean {
  const id = event.kind === 'answered' ? idOf(event.status) : event.id;
  const node = nodes.find((each) => each.id === id);
  if (node === undefined) return false;
  if (event.kind === 'silent') return node.silentSinceMs === null;
  return node.silentSinceMs !== null || (node.status !== null && linkStates(node.status) !== linkStates(event.status));
}

function linkStates({ regions, cutRegions }: NodeStatus): string {
  return JSON.stringify([
    cutRegions,
    regions.map(({ region, state, indirect }) => [region, state, indirect !== undefined]),
  ]);
}
