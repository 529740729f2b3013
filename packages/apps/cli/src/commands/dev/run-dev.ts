import { once } from 'node:events';
import { existsSync, mkdirSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { keepPrivate } from '@skerry/storage-lmdb';
import { CliError, exitCode, type ExitCode } from '@skerry/processes';
import type { Terminal } from '../../shared/base/terminal.ts';
import { filesOf } from '../certs/files.ts';
import { readCredentials, type Credentials, type CredentialSettings } from '../../shared/cluster/credentials.ts';
import {
  processStartTime,
  isRunning,
  readDevState,
  removeDevState,
  writeDevState,
  type DevState,
} from '../../shared/cluster/dev-state.ts';
import { readSecret } from '../../shared/cluster/secret-variables.ts';
import { newClusterVersion } from '../../shared/base/cluster-version.ts';
import { formatJson, formatTable } from '../../shared/output/format.ts';
import { Spinner } from '../../shared/output/spinner.ts';
import { fetchLoadFromMetrics, autoscale, chaosOf } from './autoscaling.ts';
import { saveBasePort, requireSamePorts } from './base-port.ts';
import { startControl } from './control.ts';
import { firstCommands, consoleUrl, openInBrowser } from './first-commands.ts';
import { Fleet } from './fleet.ts';
import { FleetResizer } from './fleet-resizer.ts';
import {
  adminUrl,
  certificateFolder,
  clientUrl,
  devCluster,
  frontEndUrls,
  peerUrl,
  natsPort,
  readyReport,
  type DevNode,
  type DevOptions,
  type DevRegion,
} from './layout.ts';
import { killLeftovers } from './leftovers.ts';
import { assignDefaultLockRegion } from './lock-region.ts';
import { fetchMembersFromStatus, type MembersQuery } from './membership.ts';
import { DevNats, findNatsServer } from './nats.ts';
import type { NodeExit } from './node-process.ts';
import { requireFreePorts } from './ports.ts';
import { isReadyByStatus, waitUntilReady } from './readiness.ts';
import type { Bounds } from './scaler.ts';
import { Supervisor, type SupervisorOptions } from './supervisor.ts';

/** The parts that tests replace: the node program, and the readiness and membership queries. */
export interface DevParts {
  readonly launch: (plan: readonly DevRegion[], options: DevOptions) => SupervisorOptions['launch'];
  /** Checks whether a node is serving and is linked to `linkCount` other regions. */
  readonly isReady: (node: DevNode, linkCount: number, credentials: Credentials) => Promise<boolean>;
  readonly askMembers: MembersQuery;
}

/**
 * The entries that a dev cluster creates in its directory: data directories and logs of the nodes and NATS,
 * certificates, and state files.
 */
const ownNames = /^(region-\d|nats|certs|dev\.json|base-port$|added-nodes\.json$)/;
/** The name of the client certificate that local commands use. */
const operator = 'operator';
const readyTimeoutMs = 60_000;
const stopGraceMs = 8_000;

/** Runs a dev cluster until `terminal.interrupted` aborts. Resolves once all its processes have exited. */
export async function runDev(
  options: DevOptions & { readonly json: boolean; readonly open?: boolean; readonly scale?: Bounds },
  terminal: Terminal,
  parts: DevParts = realParts,
): Promise<ExitCode> {
  const fleet = new Fleet(options);
  const { regions } = fleet;
  const nodes = regions.flatMap((region) => region.nodes);
  takeOverFolder(options.dataDir, terminal);
  if (!regions.every(isNew)) requireSamePorts(options.dataDir, options.basePort);
  const nats =
    options.link === 'nats' ? new DevNats(options, findNatsServer(terminal.env), (text) => terminal.err(text)) : null;
  await requireFreePorts(nodes, nats === null ? [] : [nats.port]);
  mkdirSync(options.dataDir, { recursive: true, mode: 0o700 });
  saveBasePort(options.dataDir, options.basePort);
  const warning = keepPrivate(options.dataDir, (name) => ownNames.test(name));
  if (warning !== null) terminal.err(`Warning: ${warning}\n`);

  const credentials = readCredentials([
    options.tls === true ? await makeCertificatesFor(nodes, { dataDir: options.dataDir, clients: [operator] }) : {},
    // The nodes inherit these variables from this process.
    {
      accessToken:
        readSecret(terminal.env, 'SKERRY_ACCESS_TOKEN') || readSecret(terminal.env, 'SKERRY_BOOTSTRAP_TOKEN'),
    },
  ]);
  // The supervisor knows that no node of these regions has ever run, so the nodes can skip checking with each other.
  const made = new Set(regions.filter(isNew).flatMap((region) => region.nodes.map(({ name }) => name)));
  // A region that is added to existing data must learn the cluster version from the other regions.
  const firstFlags = ['--new-region', ...(regions.every(isNew) ? ['--cluster-version', newClusterVersion] : [])];
  let control: DevState['control'] | null = null;
  const saveState = (): void => {
    if (control === null) return;
    const state = devState(fleet, supervisor, { options, control });
    writeDevState(options.dataDir, nats === null ? state : { ...state, nats: nats.describe() });
  };
  const supervisor: Supervisor = new Supervisor(nodes, {
    launch: (node) => parts.launch(fleet.regions, options)(node),
    onCrash: (node, exit) => {
      terminal.err(`${node.name} ${describeExit(exit)}; its log is ${node.logFile}\n`);
    },
    onChange: saveState,
    stopGraceMs,
  });
  const growth = new FleetResizer({
    fleet,
    supervisor,
    askMembers: parts.askMembers,
    credentials,
    prepare: async (node) => {
      if (options.tls === true) await makeCertificatesFor([node], { dataDir: options.dataDir, clients: [] });
    },
    onChange: saveState,
  });
  const started = await startControl(async (order) => {
    if (order.action === 'add') return growth.add(order.region);
    if (order.action === 'remove') return growth.remove(order.node);
    const [sole] = fleet.regions.find(({ nodes }) => nodes.length === 1 && nodes[0]?.name === order.node)?.nodes ?? [];
    if (order.action === 'rebuild' && sole !== undefined) await rebuildRegion(sole, fleet.regions, supervisor);
    else await supervisor.act(order.action, order.node);
    return {};
  });
  control = started.control;
  try {
    nats?.start();
    supervisor.startAll((name) => (made.has(name) ? firstFlags : []));
    if (!options.json) terminal.err(`Starting ${nodes.length} nodes…\n`);
    const isRunning = (node: DevNode): boolean => supervisor.state(node.name).pid !== null;
    const spinner = new Spinner(terminal);
    await waitUntilReady(regions, {
      onProgress: (count) => spinner.show(`${count} of ${nodes.length} nodes are ready`),
      isRunning,
      isReady: (node) => parts.isReady(node, regions.length - 1, credentials),
      check: () => nats?.requireRunning(),
      timeoutMs: readyTimeoutMs,
      signal: terminal.interrupted,
    }).finally(() => spinner.end());
    if (options.etcd === true || options.consul === true) {
      const problem = await assignDefaultLockRegion(regions[0] as DevRegion, {
        credentials,
        signal: terminal.interrupted,
      });
      if (problem !== null) terminal.err(`Warning: etcd and Consul locks have no lock region yet: ${problem}\n`);
    }
    terminal.out(options.json ? formatJson(readyReport(regions)) : nodeTable(regions, options));
    if (options.open === true) openInBrowser(consoleUrl(regions), (problem) => terminal.err(problem));
    if (options.scale !== undefined)
      await autoscale({
        fleet,
        bounds: options.scale,
        credentials,
        askLoad: fetchLoadFromMetrics,
        chaos: chaosOf(entry, options.dataDir, terminal.interrupted),
        say: (line) => terminal.err(line),
        signal: terminal.interrupted,
      });
    await untilAborted(terminal.interrupted);
  } catch (error) {
    if (!terminal.interrupted.aborted) throw error;
  } finally {
    control = null;
    started.server.close();
    started.server.closeAllConnections();
    if (!options.json) terminal.err('Stopping…\n');
    await supervisor.stopAll();
    await nats?.stop(stopGraceMs);
    removeDevState(options.dataDir);
  }
  return exitCode.valid;
}

/** The certificate files that local clients present. */
function tlsOf({ tls, dataDir }: DevOptions): Pick<DevState, 'tls'> {
  return tls === true ? { tls: filesOf(certificateFolder(dataDir), operator) } : {};
}

/** Issues new certificates at each start, so that none expires. */
async function makeCertificatesFor(
  nodes: readonly DevNode[],
  { dataDir, clients }: { readonly dataDir: string; readonly clients: readonly string[] },
): Promise<CredentialSettings> {
  const folder = certificateFolder(dataDir);
  // Imported on demand, because it is slow to load.
  const { loopback, makeCertificates } = await import('../certs/folder.ts');
  const named = nodes.map(({ name, region }) => ({ cluster: devCluster, region, node: name, hosts: loopback }));
  await makeCertificates({ folder, nodes: named, clients, days: 365 });
  const { ca, cert, key } = filesOf(folder, operator);
  return { tlsCa: ca, tlsCert: cert, tlsKey: key };
}

function isNew({ nodes }: DevRegion): boolean {
  return nodes.every(({ dataDir }) => !existsSync(dataDir));
}

/**
 * Ensures that only one dev cluster runs in a directory, and kills the processes that a killed supervisor left behind.
 */
function takeOverFolder(dataDir: string, terminal: Terminal): void {
  const old = readDevState(dataDir);
  if (old === null) return;
  if (old.pid !== process.pid && isRunning(old)) {
    throw new CliError(
      `a dev cluster is already running in ${dataDir} (process ${old.pid}); stop it or choose another --data`,
    );
  }
  const killed = killLeftovers(old);
  if (killed.length > 0) terminal.err(`Killed processes left over from an earlier run: ${killed.join(', ')}\n`);
  removeDevState(dataDir);
}

function devState(
  { regions }: Fleet,
  supervisor: Supervisor,
  { options, control }: { readonly options: DevOptions; readonly control: DevState['control'] },
): DevState {
  const born = processStartTime(process.pid);
  return {
    format: 1,
    pid: process.pid,
    ...(born === null ? {} : { born }),
    control,
    ...tlsOf(options),
    ...(options.replication === undefined ? {} : { replication: options.replication }),
    regions: regions.map((region) => ({
      name: region.name,
      nodes: region.nodes.map((node) => ({
        name: node.name,
        client: clientUrl(node),
        admin: adminUrl(node),
        log: node.logFile,
        ...supervisor.state(node.name),
        ...(node.isAdded === true ? { added: true } : {}),
      })),
    })),
  };
}

function describeExit(exit: NodeExit): string {
  if (exit.signal !== null) return `was killed by ${exit.signal}`;
  return exit.code === null ? 'could not be started' : `exited with code ${exit.code}`;
}

function nodeTable(regions: readonly DevRegion[], options: DevOptions): string {
  const table = formatTable(
    regions.flatMap((region) => region.nodes),
    [
      { heading: 'REGION', cell: (node) => node.region },
      { heading: 'NODE', cell: (node) => node.name },
      { heading: 'CLIENTS', cell: clientUrl },
      { heading: 'ADMINISTRATION', cell: adminUrl },
      ...(['etcd', 'consul'] as const)
        .filter((name) => options[name] === true)
        .map((name) => ({ heading: name.toUpperCase(), cell: (node: DevNode) => frontEndUrls(node)[name] ?? '' })),
      { heading: 'LOG', cell: (node) => node.logFile },
    ],
  );
  return (
    `${table}\nReady: every region has a leader${regions.length > 1 ? ' and every link is up' : ''}. ` +
    `The data is in ${options.dataDir}; Ctrl-C stops the nodes and keeps the data.\n` +
    `Console: ${consoleUrl(regions)}\n\n${firstCommands(options.dataDir)}`
  );
}

async function untilAborted(signal: AbortSignal): Promise<void> {
  if (!signal.aborted) await once(signal, 'abort');
}

/** The only node of a region has no peer to rejoin, so its region starts empty, and copies the data of the other regions. */
async function rebuildRegion(node: DevNode, regions: readonly DevRegion[], supervisor: Supervisor): Promise<void> {
  if (regions.length === 1)
    throw new CliError(`${node.name} is the only node of the cluster, so no other node has its data`, exitCode.refused);
  const { setDataAside } = await import('../server/rebuild.ts');
  await supervisor.restart(node.name, () => void setDataAside(node.dataDir));
}

const realParts: DevParts = { launch: launchServer, isReady: isReadyByStatus, askMembers: fetchMembersFromStatus };

/** The entry script of this program. */
const entry = fileURLToPath(new URL('../../../bin/skerry.mjs', import.meta.url));

function launchServer(regions: readonly DevRegion[], options: DevOptions): SupervisorOptions['launch'] {
  return (node) => ({
    command: process.execPath,
    args: [entry, 'server', ...serverArguments(node, regions, options)],
  });
}

/** The flags of `skerry server` for one node. */
export function serverArguments(node: DevNode, regions: readonly DevRegion[], options: DevOptions): string[] {
  const members = regions.find(({ name }) => name === node.region)?.nodes ?? [];
  const others = members.filter(({ name }) => name !== node.name);
  const otherRegions = regions.filter(({ name }) => name !== node.region);
  const isVoting = regions.findIndex(({ name }) => name === node.region) < (options.voters ?? regions.length);
  const founders = members.filter(({ isAdded }) => isAdded !== true);
  return [
    ['--node', node.name],
    ['--region', node.region],
    ['--cluster', devCluster],
    ['--data-folder', node.dataDir],
    ['--partitions', String(options.partitions)],
    ...(options.replication === undefined ? [] : [['--replication', String(options.replication)]]),
    isVoting ? [] : ['--voting', 'false'],
    ['--host', '127.0.0.1'],
    ['--client-port', String(node.clientPort)],
    ['--peer-port', String(node.peerPort)],
    ['--admin-port', String(node.adminPort)],
    node.etcdPort === undefined ? [] : ['--etcd-port', String(node.etcdPort)],
    node.consulPort === undefined ? [] : ['--consul-port', String(node.consulPort)],
    node.isAdded === true ? ['--join'] : ['--bootstrap', founders.map(({ name }) => name).join(',')],
    ...(others.length === 0
      ? []
      : [
          ['--peers', others.map((other) => `${other.name}=${peerUrl(other)}`).join(',')],
          ['--via', others.map(clientUrl).join(',')],
        ]),
    ...(otherRegions.length === 0
      ? []
      : [['--regions', otherRegions.map(({ name, nodes }) => `${name}=${nodes.map(peerUrl).join('|')}`).join(',')]]),
    ...(options.link === 'nats' ? [['--link', 'nats', '--nats-servers', `nats://127.0.0.1:${natsPort(options)}`]] : []),
    ...(node.tls === undefined
      ? []
      : [['--tls-ca', node.tls.ca, '--tls-cert', node.tls.cert, '--tls-key', node.tls.key]]),
    ['--unsafe-fault-injection'],
  ].flat();
}
