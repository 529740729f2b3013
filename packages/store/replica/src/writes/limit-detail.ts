import { defaultLimits, LimitError, prepareOperation, stampZero, type Value } from '@skerry/crdt';
import type { Refusal } from '../validation/refusals.ts';
import type { ReplicaLimits, ReplicaOptions } from '../replica-api.ts';
import type { Answer, WriteOperation } from '@skerry/api';
import { updateRequestOf } from '../state/values/write-request.ts';

/**
 * The error for a write that exceeds a limit of its type. It names the setting to raise if there is one; the
 * other limits are fixed.
 */
export function limitRefusal({ message, limit, max }: LimitError): Refusal {
  const code = 'LIMIT_EXCEEDED';
  if (limit !== 'valueBytesMax') return { code, detail: message };
  const setting = `limits.${limit}`;
  return {
    code,
    detail: `${message}; to allow more, raise ${setting} on the nodes`,
    details: { bytesMax: max, setting },
  };
}

/**
 * Adds the sizes to a `LIMIT_EXCEEDED` response. The log stores only the error code, so the write is prepared again on
 * the current value. If it no longer exceeds the limit, the response is unchanged.
 */
export function withLimitDetail(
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
    if (error instanceof LimitError) return { ...answer, ...limitRefusal(error) };
  }
  return answer;
}

type LimitSource = Pick<ReplicaOptions, 'replica'> & { readonly limits: Pick<ReplicaLimits, 'valueBytesMax'> };
