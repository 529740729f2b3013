import { isLoopbackHost, usesTls } from '@skerry/base';
import { machineOf, nodesOf, type ClusterPlan, type PlannedRegion } from './plan.ts';

/** Describes the parts of a plan that work, but are unlikely to be intended in production. */
export function planWarnings(plan: ClusterPlan): string[] {
  const warnings = plan.regions.flatMap(regionWarnings);
  const nodes = nodesOf(plan);
  const local = nodes.filter(({ address }) => isLoopbackHost(address.host)).map(({ name }) => name);
  if (local.length > 0 && local.length < nodes.length)
    warnings.push(`other machines cannot reach the loopback address of ${local.join(', ')}`);
  if (plan.regions.some(({ nats }) => nats?.servers.some((url) => !usesTls(url))))
    warnings.push('a nats:// address does not require TLS, so all writes may travel unencrypted; use tls://');
  return warnings;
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
