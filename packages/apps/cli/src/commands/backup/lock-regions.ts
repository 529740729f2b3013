import { isTypedError } from '../../shared/base/typed-error.ts';
import type { ApplyOptions } from '../types/apply-record.ts';
import { visible } from '../../shared/output/format.ts';
import { assignCommand, type LockAssignment } from '../../shared/regions/lock-rules.ts';
import type { Invocation } from '../../shared/invocation/command.ts';

/**
 * Restores the saved lock-region rules of the prefixes that have none, and returns how many. It never changes a rule,
 * because the prefix may have been moved for a reason. For each skipped rule, such as one whose region is not added
 * yet, it prints the command that sets it.
 */
export async function restoreLockRegions(
  saved: readonly LockAssignment[],
  { db, terminal }: Invocation,
  call: ApplyOptions,
): Promise<number> {
  if (saved.length === 0) return 0;
  const reasonOf = (error: unknown): string => {
    if (!isTypedError(error) || terminal.interrupted.aborted) throw error;
    return error.message;
  };
  const present = await db.lockRegions(call).catch(reasonOf);
  let restored = 0;
  for (const rule of saved) {
    const current = typeof present === 'string' ? null : present.find(({ prefix }) => prefix === rule.prefix)?.region;
    if (current === rule.region) continue;
    let problem: string | null = typeof present === 'string' ? present : null;
    if (current != null) problem = `it is now ${current}`;
    problem ??= await db.setLockRegion(rule.prefix, rule.region, call).then(() => null, reasonOf);
    if (problem === null) restored++;
    else
      terminal.err(
        `${visible(`Warning: the lock region of ${JSON.stringify(rule.prefix)} was not restored: ${problem}`)}\n` +
          `  To restore it later, run: ${assignCommand(rule)}\n`,
      );
  }
  return restored;
}
