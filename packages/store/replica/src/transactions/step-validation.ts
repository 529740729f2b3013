import type { Operation, TxnOperation, ValueChange } from '@skerry/api';
import { isTake } from '@skerry/api';
import { updateRequestOf } from '../state/values/write-request.ts';
import { badRequest, type Refusal } from '../node/refusals.ts';

/** Validates the `update` steps of a transaction. `refusalOfChange` validates one change, as for a single update. */
export function refusalOfUpdateSteps(
  { then, otherwise }: Extract<Operation, { kind: 'txn' }>,
  refusalOfChange: (change: ValueChange) => Refusal | null,
): Refusal | null {
  for (const [index, step] of [...then, ...otherwise].entries()) {
    if (step.kind !== 'update') continue;
    const refusal =
      badRequest(placeProblem(step, index >= then.length)) ??
      refusalOfChange(step.change) ??
      badRequest(contextProblem(step.change));
    if (refusal !== null)
      return { ...refusal, detail: `the step on ${JSON.stringify(step.key)} is invalid: ${refusal.detail}` };
  }
  return null;
}

function placeProblem(step: Extract<TxnOperation, { kind: 'update' }>, isOtherwise: boolean): string | null {
  const { change } = step;
  if (change.type === 'document')
    return 'a transaction can read a document, but not change it; use a map, or a separate call';
  if (change.type !== 'boundedCounter') return null;
  if (change.action === 'gather') return 'a transaction cannot gather shares; gather them in a separate call before it';
  return isOtherwise && isTake(step)
    ? 'else cannot take, because it runs when a share is short; move the take to then'
    : null;
}

function contextProblem(change: ValueChange): string | null {
  return 'context' in change && updateRequestOf(change) === null
    ? 'its causal context does not come from a read'
    : null;
}
