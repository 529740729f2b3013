import { isLoopbackHost } from '@skerry/base';
import { severalRegionsNote, twoVotersWarning } from '../../shared/regions/conditions.ts';
import { machineOf, natsServersOf, serversOf, type ClusterPlan, type PlannedRegion } from './plan.ts';

export function noticesText({ regions }: ClusterPlan, warnings: readonly string[]): string {
  const notes = regions.length > 1 ? [severalRegionsNote] : [];
  return [...warnings.map((warning) => `Warning: ${warning}`), ...notes].map((line) => `${line}\n`).join('');
}

/** Describes the parts of a plan that work, but are unlikely to be intended in production. */
export function planWarnings(plan: ClusterPlan): string[] {
  const warnings = plan.regions.flatMap(regionWarnings);
  const servers = serversOf(plan);
  const local = servers.filter(({ address }) => isLoopbackHost(address.host)).map(({ name }) => name);
  if (local.length > 0 && local.length < servers.length)
    warnings.push(`other machines cannot reach the loopback address of ${local.join(', ')}`);
  if (plan.regions.length === 2) warnings.push(twoVotersWarning(plan.regions.map(({ name }) => name)));
  return [...warnings, ...majorityWarnings(plan)];
}

/** JetStream has one Raft group for all servers behind the gateways. */
function majorityWarnings(plan: ClusterPlan): string[] {
  const total = natsServersOf(plan).length;
  return plan.regions
    .filter(({ natsServers }) => total > 0 && 2 * natsServers.length >= total)
    .map(
      ({ name, natsServers }) =>
        `losing ${name} would leave ${total - natsServers.length} of ${total} NATS servers, and JetStream needs a majority ` +
        'to create streams and consumers; use at least three regions, each with fewer than half of the servers',
    );
}

function regionWarnings({ name, nodes }: PlannedRegion): string[] {
  const count = nodes.length;
  if (count === 1) return [`${name} has one node, so it tolerates no failure; three nodes tolerate one`];
  const warnings: string[] = [];
  if (count % 2 === 0)
    warnings.push(`${name} has ${count} nodes, which tolerate no more failures than ${count - 1}; use an odd number`);
  if (new Set(nodes.map(({ address }) => machineOf(address))).size < count)
    warnings.push(`nodes of ${name} share a machine, so they fail together`);
  return warnings;
}
