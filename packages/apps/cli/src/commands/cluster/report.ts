// What `skerry cluster init` prints. None of it is secret.
import { resolve, sep } from 'node:path';
import { isLoopbackHost, shellWord } from '@skerry/base';
import { formatTable, visible } from '../../shared/output/format.ts';
import { formatAddress, urlsOf } from './address.ts';
import { natsConfigName } from './nats-config.ts';
import type { ClusterPaths } from '../certs/paths.ts';
import { natsServersOf, nodesOf, serversOf, type ClusterPlan } from './plan.ts';

interface Step {
  readonly description: string;
  readonly commands: readonly string[];
}

const installNats =
  'Install nats-server 2.9.10 or later on the machine of each NATS server. It is at https://nats.io/download.';

export function reportText(plan: ClusterPlan, paths: ClusterPaths): string {
  const table = formatTable(serversOf(plan), [
    { heading: 'NAME', cell: ({ name }) => name },
    { heading: 'ADDRESS', cell: ({ address }) => formatAddress(address) },
    { heading: 'SERVICE', cell: ({ service }) => service },
  ]);
  const steps = remainingSteps(plan, paths).flatMap(({ description, commands }, i) => [
    `${i + 1}. ${description}`,
    ...commands.map((command) => `     ${command}`),
  ]);
  const heading = visible(`Created the files of the cluster ${plan.cluster} in ${paths.root}.`);
  const guide = plan.natsPasswords === null ? 'docs/deploy.md' : 'docs/nats.md';
  return `${heading}\n\n${table}\nRemaining steps (${guide}):\n${steps.map(visible).join('\n')}\n`;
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
    natsServers: natsServersOf(plan).map(({ name, region, address, service }) => ({
      name,
      region,
      ...address,
      service,
      directory: resolve(paths.natsServer(name)),
    })),
    warnings,
    steps: remainingSteps(plan, paths),
  };
}

function remainingSteps(plan: ClusterPlan, paths: ClusterPaths): Step[] {
  const nats = `Set up NATS with JetStream, and allow the nodes' user the subjects of ${plan.cluster} (docs/nats.md).`;
  return [
    ...(usesNats(plan) && plan.natsPasswords === null ? [{ description: nats, commands: [] }] : []),
    ...(plan.natsPasswords === null ? [] : [{ description: installNats, commands: [] }]),
    serversOf(plan).every(({ address }) => isLoopbackHost(address.host)) ? startHere(plan, paths) : deploy(paths),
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

function deploy({ deployScript }: ClusterPaths): Step {
  // A shell would read a path that starts with a dash as an option.
  const script = deployScript.startsWith('-') ? `.${sep}${deployScript}` : deployScript;
  return {
    description: "Install and start the services over SSH. ARCHIVE is Skerry's .tar.gz, for machines that lack Skerry.",
    commands: [`${shellWord(script)} ARCHIVE`],
  };
}

function startHere(plan: ClusterPlan, paths: ClusterPaths): Step {
  const start = (directory: string, command: string): string =>
    `(cd ${shellWord(resolve(directory))} && ${command} > log 2>&1) &`;
  return {
    description: 'Start the servers on this machine. Each writes the file log in its directory.',
    commands: [
      ...natsServersOf(plan).map(({ name }) =>
        start(paths.natsServer(name), `NATS_STORE=data exec nats-server --config ${natsConfigName}`),
      ),
      ...nodesOf(plan).map(({ name }) =>
        start(paths.node(name), 'exec skerry server --config node.json --data-folder data'),
      ),
    ],
  };
}

function usesNats({ regions }: ClusterPlan): boolean {
  return regions.some(({ nats }) => nats !== null);
}
