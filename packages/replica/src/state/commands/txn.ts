import { assert } from '@skerry/base';
import { isTombstone, registerValue, stampToText, valueStamp, valueType, type ValueType } from '@skerry/crdt';
import type { Compare, TxnOperation } from '@skerry/api';
import { commandId, type CommandId } from '../command-id.ts';
import { deleteKey, valueAt, registerAt, type Machine, type Writes } from '../machine.ts';
import { list } from '../record.ts';
import { readBytes, type CommandErrorCode, type PassingResult, type TxnResult } from '../result.ts';
import { compareLayout, operationLayout } from '../transactions/txn-layout.ts';
import { sameValue } from './writes.ts';

export interface TxnCommand {
  readonly kind: 'txn';
  readonly id: CommandId;
  readonly compares: readonly Compare[];
  readonly then: readonly TxnOperation[];
  readonly otherwise: readonly TxnOperation[];
}

/** What a transaction read, and wrote nothing, is kept for a retry up to here. */
const keptBytesMax = 64 * 1_024;

/** It changes nothing, whichever branch is taken. */
export function isRead({ then, otherwise }: Pick<TxnCommand, 'then' | 'otherwise'>): boolean {
  return [...then, ...otherwise].every(({ kind }) => kind === 'get');
}

export const transactions: Writes<TxnCommand> = {
  txn: {
    code: 4,
    fields: {
      id: commandId,
      compares: list(compareLayout),
      then: list(operationLayout),
      otherwise: list(operationLayout),
    },
    answer(machine, { compares, then, otherwise }) {
      const succeeded = compares.every((compare) => holds(machine, compare));
      const branch = succeeded ? then : otherwise;
      // All or nothing: what would fail refuses the whole before anything is written (I14).
      const code = refusalOf(machine, branch);
      if (code !== null) return { kind: 'error', code };
      const results = branch.map((operation) => carryOut(machine, operation));
      const result = { kind: 'txn', succeeded, results } as const;
      if (!isRead({ then, otherwise }) || readBytes(result) <= keptBytesMax) return result;
      return { ...result, isPassing: true } satisfies PassingResult;
    },
  },
};

export function holds(machine: Machine, compare: Compare): boolean {
  const current = valueAt(machine, compare.key);
  if (compare.kind === 'value') {
    // A value of another type equals no register, and is not missing either.
    const type = valueType(current);
    return (type === null || type === 'register') && sameValue(registerValue(current), compare.equals);
  }
  const found = current !== null && !isTombstone(current) ? stampToText(valueStamp(current)) : '';
  const wanted = compare.version ?? '';
  switch (compare.relation) {
    case '<':
      return found < wanted;
    case '=':
      return found === wanted;
    case '>':
      return found > wanted;
  }
}

/** Why the branch cannot be carried out; null: it can. */
export function refusalOf(machine: Machine, branch: readonly TxnOperation[]): CommandErrorCode | null {
  const types: Map<string, ValueType | null> = new Map();
  for (const operation of branch) {
    const { key, kind } = operation;
    if (kind === 'set' && operation.lease !== undefined && machine.leases.find(operation.lease) === null)
      return 'LEASE_NOT_FOUND';
    // It was checked when the request came, against the limit of another node than the one that wrote the entry.
    if (kind === 'set' && !machine.values.hasRoomFor(operation.value)) return 'LIMIT_EXCEEDED';
    const type = types.has(key) ? (types.get(key) ?? null) : valueType(valueAt(machine, key));
    if (kind !== 'delete' && type !== null && type !== 'register') return 'WRONG_TYPE';
    types.set(key, kind === 'set' ? 'register' : kind === 'delete' ? null : type);
  }
  return null;
}

function carryOut(machine: Machine, operation: TxnOperation): TxnResult {
  const { key } = operation;
  switch (operation.kind) {
    case 'get':
      return { key, ...registerAt(machine, key) };
    case 'set': {
      const end = machine.values.write(key, { type: 'register', value: operation.value }, operation.lease ?? null);
      // Types, leases and sizes were checked.
      assert('stamp' in end, 'a set in a transaction cannot fail', { key });
      return { key, value: null, stamp: end.stamp };
    }
    case 'delete':
      deleteKey(machine, key);
      return { key, value: null, stamp: null };
  }
}
