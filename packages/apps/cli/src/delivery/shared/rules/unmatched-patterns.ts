import { unmatchedWarnings, type KeyLister, type RuleScope } from '@skerry/delivery-records';
import { isTypedError } from '../../../shared/base/typed-error.ts';
import type { Invocation } from '../../../shared/invocation/command.ts';

/** A mistyped pattern leaves production open or freezes a kill switch, and nobody would notice until the rule is needed. */
export async function unmatchedPatternWarnings(
  { db, checkOrigin, terminal }: Invocation,
  { keys, except }: RuleScope,
): Promise<string[]> {
  const call = { blocking: false, signal: terminal.interrupted, consistent: true, keysOnly: true };
  const list: KeyLister = async ({ prefix, ...query }) => {
    try {
      const page = checkOrigin(await db.list(prefix, { ...call, ...query }));
      return page.timeout ? null : page;
    } catch (error) {
      // The rule is stored, which a failed query must not hide.
      if (!isTypedError(error)) throw error;
      return null;
    }
  };
  return [...(await unmatchedWarnings('--keys', keys, list)), ...(await unmatchedWarnings('--except', except, list))];
}
