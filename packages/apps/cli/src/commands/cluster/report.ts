// What `skerry cluster init` prints. None of it is secret.
import { resolve, sep } from 'node:path';
import { isLoopbackHost, shellWord } from '@skerry/base';
import { formatTable, visible } from '../../shared/output/format.ts';
import { formatAddress, urlsOf } from './address.ts';
import { natsConfigName } from './nats-config.ts';
import type { ClusterPaths } from '../certs/paths.ts';
import type { ClusterChange } from './change.ts';
import { natsServersOf, nodesOf, serversOf, type ClusterPlan, type PlannedServer } from './plan.ts';

interface Step {
  readonly description: string;
  readonly commands: readonly string[];
}

const waitCommand = 'skerry region wait --timeout 2m';

const installNats =
  'Install nats-server 2.9.10 or later on the machine of each NATS server. It is at https://nats.io/download.';

/** `change` is null for a new cluster. */
export function reportText(plan: ClusterPlan, paths: ClusterPaths, change: ClusterChange | null = null): string {
  const table = formatTable(change === null ? serversOf(plan) : [...change.added, ...change.removed], [
    { heading: 'NAME', cell: ({ name }) => name },
    { heading: 'ADDRESS', cell: ({ address }) => formatAddress(address) },
    { heading: 'SERVICE', cell: ({ service }) => service },
    ...(change === null
      ? []
      : [
          { heading: 'CHANGE', cell: (server: PlannedServer) => (change.added.includes(server) ? 'added' : 'removed') },
        ]),
  ]);
  const steps = stepsOf(plan, paths, change).flatMap(({ description, commands }, i) => [
    `${i + 1}. ${description}`,
    ...commands.map((command) => `     ${command}`),
  ]);
  const heading = visible(
    `${change === null ? 'Created' : 'Changed'} the files of the cluster ${plan.cluster} in ${paths.root}.`,
  );
  const guide = plan.natsPasswords === null ? 'docs/deploy.md' : 'docs/nats.md';
  return `${heading}\n\n${table}\nRemaining steps (${guide}):\n${steps.map(visible).join('\n')}\n`;
}

export function reportJson(
  plan: ClusterPlan,
  paths: ClusterPaths,
  { warnings, change = null }: { readonly warnings: readonly string[]; readonly change?: ClusterChange | null },
): object {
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
    ...(change !== null && { added: namesOf(change.added), removed: namesOf(change.removed) }),
    steps: stepsOf(plan, paths, change),
  };
}

function stepsOf(plan: ClusterPlan, paths: ClusterPaths, change: ClusterChange | null): Step[] {
  if (change !== null) return changeSteps(change, paths);
  const nats = `Set up NATS with JetStream, and allow the nodes' user the subjects of ${plan.cluster} (docs/nats.md).`;
  return [
    ...(usesNats(plan) && plan.natsPasswords === null ? [{ description: nats, commands: [] }] : []),
    ...(plan.natsPasswords === null ? [] : [{ description: installNats, commands: [] }]),
    isOnThisMachine(plan) ? startHere(plan, paths, serversOf(plan)) : deploy(paths, 'ARCHIVE'),
    {
      description: 'Wait until the cluster is ready.',
      commands: [useProfile(paths), waitCommand],
    },
    {
      description: `Move ${paths.authority} offline: its key can sign any certificate. The profile and each node.json contain the administrator token.`,
      commands: [],
    },
  ];
}

function changeSteps(change: ClusterChange, paths: ClusterPaths): Step[] {
  const { before, after, added, removed } = change;
  const addedNats = natsServersOf(after).filter((server) => added.includes(server));
  const removedNats = natsServersOf(before).filter((server) => removed.includes(server));
  const natsChanges = [...addedNats, ...removedNats];
  const regionsAfter = namesOf(after.regions);
  const gone = namesOf(before.regions).filter((name) => !regionsAfter.includes(name));
  const toRestart = namesOf(before.regions).filter(
    (name) => !gone.includes(name) && natsChanges.some(({ region }) => region === name),
  );
  const when = (applies: boolean, description: string, ...commands: string[]): Step[] =>
    applies ? [{ description, commands }] : [];
  const isHere = isOnThisMachine(after);
  const membership = membershipCommands(change);
  const toStart = serversOf(after).filter((server) => added.includes(server) || change.rebuilt.includes(server.region));
  const joining = nodesOf(after).find((node) => node.joins === true && added.includes(node))?.region;
  return [
    ...when(
      gone.length > 0,
      `If you have not yet, remove ${gone.join(', ')} from the running cluster (docs/failover.md#remove-a-region).`,
    ),
    ...when(
      joining !== undefined,
      `A new node joins its running region. If ${joining} has never run, first repeat this command with --rebuild ${joining}.`,
    ),
    ...when(addedNats.length > 0, installNats),
    ...when(
      isHere && natsChanges.length > 0,
      'Restart the running NATS servers. Do not send them SIGHUP, which would log their passwords.',
    ),
    ...(isHere ? (toStart.length > 0 ? [startHere(after, paths, toStart)] : []) : [deploy(paths, '--replace ARCHIVE')]),
    ...when(membership.length > 0, 'Change the running cluster.', useProfile(paths), ...membership, waitCommand),
    ...when(
      toRestart.length > 0,
      `Restart the nodes of ${toRestart.join(', ')}, one at a time, so that they use their new NATS servers.`,
    ),
    ...when(
      removed.length > 0,
      `Stop and disable ${namesOf(removed).join(', ')}. Their files are now in ${paths.removed}.`,
    ),
    ...when(
      removedNats.length > 0,
      "Take the stopped NATS servers out of JetStream's majority.",
      `skerry cluster prune-nats ${shellWord(resolve(paths.root))}`,
    ),
  ];
}

function membershipCommands({ before, after, added, removed, rebuilt }: ClusterChange): string[] {
  return after.regions.flatMap(({ name, nodes, nats }) => {
    const earlier = before.regions.find((region) => region.name === name);
    if (earlier === undefined) {
      const peers = nodes.map(({ address }) => urlsOf(address).peerUrl).join(',');
      return [`skerry region add ${name}${nats === null ? ` --peer ${shellWord(peers)}` : ''}`];
    }
    if (rebuilt.includes(name)) return [];
    const leaving = namesOf(earlier.nodes.filter((node) => removed.includes(node)));
    const joining = nodes
      .filter((node) => added.includes(node))
      .map((node, i) => {
        const { peerUrl, clientUrl, adminUrl } = urlsOf(node.address);
        const urls = `--peer ${shellWord(peerUrl)} --client ${shellWord(clientUrl)} --admin ${shellWord(adminUrl)}`;
        return `${i < leaving.length ? `replace ${leaving[i]}` : 'add'} ${node.name} ${urls}`;
      });
    return [...joining, ...leaving.slice(joining.length).map((node) => `remove ${node}`)].map(
      (words) => `skerry member ${words} --home ${name}`,
    );
  });
}

function namesOf(named: readonly { readonly name: string }[]): string[] {
  return named.map(({ name }) => name);
}

function useProfile({ profile }: ClusterPaths): string {
  return `export SKERRY_CONFIG=${shellWord(resolve(profile))}`;
}

function isOnThisMachine(plan: ClusterPlan): boolean {
  return serversOf(plan).every(({ address }) => isLoopbackHost(address.host));
}

function deploy({ deployScript }: ClusterPaths, words: string): Step {
  // A shell would read a path that starts with a dash as an option.
  const script = deployScript.startsWith('-') ? `.${sep}${deployScript}` : deployScript;
  return {
    description: "Install and start the services over SSH. ARCHIVE is Skerry's .tar.gz, for machines that lack Skerry.",
    commands: [`${shellWord(script)} ${words}`],
  };
}

function startHere(plan: ClusterPlan, paths: ClusterPaths, servers: readonly PlannedServer[]): Step {
  const start = (directory: string, command: string): string =>
    `(cd ${shellWord(resolve(directory))} && ${command} > log 2>&1) &`;
  return {
    description: 'Start the servers on this machine. Each writes the file log in its directory.',
    commands: servers.map((server) =>
      natsServersOf(plan).includes(server)
        ? start(paths.natsServer(server.name), `NATS_STORE=data exec nats-server --config ${natsConfigName}`)
        : start(paths.node(server.name), 'exec skerry server --config node.json --data-folder data'),
    ),
  };
}

function usesNats({ regions }: ClusterPlan): boolean {
  return regions.some(({ nats }) => nats !== null);
}
