import { unmatchedWarnings, type KeyLister } from '@skerry/delivery-records';
import type { FastifyReply } from 'fastify';
import type { HttpDispatcher } from '../../../http/dispatcher.ts';

const pageTimeoutMs = 1_000;

/** Warns of the patterns that match no stored key which the caller may read. A listing that fails yields no warning. */
export function unmatchedPatternWarnings(
  dispatcher: HttpDispatcher,
  reply: FastifyReply,
  patterns: readonly string[],
): Promise<string[]> {
  const list: KeyLister = async (query) => {
    const operation = { kind: 'list', ...query, keysOnly: true, consistent: true } as const;
    const answer = await dispatcher.list(reply, operation, pageTimeoutMs);
    return answer.kind === 'list' && !answer.timeout ? answer : null;
  };
  return dispatcher.withoutRegions(reply, () => unmatchedWarnings('the pattern', patterns, list));
}
