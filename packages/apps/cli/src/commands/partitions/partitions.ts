import type { NodeStatus } from '@skerry/protocol';
import { Command } from 'commander';
import { exitCode } from '@skerry/processes';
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

const progressEveryMs = 2_000;

export function partitionsCommand(context: CliContext): Command {
  const partitions = new Command('partitions').addHelpText(
    'after',
    `
Examples:
  skerry partitions ls
  skerry partitions split --to 16`,
  );
  for (const make of [listCommand, splitCommand]) partitions.addCommand(make(context));
  return partitions;
}

function listCommand(context: CliContext): Command {
  const command = withConnection(new Command('ls')).description('list the partitions with their leaders and replicas');
  return onInvocation<ConnectionFlags>(context, command, async ({ db, checkOrigin, terminal, output }) => {
    const { partitions } = await db.status({ signal: terminal.interrupted });
    checkOrigin({ region: db.connection?.region });
    const rows = partitions.map(({ partition, leader, voters, learners }) => ({ partition, leader, voters, learners }));
    terminal.out(
      output === 'json'
        ? formatJson(rows)
        : formatTable(rows, [
            { heading: 'PARTITION', cell: ({ partition }) => partition },
            { heading: 'LEADER', cell: ({ leader }) => leader },
            { heading: 'VOTERS', cell: ({ voters }) => voters.join(' ') || null },
            { heading: 'LEARNERS', cell: ({ learners }) => learners.join(' ') || null },
          ]),
    );
    return exitCode.valid;
  });
}

function splitCommand(context: CliContext): Command {
  const command = withDeadline(withConnection(new Command('split')))
    .description('split every partition online; other regions follow, and a split cannot be undone')
    .requiredOption(
      '--to <number>',
      'target number of partitions: the current number times 2, 4, 8 and so on',
      parseIndex,
    );
  return onRegionInvocation<ConnectionFlags & DeadlineFlags & { to: number }>(
    context,
    command,
    async (invocation, flags) => {
      const { db, terminal, output } = invocation;
      const startMs = performance.now();
      const timer = setInterval(() => {
        // Progress is best effort. The split reports its own errors.
        void printSplitProgress(invocation, flags.to, startMs).catch(() => {});
      }, progressEveryMs);
      try {
        await db.splitPartitions(flags.to, callOptions(flags, terminal));
      } finally {
        clearInterval(timer);
      }
      terminal.out(output === 'json' ? formatJson({ partitions: flags.to }) : `${flags.to} partitions\n`);
      return exitCode.valid;
    },
  );
}

async function printSplitProgress({ db, terminal }: Invocation, count: number, startMs: number): Promise<void> {
  const { partitions }: NodeStatus = await db.status({ signal: terminal.interrupted });
  const seconds = Math.round((performance.now() - startMs) / 1_000);
  terminal.err(
    partitions.length === 1
      ? `waiting for ${seconds} s: the first split has not begun, and needs a response from every region\n`
      : `splitting for ${seconds} s: ${partitions.length} of ${count} partitions exist or are being created\n`,
  );
}
