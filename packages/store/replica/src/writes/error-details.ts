import { defaultLimits, LimitError, prepareOperation, stampZero, type Value, valueType } from '@skerry/crdt';
import type { Refusal } from '../node/refusals.ts';
import type { NodeLimits, CoreOptions } from '../node/core-api.ts';
import type { Answer, ValueChange, WriteOperation } from '@skerry/api';
import { remedyOf } from '../state/values/limit-remedies.ts';
import { updateRequestOf } from '../state/values/write-request.ts';

type Read = (key: string) => Value | null;

/** The error for a write that exceeds a limit of its type. Only the limit of bytes has a setting. */
export function limitRefusal(error: LimitError, key: string, change: ValueChange | null): Refusal {
  const remedy = isTooLargeAlone(change, error)
    ? `divide the content of ${JSON.stringify(key)} among several keys`
    : remedyOf(error, { key, type: change?.type ?? 'register' });
  const refusal = { code: 'LIMIT_EXCEEDED', detail: `${error.message}; ${remedy}` } as const;
  if (error.limit !== 'valueBytesMax') return refusal;
  return { ...refusal, details: { bytesMax: error.max, setting: 'limits.valueBytesMax' } };
}

/** True if a document's change would exceed the limit even in a new history. */
function isTooLargeAlone(change: ValueChange | null, { limit, max }: LimitError): boolean {
  if (change?.type !== 'document' || change.action !== 'change') return false;
  if (limit === 'valueBytesMax') return change.bytes.length > max;
  return limit === 'documentOperationsMax' && change.operations > max;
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
    if (error instanceof LimitError) return { ...answer, ...limitRefusal(error, operation.key, operation.change) };
  }
  return answer;
}

type LimitSource = Pick<CoreOptions, 'replica'> & { readonly limits: Pick<NodeLimits, 'valueBytesMax'> };

/**
 * Names the key in a `WRONG_TYPE` response. The log stores only the error code, so the type comes from the current value.
 * If this node has no value of another type for the key, the response is unchanged.
 */
export function withTypeDetail(answer: Answer, operation: WriteOperation, read: Read): Answer {
  if (answer.kind !== 'error' || answer.code !== 'WRONG_TYPE') return answer;
  for (const { key, wanted, isRead } of typedKeysOf(operation)) {
    const actual = valueType(read(key)) ?? wanted;
    if (actual === wanted) continue;
    const remedy = isRead
      ? `read it with the step { read: key, type: '${actual}' }`
      : 'write it as that type, or delete it first';
    return { ...answer, detail: `the key ${JSON.stringify(key)} is a ${actual}, not a ${wanted}; ${remedy}` };
  }
  return answer;
}

function typedKeysOf(operation: WriteOperation): { key: string; wanted: string; isRead: boolean }[] {
  switch (operation.kind) {
    case 'set':
    case 'swap':
      return [{ key: operation.key, wanted: 'register', isRead: false }];
    case 'update':
      return [{ key: operation.key, wanted: operation.change.type, isRead: false }];
    case 'txn':
      return [...operation.then, ...operation.otherwise]
        .filter(({ kind }) => kind === 'get' || kind === 'set')
        .map(({ key, kind }) => ({ key, wanted: 'register', isRead: kind === 'get' }));
    default:
      return [];
  }
}
