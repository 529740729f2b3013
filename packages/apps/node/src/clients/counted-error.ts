import type { ErrorCode } from '@skerry/protocol';
import type { NodeAnswer } from '@skerry/replica';

/**
 * The code under which a response counts as an error, or null. A read or write that times out has no error response,
 * but has failed for its caller. A wait, such as that for a receipt, times out in normal operation.
 */
export function countedErrorOf(answer: NodeAnswer): ErrorCode | null {
  if (answer.kind === 'error') return answer.code;
  const isCall = answer.kind === 'key' || answer.kind === 'txn' || answer.kind === 'list';
  return isCall && answer.timeout ? 'TIMEOUT' : null;
}
