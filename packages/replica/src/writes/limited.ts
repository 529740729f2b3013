import { defaultLimits, LimitError, prepareOperation, stampZero, type Value } from '@skerry/crdt';
import type { ReplicaLimits, ReplicaOptions } from '../turn/replica-api.ts';
import type { Answer, WriteOperation } from '@skerry/api';
import { updateRequestOf } from '../state/values/write-request.ts';

/** What a write would have made too large, by how much, and which setting allows more; the other limits of types are fixed. */
export function limitDetail({ message, limit }: LimitError): string {
  return limit === 'valueBytesMax' ? `${message}; to allow more, raise limits.valueBytesMax on the nodes` : message;
}

/**
 * The answer to a write, with the numbers where it was refused for a limit of its type. The log keeps the code alone, so the write is
 * prepared once more on the value as it is now. Where that has room again, the answer stays as it was.
 */
export function withLimit(
  answer: Answer,
  operation: WriteOperation,
  { read, replica, limits }: { readonly read: (key: string) => Value | null } & LimitSource,
): Answer {
  if (answer.kind !== 'error' || answer.code !== 'LIMIT_EXCEEDED' || operation.kind !== 'update') return answer;
  const value = read(operation.key);
  const request = updateRequestOf(operation.change);
  if (request === null) return answer;
  try {
    prepareOperation(value, request, {
      dot: { replica, sequence: Number.MAX_SAFE_INTEGER },
      stamp: stampZero,
      limits: { ...defaultLimits, valueBytesMax: limits.valueBytesMax },
    });
  } catch (error) {
    if (error instanceof LimitError) return { ...answer, detail: limitDetail(error) };
  }
  return answer;
}

type LimitSource = Pick<ReplicaOptions, 'replica'> & { readonly limits: Pick<ReplicaLimits, 'valueBytesMax'> };
