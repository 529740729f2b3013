import { CliError, exitCode } from '@skerry/processes';
import { visible } from '../../shared/output/format.ts';
import type { CallFlags } from '../../shared/invocation/call-flags.ts';
import { callOptions, type Invocation } from '../../shared/invocation/command.ts';

export function noHistoryText(key: string): string {
  const hint = key.endsWith('/') ? 'add --prefix for the keys under it' : 'history covers only registers';
  return `not found: ${visible(key)} has no history; ${hint}`;
}

/** A mistyped key, or a prefix without --prefix, must not pass for a key that has not changed. */
export async function requireHistory(
  { db, checkOrigin, terminal }: Invocation,
  flags: CallFlags,
  key: string,
): Promise<void> {
  const { entries } = checkOrigin(
    await db.history(key, { ...callOptions(flags, terminal), regions: 1, limit: 1, as: 'bytes' }),
  );
  if (entries.length === 0) throw new CliError(noHistoryText(key), exitCode.refused);
}
