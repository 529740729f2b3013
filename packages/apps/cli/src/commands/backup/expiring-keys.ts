import { CliError, exitCode } from '@skerry/processes';
import { isTypedError } from '../../shared/base/typed-error.ts';
import type { Invocation } from '../../shared/invocation/command.ts';
import { countOf, visible } from '../../shared/output/format.ts';
import { isEmpty } from './empty-cluster.ts';

/** What a restore does with the keys that have a deadline in the backup, and that the cluster no longer has. */
export type ExpiringChoice = 'restore' | 'skip';

export interface ExpiringKeys {
  readonly count: number;
  /** The first of them. */
  readonly examples: readonly string[];
}

/**
 * Such a key is often a session that has ended, which a restore must not bring back unasked. A cluster that has never had
 * data has ended no session.
 */
export async function askAboutExpiring(
  invocation: Invocation,
  { count, examples }: ExpiringKeys,
): Promise<ExpiringChoice> {
  if (await isUnused(invocation)) return 'restore';
  const names = visible([...examples, ...(count > examples.length ? ['...'] : [])].join(', '));
  const problem = `the restore would bring back ${countOf(count, 'key')} with a deadline, which can include ended sessions: ${names}`;
  const reply = await invocation.terminal.ask(`Warning: ${problem}. Restore them, skip them, or cancel? [r/s/C] `);
  if (/^\s*r(estore)?\s*$/i.test(reply ?? '')) return 'restore';
  if (/^\s*s(kip)?\s*$/i.test(reply ?? '')) return 'skip';
  throw new CliError(
    reply === null
      ? `refused: ${problem}. Nothing was changed. Pass --expiring-keys skip or --expiring-keys restore, or narrow the restore with --prefix`
      : 'refused: nothing was changed',
    exitCode.refused,
  );
}

/** False if in doubt. A region can also be empty because it is behind, or because all of its keys were deleted. */
async function isUnused(invocation: Invocation): Promise<boolean> {
  const { db, terminal } = invocation;
  const call = { blocking: false, signal: terminal.interrupted };
  try {
    if (!(await isEmpty(invocation, call))) return false;
    const { entries, behind } = await db.history('', { ...call, prefix: true, limit: 1, as: 'bytes' });
    return entries.length === 0 && behind !== true;
  } catch (error) {
    if (!isTypedError(error) || terminal.interrupted.aborted) throw error;
    return false;
  }
}
