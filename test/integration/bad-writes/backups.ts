/* Saves, merges and restores the backups of a cluster in virtual time, whose nodes have no admin port. */
import type { VirtualCluster } from '@skerry/testing/internal';
import { mergeBackups } from '../../../packages/apps/cli/src/commands/backup/merge.ts';
import type { BackupInput } from '../../../packages/apps/cli/src/commands/backup/read.ts';
import { restore, type RestoreOptions } from '../../../packages/apps/cli/src/commands/backup/restore.ts';
import type { TestCli } from '../../../packages/apps/cli/src/testing/test-cli.ts';
import { testTerminal } from '../../../packages/apps/cli/src/testing/test-terminal.ts';
import { BackupSnapshot } from '../../../packages/apps/server/src/admin/backup-snapshot.ts';
import { localPieces } from '../../../packages/apps/server/src/admin/local-backup.ts';

const { interrupted: signal } = testTerminal();

function inputOf(name: string, text: string): BackupInput {
  return { name, bytes: () => testTerminal({ input: text }).input() };
}

/** The local backup of each running node. */
export async function backupsOf(cluster: VirtualCluster, initialPartitions: number): Promise<Record<string, string>> {
  // A node saves its applied state with a delay.
  await cluster.advance(2_000);
  const backups: Record<string, string> = {};
  for (const { region, machines } of cluster.regions)
    for (const [node, { core, node: running }] of machines) {
      if (core === null || running === null) continue;
      const origin = { cluster: 'test', region, node };
      const applied = (): (number | null)[] =>
        core.status.node().partitions.map((one) => (one.role === 'elsewhere' ? null : one.applied));
      const { requests } = running;
      const parts = { requests, applied, save: () => {}, core: () => core, initialPartitions, origin };
      const snapshot = new BackupSnapshot(parts, 'hosted');
      backups[node] = [...(await localPieces(snapshot, { ...origin, prefix: '', timeMs: 0 }))].join('');
      snapshot.release();
    }
  return backups;
}

export async function merged(
  backups: Record<string, string>,
  without: string[] = [],
  allowIncomplete = true,
): Promise<[string, string]> {
  const inputs = Object.entries(backups).map(([name, text]) => inputOf(name, text));
  const { pieces, warnings } = await mergeBackups(inputs, { without, allowIncomplete, signal });
  return [[...pieces].join(''), warnings.join('')];
}

/** The default is the restore of `--as new`. */
export async function restoreKeys(cli: TestCli, backup: string, options: Partial<RestoreOptions> = {}): Promise<void> {
  const call = { blocking: false as const, timeoutMs: Infinity, consistent: true, signal };
  const asNew = { mode: 'merge', prefix: '', isNew: true, keys: 0, call } as const;
  await restore(inputOf('backup', backup), await cli.invocation(), { ...asNew, ...options });
}
