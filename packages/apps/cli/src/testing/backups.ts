import { createHash } from 'node:crypto';
import { restore, type RestoreCounts, type RestoreMode } from '../commands/backup/restore.ts';
import type { TestCli } from './test-cli.ts';
import { testTerminal } from './test-terminal.ts';

/** A complete backup of the test cluster that consists of these lines. */
export function backupOf(lines: readonly object[], header: object = {}): string {
  const head = { skerry: 'backup', format: 1, cluster: 'test', region: 'r', node: 'n', prefix: '', timeMs: 0 };
  const text = [{ ...head, ...header }, ...lines].map((line) => `${JSON.stringify(line)}\n`).join('');
  return `${text}${JSON.stringify({ skerry: 'end', sha256: createHash('sha256').update(text).digest('hex') })}\n`;
}

interface Options {
  readonly cli: TestCli;
  readonly mode?: RestoreMode;
  readonly isNew?: boolean;
  readonly signal?: AbortSignal;
}

/** Restores the keys of {@link backupOf} these lines. */
export async function restored(
  lines: readonly object[],
  { cli, mode = 'merge', isNew = false, signal = testTerminal().interrupted }: Options,
): Promise<RestoreCounts> {
  const terminal = { ...testTerminal({ input: backupOf(lines) }), interrupted: signal };
  return restore({ name: 'the backup', bytes: () => terminal.input() }, await cli.invocation(terminal), {
    mode,
    prefix: '',
    isNew,
    keys: lines.length,
    call: { blocking: false as const, timeoutMs: Infinity, consistent: true, signal },
  });
}
