import { KeyPatterns, prefixesOf, type RuleScope } from '@skerry/delivery-records';
import { isTypedError } from '../../base/typed-error.ts';
import { visible } from '../../output/format.ts';
import type { Session } from '../../session/command.ts';

const pageKeysMax = 1_000;
const pagesMax = 10;

/** A mistyped pattern leaves production open or freezes a kill switch, and nobody would notice until the rule is needed. */
export async function warnOfUnmatchedPatterns(session: Session, { keys, except }: RuleScope): Promise<void> {
  const given = [...keys.map((one) => ['--keys', one] as const), ...except.map((one) => ['--except', one] as const)];
  try {
    for (const [flag, pattern] of given)
      if (await matchesNoKey(session, pattern))
        session.terminal.err(
          `Warning: ${flag} '${visible(pattern)}' matches no stored key that the token may read; check its spelling\n`,
        );
  } catch (error) {
    // The rule is stored, which a failed query must not hide.
    if (!isTypedError(error)) throw error;
  }
}

/** Returns false if the listing is too long or too slow to tell. */
async function matchesNoKey({ db, checkOrigin, terminal }: Session, pattern: string): Promise<boolean> {
  const matcher = new KeyPatterns<true>();
  matcher.add(pattern, true);
  const [prefix = ''] = prefixesOf([pattern]);
  const call = { blocking: false, signal: terminal.interrupted, consistent: true, keysOnly: true, limit: pageKeysMax };
  for (let [page, after] = [0, '']; page < pagesMax; page++) {
    const { entries, next, timeout } = checkOrigin(await db.list(prefix, { ...call, after }));
    if (timeout || entries.some(({ key }) => matcher.match(key).length > 0)) return false;
    if (next === null) return true;
    after = next;
  }
  return false;
}
