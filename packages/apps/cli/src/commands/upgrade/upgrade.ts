import { setTimeout as delay } from 'node:timers/promises';
import type { RegionUpgrade, UpgradeStatus } from '@skerry/protocol';
import { Command } from 'commander';
import { CliError, exitCode } from '@skerry/processes';
import { timeoutSignal } from '../../shared/base/timeout-signal.ts';
import { AdminRefusal, locate, requestAdmin, type AdminConnection } from '../../shared/cluster/admin.ts';
import { connectedMembers } from '../../shared/cluster/client-invocation.ts';
import { formatJson, formatTable, visible } from '../../shared/output/format.ts';
import {
  callOptions,
  onInvocation,
  withConnection,
  withDeadline,
  type CliContext,
  type DeadlineFlags,
  type Invocation,
} from '../../shared/invocation/command.ts';
import type { ConnectionFlags } from '../../shared/invocation/settings.ts';

/** How long `finalize` waits to report that the other regions have followed. They follow by themselves after that too. */
const spreadMsMax = 10_000;
const pollEveryMs = 100;

const remedy = 'Upgrade the old nodes. Start the unreachable ones, or remove or evict those that will not return.';

type Member = RegionUpgrade['nodes'][number];

interface Survey {
  readonly status: UpgradeStatus;
  /** The node that reported the status. */
  readonly source: { readonly node: string; readonly url: string };
  /** The source runs an earlier release than another region, so it would report its own upgrade as finalized. */
  readonly isOutdated: boolean;
}

export function upgradeCommand(context: CliContext): Command {
  const upgrade = new Command('upgrade').addHelpText(
    'after',
    `
An upgraded cluster keeps its cluster version and its features, so any node can be downgraded, until you finalize the
upgrade. Finalizing enables the features of the new release, and cannot be undone. A new cluster needs no command.

Examples:
  skerry upgrade status
  skerry upgrade finalize`,
  );
  for (const make of [statusCommand, finalizeCommand]) upgrade.addCommand(make(context));
  return upgrade;
}

function statusCommand(context: CliContext): Command {
  const command = withDeadline(withConnection(new Command('status'))).description(
    'show the cluster version, the release of every node and region, and the connected clients of 0.8',
  );
  return onAdminInvocation(context, command, async (invocation, connection) => {
    const { status } = await survey(invocation, connection);
    const previousClients = await countPreviousClients(invocation, connection);
    if (invocation.output === 'json') invocation.terminal.out(formatJson({ ...status, previousClients }));
    else invocation.terminal.out(`${nodeTable(status)}\n${summaryOf(status)}${previousClientsText(previousClients)}`);
    return exitCode.valid;
  });
}

function finalizeCommand(context: CliContext): Command {
  const command = withDeadline(withConnection(new Command('finalize'))).description(
    'raise the cluster version in all regions, once all nodes run the new release; this cannot be undone',
  );
  return onAdminInvocation(context, command, async (invocation, connection) => {
    const { status: before, source, isOutdated } = await survey(invocation, connection);
    if (isOutdated) throw refusal(before.obstacles.join(', '));
    const call = async (body?: object): Promise<UpgradeStatus> =>
      (await requestAdmin({ ...source, ...(body && { body }) }, connection)).json() as Promise<UpgradeStatus>;
    let status = await call({ finalize: true }).catch((error: unknown) => {
      if (!(error instanceof AdminRefusal)) throw error;
      throw error.problem.code === 'UPGRADE_FIRST' ? refusal(error.problem.detail ?? '') : error;
    });
    const { terminal, output } = invocation;
    for (let waitedMs = 0; behindIn(status).length > 0 && waitedMs < spreadMsMax; waitedMs += pollEveryMs) {
      await delay(pollEveryMs, undefined, { signal: connection.signal });
      status = await call().catch(() => status);
    }
    terminal.out(output === 'json' ? formatJson(status) : summaryOf(status));
    return exitCode.valid;
  });
}

/** Admin requests have no deadline of their own, so `--timeout` interrupts them. */
function onAdminInvocation(
  context: CliContext,
  command: Command,
  body: (invocation: Invocation, connection: AdminConnection) => Promise<number>,
): Command {
  return onInvocation<ConnectionFlags & DeadlineFlags>(context, command, async (invocation, flags) => {
    const { db, terminal } = invocation;
    const { timeoutMs = flags.wait === false ? 1_000 : undefined } = callOptions(flags, terminal);
    const deadline = timeoutMs === undefined ? [] : [timeoutSignal(timeoutMs)];
    const signal = AbortSignal.any([terminal.interrupted, ...deadline]);
    return body(invocation, { db, signal, credentials: context.credentials }).catch((error: unknown) => {
      if (deadline[0]?.aborted !== true) throw error;
      const effect = command.name() === 'finalize' ? ', but the finalization may still take effect' : '';
      throw new CliError(
        `timed out${effect}. To see the cluster version, run: skerry upgrade status`,
        exitCode.timeout,
      );
    });
  });
}

function refusal(reason: string): CliError {
  return new CliError(`UPGRADE_FIRST: nothing was finalized: ${reason}.\n${remedy}`, exitCode.refused);
}

/** Queries every node of the connected region, because a node of the previous release reports its own upgrade as complete. */
async function survey(invocation: Invocation, connection: AdminConnection): Promise<Survey> {
  const { db } = invocation;
  const members = connectedMembers(invocation);
  const region = db.connection?.region ?? null;
  if (region === null || members.length === 0)
    throw new CliError('the node does not know the members of its region yet. Try again shortly');
  const replies = await Promise.all(
    members.map(async (member) => {
      const located = await locate({ ...member, region }, connection);
      if ('problem' in located) return `${member.node}: ${located.problem}`;
      const { upgrade } = located.status as { readonly upgrade?: UpgradeStatus | null };
      if (upgrade == null) return `${member.node}: it does not report its cluster version`;
      return { status: upgrade, source: { node: member.node, url: `${located.url}/admin/upgrade` } };
    }),
  );
  const [newest] = replies
    .filter((reply) => typeof reply !== 'string')
    .toSorted((a, b) => compareReleases(b.status.release, a.status.release));
  if (newest === undefined)
    throw new CliError(
      `no node of ${region} responds: ${replies.filter((reply) => typeof reply === 'string').join('; ')}`,
    );
  const obstacles = newest.status.state === 'finalized' ? obstaclesToNewerRelease(newest.status) : [];
  if (obstacles.length === 0) return { ...newest, isOutdated: false };
  return { ...newest, status: { ...newest.status, state: 'waiting', obstacles }, isOutdated: true };
}

/** The connections from clients of 0.8 to one node. */
interface PreviousClients {
  readonly region: string;
  readonly node: string;
  /** Null if the node is unreachable, or runs 0.8 itself. */
  readonly count: number | null;
}

async function countPreviousClients({ db }: Invocation, connection: AdminConnection): Promise<PreviousClients[]> {
  const regions = (await db.regions({ signal: connection.signal })).filter(({ state }) => state !== 'evicted');
  return Promise.all(
    regions.flatMap(({ region, state, nodes }) =>
      nodes.map(async (member) => {
        const located = state === 'down' ? null : await locate({ ...member, region }, connection);
        const status = located === null || 'problem' in located ? {} : located.status;
        return { region, node: member.node, count: (status as { previousClients?: number }).previousClients ?? null };
      }),
    ),
  );
}

function previousClientsText(nodes: readonly PreviousClients[]): string {
  const total = nodes.reduce((sum, { count }) => sum + (count ?? 0), 0);
  if (total === 0) return '';
  const places = nodes.flatMap(({ region, node, count }) => (count ? `${count} to ${node} of ${region}` : []));
  return (
    `Connections from clients of 0.8: ${visible(places.join(', '))}.\n` +
    'Upgrade those clients. Their conditions are regional by default, and their global locks fail once the upgrade is finalized.\n'
  );
}

/** Compares the digits as numbers, so that 0.10 follows 0.9. */
function compareReleases(a: string, b: string): number {
  return a.localeCompare(b, 'en', { numeric: true });
}

function describeMember({ node, release }: Member, region: string): string {
  return `node ${node} of ${region} ${release === null ? 'is unreachable' : `runs ${release}`}`;
}

/** If a node runs a later release than the reporting node, describes the nodes that are not known to run a later one. */
function obstaclesToNewerRelease({ release, regions }: UpgradeStatus): string[] {
  const counted = regions.filter(({ state }) => state !== 'evicted');
  const isNewer = (member: Member): boolean => member.release !== null && compareReleases(member.release, release) > 0;
  if (!counted.some(({ nodes }) => nodes.some(isNewer))) return [];
  return counted.flatMap(({ region, nodes }) =>
    nodes.flatMap((member) => (isNewer(member) ? [] : describeMember(member, region))),
  );
}

function nodeTable({ regions }: UpgradeStatus): string {
  const rows = regions.flatMap((region) =>
    (region.nodes.length === 0 ? [null] : region.nodes).map((member) => ({ region, member })),
  );
  return formatTable(rows, [
    { heading: 'REGION', cell: ({ region }) => region.region },
    { heading: 'STATE', cell: ({ region }) => (region.rejection === null ? region.state : 'rejected') },
    { heading: 'CLUSTER VERSION', cell: ({ region }) => region.clusterVersion ?? 'unknown' },
    { heading: 'NODE', cell: ({ member }) => member?.node ?? null },
    { heading: 'RELEASE', cell: ({ member }) => member?.release ?? 'unknown' },
  ]);
}

/** The regions that replicate with this one, and are not known to have its cluster version. */
function behindIn({ regions, clusterVersion }: UpgradeStatus): string[] {
  return regions.flatMap((one) =>
    one.state === 'evicted' || one.rejection !== null || one.clusterVersion === clusterVersion ? [] : one.region,
  );
}

function summaryOf(status: UpgradeStatus): string {
  const lines = status.regions.flatMap(({ region, rejection }) =>
    rejection === null ? [] : `Replication with ${region} is stopped: ${rejection}.`,
  );
  return [...stateLines(status), ...lines].map((line) => `${visible(line)}\n`).join('');
}

function stateLines(status: UpgradeStatus): string[] {
  const { state, clusterVersion, obstacles } = status;
  const version = `The cluster version is ${clusterVersion}`;
  const listed = obstacles.map((obstacle) => `  ${obstacle}`);
  switch (state) {
    case 'finalized': {
      const behind = behindIn(status);
      const rest = `Not confirmed by ${behind.join(', ')}. A region follows by itself when it is reachable and upgraded.`;
      return [`${version}: the upgrade is finalized.`, ...(behind.length === 0 ? [] : [rest])];
    }
    case 'starting':
      return [
        `${version}. This region is new, and finalizes by itself once it knows that all other regions are new too.`,
        ...listed,
        'If one of them will never run, evict it, and run: skerry upgrade finalize',
      ];
    case 'waiting':
      return obstacles.length === 0
        ? [`${version}, and all nodes run ${status.release}. To complete the upgrade, run: skerry upgrade finalize`]
        : [`${version}. The upgrade cannot be finalized yet:`, ...listed, remedy];
  }
}
