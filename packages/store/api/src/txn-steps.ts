import type { TxnOperation } from './operations.ts';
import type { ValueChange, ValueType } from './value-types.ts';

/** A step of a transaction that changes nothing. */
export type TxnReadStep = Extract<TxnOperation, { readonly kind: 'get' | 'read' }>;

/** A step that names the type of its value. */
export type TypedStep = Extract<TxnOperation, { readonly kind: 'read' | 'update' }>;

export function isReadStep<Step extends { readonly kind: string }>(step: Step): step is Extract<Step, TxnReadStep> {
  return step.kind === 'get' || step.kind === 'read';
}

/** True for a step or an update that takes from a bounded counter. */
export function isTake({ change }: { readonly kind: string; readonly change?: ValueChange }): boolean {
  return change?.type === 'boundedCounter' && change.action === 'take';
}

export function isTypedStep<Step extends { readonly kind: string }>(step: Step): step is Extract<Step, TypedStep> {
  return step.kind === 'read' || step.kind === 'update';
}

/** True if the result of a step that updates this type has a view. The other types can be large, and need a `read` step. */
export function hasSmallView(type: ValueType): boolean {
  return type === 'counter' || type === 'flag' || type === 'boundedCounter';
}

export function hasTypedSteps(
  txn: Readonly<Record<'then' | 'otherwise', readonly { readonly kind: string }[]>>,
): boolean {
  return txn.then.some(isTypedStep) || txn.otherwise.some(isTypedStep);
}
