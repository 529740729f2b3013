import type { Compare, TxnOperation } from '@skerry/api';
import { commandId, type CommandId } from '../command-id.ts';
import type { WriteDefinitions } from '../machine.ts';
import { NativeTxn } from '../program/native.ts';
import { list } from '../record.ts';
import { readValueBytes, type UnstoredResult } from '../result.ts';
import { compareLayout, operationLayout } from '../transactions/txn-layout.ts';

export interface TxnCommand {
  readonly kind: 'txn';
  readonly id: CommandId;
  readonly compares: readonly Compare[];
  readonly then: readonly TxnOperation[];
  readonly otherwise: readonly TxnOperation[];
}

/** The largest result of a read-only transaction that is stored for a retry. A retry of a larger one reads again. */
const storedResultBytesMax = 64 * 1_024;

/** True if neither branch of the transaction writes. */
export function isReadOnly({ then, otherwise }: Pick<TxnCommand, 'then' | 'otherwise'>): boolean {
  return [...then, ...otherwise].every(({ kind }) => kind === 'get');
}

export const txnCommands: WriteDefinitions<TxnCommand> = {
  txn: {
    code: 4,
    fields: {
      id: commandId,
      compares: list(compareLayout),
      then: list(operationLayout),
      otherwise: list(operationLayout),
    },
    answer(machine, command) {
      const txn = new NativeTxn(machine, command);
      if (txn.refusal !== null) return { kind: 'error', code: txn.refusal };
      const result = { kind: 'txn', succeeded: txn.succeeded, results: txn.commit() } as const;
      if (!isReadOnly(command) || readValueBytes(result) <= storedResultBytesMax) return result;
      return { ...result, isPassing: true } satisfies UnstoredResult;
    },
  },
};
