import type { VotingRegions } from '@skerry/diagnosis';
import type { Member, NodeStatus, RegionStatus } from '@skerry/protocol';
import { Command } from 'commander';
import { exitCode } from '@skerry/processes';
import { locate, type AdminConnection } from '../../shared/cluster/admin.ts';
import { connectedMembers } from '../../shared/cluster/client-invocation.ts';
import { seesOtherRegions } from '../../shared/cluster/lag.ts';
import { formatJson, formatTable, visible } from '../../shared/output/format.ts';
import { regionSummary } from '../../shared/regions/summary.ts';
import { askOtherRegions, troubleText, type NodeReply } from './trouble.ts';
import {
  onInvocation,
  parseDelay,
  withConnection,
  type CliContext,
  type Invocation,
} from '../../shared/invocation/command.ts';
import type { ConnectionFlags } from '../../shared/invocation/settings.ts';

interface DetailedNodeStatus extends NodeStatus {
  readonly exposed?: string | null;
  readonly notReady?: string | null;
  readonly notSynchronized?: string | null;
  readonly regions?: readonly RegionStatus[];
  readonly votingRegions?: VotingRegions | null;
  /** Warnings about the region: the problem (`what`) and its remedy (`todo`). */
  readonly warnings?: readonly { readonly what: string; readonly todo: string }[];
}
type Reply = DetailedNodeStatus | { readonly problem: string };
type PartitionStatus = NodeStatus['partitions'][number];

interface MemberReply {
  readonly member: Member;
  readonly reply: Reply;
}

interface Row extends MemberReply {
  /** Null for a node that returned no status. */
  readonly partition: PartitionStatus | null;
}

export function statusCommand(context: CliContext): Command {
  const command = withConnection(new Command('status'))
    .option('--timeout <ms>', 'print what is known after this many milliseconds, or a duration such as 2s', parseDelay)
    .addHelpText(
      'after',
      `
The text also says which regions are up. It names broken links between nodes, the trouble of other regions,
such as a halt or a full disk, and the regions that could not be asked.
It lists the unhealthy, missing and waiting instances, the open rollouts and the freezes that the token may see.
None of that changes the exit code. To get the instances and rollouts as JSON, run skerry rollout ls -o json.
If --timeout ends before any node has reported a quorum, the exit code is 3.

Example:
  skerry status -o json`,
    );
  return onInvocation<ConnectionFlags & { timeout?: number }>(context, command, async (invocation, { timeout }) => {
    const { db, terminal, output } = invocation;
    const members = connectedMembers(invocation);
    const region = db.connection?.region ?? null;
    const deadline = timeout === undefined ? new AbortController().signal : AbortSignal.timeout(timeout);
    const connection = {
      db,
      signal: AbortSignal.any([terminal.interrupted, deadline]),
      credentials: context.credentials,
    };
    const asked = members.map(async (member): Promise<MemberReply> => {
      const located = await locate({ ...member, region: region ?? '' }, connection);
      return { member, reply: 'problem' in located ? located : (located.status as DetailedNodeStatus) };
    });
    const trouble = output === 'json' ? '' : findTrouble(asked, connection);
    const replies = await Promise.all(asked);
    const repliedAtMs = Date.now();
    const isAvailable = hasQuorum(replies.map(({ reply }) => reply));
    const failure = deadline.aborted ? exitCode.timeout : exitCode.refused;
    if (output === 'json') {
      const all = replies.map(({ member, reply }) => {
        return { ...member, region, ...('problem' in reply ? reply : { status: reply }) };
      });
      terminal.out(formatJson(all));
    } else {
      terminal.out(statusTable(replies.flatMap(rowsOf)));
      terminal.err(otherRegionsText(replies.map(({ reply }) => reply)));
      const { deliveryStatusText } = await import('../../delivery/shared/rollout/delivery-status.ts');
      // An empty region would refuse the listings.
      if (!replies.some(({ reply }) => 'notSynchronized' in reply && reply.notSynchronized !== null))
        terminal.out(await deliveryStatusText(db, { hasQuorum: isAvailable, signal: terminal.interrupted, deadline }));
    }
    if (members.length === 0)
      terminal.err(
        'The node does not know the members of its region yet: it has just started or is waiting to join. Try ' +
          'again shortly.\n',
      );
    for (const { member, reply } of replies) {
      if ('exposed' in reply && typeof reply.exposed === 'string')
        terminal.err(`Warning: ${member.node}: ${visible(reply.exposed)}\n`);
    }
    const reasons = replies.flatMap(({ reply }) => ('problem' in reply ? [] : [reply.notReady, reply.notSynchronized]));
    for (const reason of new Set([...reasons, whyNoVoters(replies.map(({ reply }) => reply))]))
      if (typeof reason === 'string') terminal.err(`Warning: ${visible(reason)}\n`);
    const warnings = replies.flatMap(({ reply }) => ('problem' in reply ? [] : (reply.warnings ?? [])));
    for (const warning of new Set(warnings.map(({ what, todo }) => `${what} ${todo}`)))
      terminal.err(`Warning: ${visible(warning)}\n`);
    terminal.err(
      clockWarning(
        replies.map(({ reply }) => reply),
        repliedAtMs,
      ),
    );
    terminal.err(await trouble);
    return isAvailable ? exitCode.valid : failure;
  });
}

/** Asks the other regions as soon as one member has listed them, so that a silent member does not delay that. */
async function findTrouble(
  asked: readonly Promise<MemberReply>[],
  connection: AdminConnection & Pick<Invocation, 'db'>,
): Promise<string> {
  const region = connection.db.connection?.region ?? '';
  const own = asked.map(async (each) => {
    const { member, reply } = await each;
    return { region, node: member.node, reply: reply as NodeReply['reply'] };
  });
  const first = await Promise.any(
    own.map((each) =>
      each.then(({ reply }) => ('problem' in reply ? Promise.reject(new Error(reply.problem)) : reply)),
    ),
  ).catch(() => null);
  if (first?.regions === undefined && connection.db.knownRegions.length <= 1) return '';
  const others = first === null ? [] : await askOtherRegions(first, connection);
  return troubleText(region, [...(await Promise.all(own)), ...others]);
}

/** Null once any node knows the first voters, because the others only lag. */
function whyNoVoters(replies: readonly Reply[]): string | null {
  const reports = replies.flatMap((reply) => ('problem' in reply ? [] : (reply.votingRegions ?? [])));
  const pending = reports.some(({ version }) => version > 0) ? null : (reports[0]?.pending ?? null);
  return pending === null ? null : `global locks and calls that wait for other regions are unavailable: ${pending}`;
}

/** The limit allows for the time that the slowest node takes to respond. */
const clockDifferenceMsMax = 60_000;

/** A single region that has started with a wrong clock cannot detect that, so the command compares it with this machine's. */
function clockWarning(replies: readonly Reply[], nowMs: number): string {
  const differing = replies
    .flatMap((reply) => ('problem' in reply ? [] : [reply]))
    .find(({ timeMs = nowMs }) => Math.abs(timeMs - nowMs) > clockDifferenceMsMax);
  if (differing?.timeMs === undefined) return '';
  return (
    `Warning: The clock of ${visible(differing.node)} shows ${new Date(differing.timeMs).toISOString()}, but this machine's shows ` +
    `${new Date(nowMs).toISOString()}. Keys expire by the nodes' clocks, so correct them now if they are wrong: see ` +
    'docs/operations.md#skerryregionclock.\n'
  );
}

/** Summarizes the regions, if there are several and a node can tell their state. */
function otherRegionsText(replies: readonly Reply[]): string {
  const statuses = replies.flatMap((reply) => ('problem' in reply || !seesOtherRegions(reply) ? [] : [reply]));
  const { regions = [], votingRegions } =
    statuses.find(({ partitions }) => partitions[0]?.role === 'leader') ?? statuses[0] ?? {};
  if (regions.length <= 1) return '';
  return `\n${regionSummary(regions, votingRegions?.voters.map(({ region }) => region) ?? null)}`;
}

function rowsOf({ member, reply }: MemberReply): Row[] {
  if ('problem' in reply) return [{ member, reply, partition: null }];
  return reply.partitions.map((partition) => ({ member, reply, partition }));
}

function statusTable(rows: readonly Row[]): string {
  return formatTable(rows, [
    { heading: 'NODE', cell: ({ member }) => member.node },
    { heading: 'PARTITION', cell: ({ partition }) => partition?.partition ?? null, alignRight: true },
    { heading: 'ROLE', cell: ({ partition, reply }) => partition?.role ?? ('problem' in reply ? reply.problem : null) },
    { heading: 'TERM', cell: ({ partition }) => partition?.term ?? null, alignRight: true },
    { heading: 'LEADER', cell: ({ partition }) => partition?.leader ?? null },
    { heading: 'COMMITTED', cell: ({ partition }) => partition?.commit ?? null, alignRight: true },
    { heading: 'APPLIED', cell: ({ partition }) => partition?.applied ?? null, alignRight: true },
    { heading: 'PENDING', cell: ({ partition }) => partition?.pending ?? null, alignRight: true },
    { heading: 'DISK', cell: ({ reply }) => ('problem' in reply ? null : reply.storageFull ? 'full' : 'ok') },
  ]);
}

/** True if, for every partition that any node lists, at least one node reports a quorum. */
function hasQuorum(replies: readonly Reply[]): boolean {
  const partitions = replies.flatMap((reply) => ('problem' in reply ? [] : reply.partitions));
  const alive = new Set(partitions.filter(({ quorum }) => quorum).map(({ partition }) => partition));
  return partitions.length > 0 && partitions.every(({ partition }) => alive.has(partition));
}
