import { defaultLimits, LimitError, prepareOperation, stampZero, type Value } from '@skerry/crdt';
import type { Refusal } from '../validation/refusals.ts';
import type { ReplicaLimits, ReplicaOptions } from '../replica-api.ts';
import type { Answer, WriteOperation } from '@skerry/api';
import { remedyOf, type LimitedKey } from '../state/values/limit-remedies.ts';
import { updateRequestOf } from '../state/values/write-request.ts';

/** The error for a write that exceeds a limit of its type. Only the limit of bytes has a setting. */
export function limitRefusal(error: LimitError, subject: LimitedKey): Refusal {
  const refusal = { code: 'LIMIT_EXCEEDED', detail: `${error.message}; ${remedyOf(error, subject)}` } as const;
  if (error.limit !== 'valueBytesMax') return refusal;
  return { ...refusal, details: { bytesMax: error.max, setting: 'limits.valueBytesMax' } };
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
    if (error instanceof LimitError)
      return { ...answer, ...limitRefusal(error, { key: operation.key, type: request.type }) };
  }
  return answer;
}

type LimitSource = Pick<ReplicaOptions, 'replica'> & { readonly limits: Pick<ReplicaLimits, 'valueBytesMax'> };
