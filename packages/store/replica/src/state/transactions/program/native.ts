import { isTypedStep, type Compare, type StepFailureReason, type TxnOperation } from '@skerry/api';
import { assert } from '@skerry/base';
import type { Stamp } from '@skerry/crdt';
import { registerAt, type Machine } from '../../machine.ts';
import type { CommandErrorCode, TxnResult } from '../../result.ts';
import { missOf } from '../../regions/missed-removals.ts';
import { Budget } from './budget.ts';
import { Evaluation, type Step } from './evaluation.ts';
import type { Write } from './overlay.ts';
import { deadlineField } from '../../values/view.ts';

interface Txn {
  readonly compares: readonly Compare[];
  readonly then: readonly TxnOperation[];
  readonly otherwise: readonly TxnOperation[];
}

/** A native transaction without typed steps, translated to a program of one branch and evaluated. Nothing is written until {@link commit}. */
export class NativeTxn {
  readonly succeeded: boolean;
  /** Why the chosen branch cannot be applied; null if it can. */
  readonly refusal: CommandErrorCode | null;
  readonly #evaluation: Evaluation;
  /** The results in order. Where `write` is set, the result still lacks the timestamp of that write. */
  readonly #results: readonly (TxnResult & { readonly write: Write | null })[];

  constructor(machine: Machine, { compares, then, otherwise }: Txn) {
    const steps: Step[] = [
      { kind: 'branch', conditions: compares, then: then.map(stepOf), otherwise: otherwise.map(stepOf) },
    ];
    // Native steps name single keys and use no budget. Their limits are settings, which the receiving node has checked.
    this.#evaluation = new Evaluation(machine, new Budget(0)).run(steps);
    const { results, failures } = this.#evaluation;
    this.succeeded = results[0]?.kind === 'branch' && results[0].succeeded;
    this.refusal = failures[0] === undefined ? null : codeOf(failures[0].reason);
    this.#results = results
      .filter((result) => result.kind === 'native')
      .map(({ key, isRead, write }) =>
        isRead && write === null
          ? { key, ...registerAt(machine, key), write }
          : {
              key,
              value: isRead ? (write?.value ?? null) : null,
              stamp: null,
              write,
              ...deadlineField(write?.expiresAtMs),
              ...(write === null && missOf(machine, key, { type: 'delete' })),
            },
      );
  }

  commit(): TxnResult[] {
    this.#evaluation.overlay.commit();
    return this.resultsWith(({ stamp }) => stamp);
  }

  /** The results if each put gets the timestamp that `stampOf` returns. */
  resultsWith(stampOf: (put: Write) => Stamp | null): TxnResult[] {
    return this.#results.map(({ stamp, write, ...result }) => ({
      ...result,
      stamp: write === null || write.value === null ? stamp : stampOf(write),
    }));
  }
}

function stepOf(operation: TxnOperation): Step {
  assert(!isTypedStep(operation), 'typed steps are tried as a draft');
  switch (operation.kind) {
    case 'get':
      return operation;
    case 'set':
      return { ...operation, kind: 'put', isNative: true };
    case 'delete':
      return { kind: 'deleteAnyType', key: operation.key };
  }
}

/** Native steps fail for no other reasons. */
function codeOf(reason: StepFailureReason): CommandErrorCode {
  if (reason === 'leaseNotFound') return 'LEASE_NOT_FOUND';
  return reason === 'valueTooLarge' ? 'LIMIT_EXCEEDED' : 'WRONG_TYPE';
}
