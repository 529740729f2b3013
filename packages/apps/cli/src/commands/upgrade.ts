import { setTimeout as delay } from 'node:timers/promises';
import type { RegionUpgrade, UpgradeStatus } from '@skerry/protocol';
import { Command } from 'commander';
import { CliError, exitCode } from '@skerry/processes';
import { timeoutSignal } from '../base/timeout-signal.ts';
import { AdminRefusal, locate, requestAdmin, type AdminConnection } from '../cluster/admin.ts';
import { connectedMembers } from '../cluster/client-session.ts';
import { formatJson, formatTable, visible } from '../output/format.ts';
import {
  callOptions,
  onSession,
  withConnection,
  withDeadline,
  type CliContext,
  type DeadlineFlags,
  type Session,
} from '../session/command.ts';
import type { ConnectionFlags } from '../session/settings.ts';

/** How long `finalize` waits to report that the other regions have followed. They follow by themselves after that too. */
const spreadMsMax = 10_000;
const pollEveryMs = 100;

const remedy =
  'Upgrade the old nodes one release at a time. Start the unreachable ones, or remove or evict those that will not return.';
/** Version 0.2 reports itself as 0.1.0. */
const earliestReleases = '0.1 or 0.2';

/** The part of a node's `/status` that these commands read. Releases before 0.4 have no `upgrade`. */
interface NodeVersions {
  readonly version: string;
  readonly upgrade?: UpgradeStatus | null;
}

interface Finalization extends UpgradeStatus {
  /** The roles that gain rights. Only the response to the request that raises the version has them. */
  readonly warnings?: readonly string[];
}

type Member = RegionUpgrade['nodes'][number];

interface Survey {
  readonly status: UpgradeStatus;
  /** The node that reported the status. */
  readonly source: { readonly node: string; readonly url: string };
  /** A node of the connected region responds, and runs an earlier release. */
  readonly hasOldNode: boolean;
}

export function upgradeCommand(context: CliContext): Command {
  const upgrade = new Command('upgrade').addHelpText(
    'after',
    `
An upgraded cluster keeps its cluster version and its features, so any node can be downgraded, until you finalize the
upgrade. Finalizing enables the features of the new release, and cannot be undone. A new cluster needs no command.
The command names the roles that gain rights.

Examples:
  skerry upgrade status
  skerry upgrade finalize`,
  );
  for (const make of [statusCommand, finalizeCommand]) upgrade.addCommand(make(context));
  return upgrade;
}

function statusCommand(context: CliContext): Command {
  const command = withDeadline(withConnection(new Command('status'))).description(
    'show the cluster version, and the release of every node and region',
  );
  return onAdminSession(context, command, async (session, connection) => {
    const { status: reported } = await survey(session, connection);
    const status = await withRemoteReleases(reported, session, connection);
    if (session.output === 'json') session.terminal.out(formatJson(status));
    else session.terminal.out(`${nodeTable(status)}\n${summaryOf(status)}`);
    return exitCode.valid;
  });
}

function finalizeCommand(context: CliContext): Command {
  const command = withDeadline(withConnection(new Command('finalize'))).description(
    'raise the cluster version in all regions, once all nodes run the new release; this cannot be undone',
  );
  return onAdminSession(context, command, async (session, connection) => {
    const { status: before, source, hasOldNode } = await survey(session, connection);
    if (hasOldNode && before.state !== 'finalized') throw refusal(before.obstacles.join(', '));
    const call = async (body?: object): Promise<Finalization> =>
      (await requestAdmin({ ...source, ...(body && { body }) }, connection)).json() as Promise<Finalization>;
    let status = await call({ finalize: true }).catch((error: unknown) => {
      if (!(error instanceof AdminRefusal)) throw error;
      throw error.problem.code === 'UPGRADE_FIRST' ? refusal(error.problem.detail ?? '') : error;
    });
    const { terminal, output } = session;
    const { warnings } = status;
    for (const warning of warnings ?? []) terminal.err(`Warning: ${visible(warning)}\n`);
    for (let waitedMs = 0; behindIn(status).length > 0 && waitedMs < spreadMsMax; waitedMs += pollEveryMs) {
      await delay(pollEveryMs, undefined, { signal: connection.signal });
      status = await call().catch(() => status);
    }
    terminal.out(output === 'json' ? formatJson({ ...status, ...(warnings && { warnings }) }) : summaryOf(status));
    return exitCode.valid;
  });
}

/** Admin requests have no deadline of their own, so `--timeout` interrupts them. */
function onAdminSession(
  context: CliContext,
  command: Command,
  body: (session: Session, connection: AdminConnection) => Promise<number>,
): Command {
  return onSession<ConnectionFlags & DeadlineFlags>(context, command, async (session, flags) => {
    const { db, terminal } = session;
    const { timeoutMs = flags.wait === false ? 1_000 : undefined } = callOptions(flags, terminal);
    const deadline = timeoutMs === undefined ? [] : [timeoutSignal(timeoutMs)];
    const signal = AbortSignal.any([terminal.interrupted, ...deadline]);
    return body(session, { db, signal, credentials: context.credentials }).catch((error: unknown) => {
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

/** Queries every node of the connected region, because only the upgraded ones know the other regions' releases. */
async function survey(session: Session, connection: AdminConnection): Promise<Survey> {
  const { db } = session;
  const members = connectedMembers(session);
  const region = db.connection?.region ?? null;
  if (region === null || members.length === 0)
    throw new CliError('the node does not know the members of its region yet. Try again shortly');
  const replies = await Promise.all(
    members.map(async (member) => {
      const located = await locate({ ...member, region }, connection);
      return 'problem' in located
        ? { node: member.node, release: null, problem: located.problem }
        : { node: member.node, url: `${located.url}/admin/upgrade`, ...versionsIn(located.status as NodeVersions) };
    }),
  );
  const nodes = replies.map(({ node, release }) => ({ node, release }));
  if (nodes.every(({ release }) => release === null)) {
    const problems = replies.map((reply) => `${reply.node}: ${'problem' in reply ? reply.problem : ''}`);
    throw new CliError(`no node of ${region} responds: ${problems.join('; ')}`);
  }
  const phraseOf = (member: Member): string => describeMember(member, region);
  // A node of an earlier release reports its own upgrade as complete, so the newest node decides.
  for (const reply of replies.toSorted((a, b) => (b.release ?? '').localeCompare(a.release ?? ''))) {
    if (!('upgrade' in reply) || reply.upgrade === null) continue;
    const old = nodes.filter(({ release }) => release !== null && release < reply.release);
    const status = withOldNodes(reply.upgrade, old, phraseOf);
    const obstacles = status.state === 'finalized' ? obstaclesToNewerRelease(status) : [];
    if (obstacles.length === 0) return { status, source: reply, hasOldNode: old.length > 0 };
    return { status: { ...status, state: 'waiting', obstacles }, source: reply, hasOldNode: true };
  }
  throw new CliError(`no node of ${region} reports its cluster version: ${nodes.map(phraseOf).join(', ')}`);
}

function describeMember({ node, release }: Member, region: string): string {
  return `node ${node} of ${region} ${release === null ? 'is unreachable' : `runs ${release}`}`;
}

/** If a node runs a later release than the reporting node, describes the nodes that are not known to run a later one. */
function obstaclesToNewerRelease({ release, regions }: UpgradeStatus): string[] {
  const counted = regions.filter(({ state }) => state !== 'evicted');
  const isNewer = (member: Member): boolean => member.release !== null && member.release > release;
  if (!counted.some(({ nodes }) => nodes.some(isNewer))) return [];
  return counted.flatMap(({ region, nodes }) =>
    nodes.flatMap((member) => (isNewer(member) ? [] : describeMember(member, region))),
  );
}

/** A node reports a peer that it has rejected as unreachable, but this command has reached that peer. */
function withOldNodes(
  status: UpgradeStatus,
  old: readonly Member[],
  phraseOf: (member: Member) => string,
): UpgradeStatus {
  const corrected = new Map(old.map((member) => [phraseOf({ ...member, release: null }), phraseOf(member)]));
  const regions = status.regions.map((region) => {
    const nodes = region.nodes.map((member) => old.find(({ node }) => node === member.node) ?? member);
    return region.state === 'self' ? { ...region, nodes } : region;
  });
  return { ...status, regions, obstacles: status.obstacles.map((phrase) => corrected.get(phrase) ?? phrase) };
}

/**
 * A region of an old release does not announce which of its nodes run that release, so this asks those nodes. Regions that are merely
 * down are not asked, because each attempt can take seconds.
 */
async function withRemoteReleases(
  status: UpgradeStatus,
  { db }: Session,
  connection: AdminConnection,
): Promise<UpgradeStatus> {
  const isAsked = ({ state, rejection, nodes }: RegionUpgrade): boolean =>
    state !== 'self' && (state === 'up' || rejection !== null) && nodes.some(({ release }) => release === null);
  if (!status.regions.some(isAsked)) return status;
  const directory = await db.regions({ signal: connection.signal });
  const corrected = new Map<string, string>();
  const ask = async (member: Member, region: string): Promise<Member> => {
    const known = directory.find((one) => one.region === region)?.nodes.find(({ node }) => node === member.node);
    const located = member.release === null && known !== undefined && (await locate({ ...known, region }, connection));
    if (located === false || 'problem' in located) return member;
    const found = { ...member, release: versionsIn(located.status as NodeVersions).release };
    // A current node that its own region cannot reach is still an obstacle for that reason.
    if (found.release < status.release) corrected.set(describeMember(member, region), describeMember(found, region));
    return found;
  };
  const regions = await Promise.all(
    status.regions.map(async (one) =>
      isAsked(one) ? { ...one, nodes: await Promise.all(one.nodes.map((member) => ask(member, one.region))) } : one,
    ),
  );
  return { ...status, regions, obstacles: status.obstacles.map((phrase) => corrected.get(phrase) ?? phrase) };
}

function versionsIn({ version, upgrade = null }: NodeVersions): { release: string; upgrade: UpgradeStatus | null } {
  return { release: version.startsWith('0.1.') ? earliestReleases : version.split('.').slice(0, 2).join('.'), upgrade };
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
        `${version}. This region is new, and learns its cluster's version once it has reached all other regions.`,
        ...listed,
      ];
    case 'waiting':
      return obstacles.length === 0
        ? [`${version}, and all nodes run ${status.release}. To complete the upgrade, run: skerry upgrade finalize`]
        : [`${version}. The upgrade cannot be finalized yet:`, ...listed, remedy];
  }
}
