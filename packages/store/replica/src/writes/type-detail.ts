import type { Answer, WriteOperation } from '@skerry/api';
import { valueType, type Value } from '@skerry/crdt';

type Read = (key: string) => Value | null;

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
