import type { ClientRequest, TxnOperation } from './operations.ts';

type Operation = ClientRequest['operation'];

/** How long a removal without `regions` waits for other regions. It also waits for at most half of its timeout. */
export const arrivalWaitMsMax = 1_000;

/** True for a delete, and for the `remove`, `disable` or `reset` of a merging type. */
export function isRemovalStep(step: TxnOperation): boolean {
  if (step.kind !== 'update') return step.kind === 'delete';
  return 'action' in step.change && ['remove', 'disable', 'reset'].includes(step.change.action);
}

/** True for a consistent removal, and for a transaction that contains one. */
export function hasRemoval(operation: Operation): boolean {
  if (operation.kind === 'txn') return operation.then.some(isRemovalStep) || operation.otherwise.some(isRemovalStep);
  return (
    (operation.kind === 'delete' || operation.kind === 'update') && operation.consistent && isRemovalStep(operation)
  );
}

/** Sets {@link ClientRequest.isCurrentCaller} where it makes a difference, so that no other request pays for a copy. */
export function fromCurrentCaller<R extends ClientRequest>(request: R): R {
  const { regions, operation } = request;
  const matters = regions !== undefined || hasRemoval(operation);
  return matters ? { ...request, isCurrentCaller: true } : request;
}
