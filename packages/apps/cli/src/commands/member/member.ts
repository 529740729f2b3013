import { isName, nodeId, type NodeId } from '@skerry/base';
import type { Member, MemberSpec, NodeStatus } from '@skerry/protocol';
import { Command } from 'commander';
import { CliError, exitCode, type ExitCode } from '@skerry/processes';
import { connectedMembers } from '../../shared/cluster/client-invocation.ts';
import { formatJson, formatTable } from '../../shared/output/format.ts';
import {
  callOptions,
  onInvocation,
  parseIndex,
  withConnection,
  withDeadline,
  type CliContext,
  type DeadlineFlags,
  type Invocation,
} from '../../shared/invocation/command.ts';
import { onRegionInvocation } from '../../shared/invocation/one-region.ts';
import type { ConnectionFlags } from '../../shared/invocation/settings.ts';

type CallFlags = ConnectionFlags & DeadlineFlags;

const progressEveryMs = 1_000;

const forceHelp = 'make the change even if it leaves a partition without a majority of live voters';

interface ChangeFlags extends CallFlags {
  readonly force?: boolean;
}

interface AddressFlags extends ChangeFlags {
  readonly peer: string;
  readonly client: string;
  readonly admin: string;
  readonly learner?: boolean;
}

export function memberCommand(context: CliContext): Command {
  const member = new Command('member').addHelpText(
    'after',
    `
Examples:
  skerry member ls
  skerry member add region-1-4 --peer ws://10.0.0.4:7111 --client ws://10.0.0.4:7110 --admin http://10.0.0.4:7112
  skerry member replace region-1-3 region-1-4 --peer ws://10.0.0.4:7111 --client ws://10.0.0.4:7110 --admin http://10.0.0.4:7112
  skerry member transfer region-1-2`,
  );
  for (const make of [listCommand, addCommand, removeCommand, replaceCommand, transferCommand])
    member.addCommand(make(context));
  return member;
}

function listCommand(context: CliContext): Command {
  const command = withConnection(new Command('ls')).description('list the members of the region');
  return onInvocation<ConnectionFlags>(context, command, async (invocation) => {
    const { db, terminal, output } = invocation;
    const members = connectedMembers(invocation);
    const status = await db.status({ signal: terminal.interrupted });
    const partitionsOf = (node: NodeId): number[] => partitionsHostedBy(status, node);
    // Show the partitions per node only if some node does not host all of them.
    const isPlaced =
      status.partitions.length > 1 && members.some(({ node }) => partitionsOf(node).length < status.partitions.length);
    const held = (node: NodeId): string => `${partitionsOf(node).length} of ${status.partitions.length}`;
    terminal.out(
      output === 'json'
        ? formatJson(
            members.map((each) => ({
              ...each,
              region: db.connection?.region ?? null,
              ...(isPlaced ? { partitions: partitionsOf(each.node) } : {}),
            })),
          )
        : formatTable(members, [
            { heading: 'NODE', cell: ({ node }) => node },
            { heading: 'ROLE', cell: ({ role }) => role },
            ...(isPlaced ? [{ heading: 'PARTITIONS', cell: ({ node }: Member) => held(node) }] : []),
            { heading: 'CLIENTS', cell: ({ clientUrl }) => clientUrl || null },
            { heading: 'ADMINISTRATION', cell: ({ adminUrl }) => adminUrl || null },
          ]),
    );
    return exitCode.valid;
  });
}

function addCommand(context: CliContext): Command {
  const command = withAddresses(new Command('add'))
    .description('add a node to the region; start the new node with --join')
    .argument('<node>');
  return onRegionInvocation<AddressFlags>(context, command, (invocation, flags, [node = '']) => {
    return change(invocation, flags, { add: [specOf(node, flags)], remove: [] });
  });
}

function removeCommand(context: CliContext): Command {
  const command = withDeadline(withConnection(new Command('remove')))
    .aliases(['drain', 'rm'])
    .description("move a node's partitions to other nodes, then remove it from the region")
    .argument('<node>')
    .option('--force', forceHelp);
  return onRegionInvocation<ChangeFlags>(context, command, (invocation, flags, [node = '']) => {
    return change(invocation, flags, { add: [], remove: [nameOf(node)] });
  });
}

function replaceCommand(context: CliContext): Command {
  const command = withAddresses(new Command('replace'))
    .description('replace a member with a new node in a single membership change')
    .argument('<old>')
    .argument('<new>');
  return onRegionInvocation<AddressFlags>(context, command, (invocation, flags, [old = '', node = '']) => {
    if (old === node)
      throw new CliError(
        'the old and new names are the same. To recover a node that lost its data, start it with skerry server --rebuild',
      );
    return change(invocation, flags, { add: [specOf(node, flags)], remove: [nameOf(old)] });
  });
}

function transferCommand(context: CliContext): Command {
  const command = withDeadline(withConnection(new Command('transfer')))
    .description('transfer partition leadership to another node')
    .argument('[node]', 'new leader; if omitted, the node that receives the request gives up its leaderships')
    .option('--partition <number>', 'transfer only this partition, as numbered by skerry status', parseIndex);
  return onRegionInvocation<CallFlags & { partition?: number }>(context, command, async (invocation, flags, [node]) => {
    await invocation.db.transferLeadership({
      partition: flags.partition ?? null,
      to: node === undefined ? null : nameOf(node),
      ...callOptions(flags, invocation.terminal),
    });
    return done(invocation);
  });
}

interface MemberChange {
  readonly add: readonly MemberSpec[];
  readonly remove: readonly NodeId[];
}

async function change(invocation: Invocation, flags: ChangeFlags, members: MemberChange): Promise<ExitCode> {
  const { db, terminal } = invocation;
  const options = callOptions(flags, terminal);
  const told = new Set<string>();
  const timer = setInterval(() => {
    // Progress is best effort. The membership change reports its own errors.
    void printDrainProgress(invocation, members.remove, told).catch(() => {});
  }, progressEveryMs);
  try {
    await db.changeMembers({ ...members, ...options, force: flags.force === true });
  } finally {
    clearInterval(timer);
  }
  return done(invocation);
}

/** Prints how many partitions each departing node still hosts. `told` holds the lines already printed. */
async function printDrainProgress(
  { db, terminal }: Invocation,
  nodes: readonly NodeId[],
  told: Set<string>,
): Promise<void> {
  if (nodes.length === 0) return;
  const status = await db.status({ signal: terminal.interrupted });
  for (const node of nodes) {
    // Partition 0 stays on every member until the member is removed.
    const left = partitionsHostedBy(status, node).filter((partition) => partition !== 0).length;
    const line = `${node} still has ${left} of ${status.partitions.length} partitions to move\n`;
    if (left === 0 || told.has(line)) continue;
    told.add(line);
    terminal.err(line);
  }
}

function partitionsHostedBy({ partitions }: NodeStatus, node: NodeId): number[] {
  return partitions.flatMap(({ partition, voters, learners }) =>
    voters.includes(node) || learners.includes(node) ? [partition] : [],
  );
}

function done({ terminal, output }: Invocation): ExitCode {
  terminal.out(output === 'json' ? formatJson({ done: true }) : 'done\n');
  return exitCode.valid;
}

function withAddresses(command: Command): Command {
  return withDeadline(withConnection(command))
    .requiredOption('--peer <url>', 'peer address of the new node, as ws://host:port')
    .requiredOption('--client <url>', 'client address of the new node, as ws://host:port')
    .requiredOption('--admin <url>', 'admin address of the new node, as http://host:port')
    .option('--learner', 'add the node as a learner, which replicates data but does not vote')
    .option('--force', forceHelp);
}

function specOf(node: string, flags: AddressFlags): MemberChange['add'][number] {
  return {
    node: nameOf(node),
    peerUrl: flags.peer,
    clientUrl: flags.client,
    adminUrl: flags.admin,
    learner: flags.learner === true,
    replica: null,
  };
}

function nameOf(text: string): NodeId {
  if (!isName(text)) throw new CliError(`${text} is not a valid node name`);
  return nodeId(text);
}
