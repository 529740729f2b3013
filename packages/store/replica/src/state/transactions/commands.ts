import { hasTypedSteps, isReadStep, type Compare, type TxnOperation } from '@skerry/api';
import { deadlineOf } from '@skerry/crdt';
import { commandId, type CommandId } from '../retries/command-id.ts';
import { valueAt, type Machine, type WriteDefinitions } from '../machine.ts';
import { compareHolds, refusalOfGuard } from './program/conditions.ts';
import { NativeTxn } from './program/native.ts';
import { count, list } from '../encoding/record.ts';
import { flag, tagged } from '../encoding/tagged.ts';
import { readValueBytes, type CommandResult, type UnstoredResult } from '../result.ts';
import { Draft } from './draft.ts';
import { applySteps, requestShares } from './steps.ts';
import { compareLayout, operationLayout } from './txn-layout.ts';
import { hasGlobalConditions, scopeRequired } from '../global/scope.ts';

export interface TxnCommand {
  readonly kind: 'txn';
  readonly id: CommandId;
  readonly compares: readonly Compare[];
  readonly then: readonly TxnOperation[];
  readonly otherwise: readonly TxnOperation[];
  readonly added?: AddedFields;
}

interface AddedFields {
  /** With typed steps, the receiving node's limit on the size of the results. Merged values have no maximum size from which a bound would follow. */
  readonly readBytesMax?: number;
  /** Each `set` of `then` gets the deadline of the value that it replaces. It needs cluster version 0.9. */
  readonly keepsDeadline?: true;
  /** The caller has named no scope, so the transaction is refused once the partition knows another region (I38). */
  readonly needsOneWinner?: true;
}

/** The largest result of a read-only transaction that is stored for a retry. A retry of a larger one reads again. */
const storedResultBytesMax = 64 * 1_024;

/** True if neither branch of the transaction writes. */
export function isReadOnly({ then, otherwise }: Pick<TxnCommand, 'then' | 'otherwise'>): boolean {
  return [...then, ...otherwise].every(isReadStep);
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
    added: tagged<AddedFields>({ readBytesMax: [1, count], keepsDeadline: [2, flag], needsOneWinner: [3, flag] }),
    answer(machine, given) {
      if (given.added?.needsOneWinner === true && hasGlobalConditions(machine)) return scopeRequired;
      const refusal = refusalOfGuard(machine, given.compares);
      if (refusal !== null) return { kind: 'error', ...refusal };
      const command = given.added?.keepsDeadline === true ? withKeptDeadlines(machine, given) : given;
      const result = hasTypedSteps(command) ? runTyped(machine, command) : runOnRegisters(machine, command);
      if (result.kind !== 'txn' || !isReadOnly(command) || readValueBytes(result) <= storedResultBytesMax)
        return result;
      return { ...result, isPassing: true } satisfies UnstoredResult;
    },
  },
};

function withKeptDeadlines(machine: Machine, command: TxnCommand): TxnCommand {
  const then = command.then.map((step): TxnOperation => {
    const ms = deadlineOf(valueAt(machine, step.key));
    return step.kind === 'set' && ms !== undefined ? { ...step, expiry: { kind: 'at', ms } } : step;
  });
  return { ...command, then };
}

function runOnRegisters(machine: Machine, command: TxnCommand): CommandResult {
  const txn = new NativeTxn(machine, command);
  if (txn.refusal !== null) return { kind: 'error', code: txn.refusal };
  return { kind: 'txn', succeeded: txn.succeeded, results: txn.commit() };
}

function runTyped(machine: Machine, { compares, then, otherwise, added }: TxnCommand): CommandResult {
  const { stamp, timeMs } = machine.values.nextIdentity();
  const options = { stamp, timeMs, isVote: false, readBytesMax: added?.readBytesMax ?? Infinity };
  const first = compares.every((one) => compareHolds(machine, one)) ? new Draft(machine, then, options) : null;
  const short = first?.short ?? [];
  const succeeded = first !== null && short.length === 0;
  const { failure, effects, results } = succeeded ? first : new Draft(machine, otherwise, options);
  if (failure !== null) return { kind: 'error', ...failure };
  applySteps(machine, succeeded ? then : otherwise, { stamp, timeMs, effects, results });
  requestShares(machine, then, short);
  return { kind: 'txn', succeeded, results, ...(short.length > 0 && { short }) };
}
