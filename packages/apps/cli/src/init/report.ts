// What `skerry cluster init` prints. None of it is secret.
import { resolve, sep } from 'node:path';
import { shellWord } from '@skerry/base';
import { formatTable, visible } from '../output/format.ts';
import { formatAddress, urlsOf } from './address.ts';
import type { ClusterPaths } from './paths.ts';
import { nodesOf, type ClusterPlan } from './plan.ts';

interface Step {
  readonly description: string;
  readonly commands: readonly string[];
}

export function reportText(plan: ClusterPlan, paths: ClusterPaths): string {
  const table = formatTable(nodesOf(plan), [
    { heading: 'NODE', cell: ({ name }) => name },
    { heading: 'ADDRESS', cell: ({ address }) => formatAddress(address) },
    { heading: 'SERVICE', cell: ({ service }) => service },
  ]);
  const steps = remainingSteps(plan, paths).flatMap(({ description, commands }, i) => [
    `${i + 1}. ${description}`,
    ...commands.map((command) => `     ${command}`),
  ]);
  const heading = visible(`Created the files of the cluster ${plan.cluster} in ${paths.root}.`);
  return `${heading}\n\n${table}\nRemaining steps (docs/deploy.md):\n${steps.map(visible).join('\n')}\n`;
}

export function reportJson(plan: ClusterPlan, paths: ClusterPaths, warnings: readonly string[]): object {
  return {
    cluster: plan.cluster,
    link: usesNats(plan) ? 'nats' : 'direct',
    directory: resolve(paths.root),
    profile: resolve(paths.profile),
    nodes: nodesOf(plan).map(({ name, region, address, service }) => ({
      node: name,
      region,
      host: address.host,
      ...urlsOf(address),
      service,
      directory: resolve(paths.node(name)),
    })),
    warnings,
    steps: remainingSteps(plan, paths),
  };
}

function remainingSteps(plan: ClusterPlan, paths: ClusterPaths): Step[] {
  // A shell would read a path that starts with a dash as an option.
  const deploy = paths.deployScript.startsWith('-') ? `.${sep}${paths.deployScript}` : paths.deployScript;
  const nats = `Set up NATS with JetStream, and allow the nodes' user the subjects of ${plan.cluster} (docs/nats.md).`;
  return [
    ...(usesNats(plan) ? [{ description: nats, commands: [] }] : []),
    {
      description: "Install and start the nodes over SSH. ARCHIVE is Skerry's .tar.gz, for machines that lack Skerry.",
      commands: [`${shellWord(deploy)} ARCHIVE`],
    },
    {
      description: 'Wait until the cluster is ready.',
      commands: [`export SKERRY_CONFIG=${shellWord(resolve(paths.profile))}`, 'skerry region wait --timeout 2m'],
    },
    {
      description: `Move ${paths.authority} offline: its key can sign any certificate. The profile and each node.json contain the administrator token.`,
      commands: [],
    },
  ];
}

function usesNats({ regions }: ClusterPlan): boolean {
  return regions.some(({ nats }) => nats !== null);
}
