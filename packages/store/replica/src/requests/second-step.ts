import type { ClientRequest, WriteId } from '@skerry/api';
import { prepareRemoteRemoval } from '@skerry/crdt';
import type { Replica } from '../replica.ts';
import type { ClientCommand, CommandId } from '../state/command.ts';
import { isLocalWrite } from '../state/regions/remove-remote.ts';
import { storedValueAt } from '../state/machine.ts';
import { updateRequestOf } from '../state/values/write-request.ts';
import { isRemovalStep } from '../writes/needs-space.ts';
import { tell, type WriteWaiter } from '../writes/waiting-writes.ts';

type Operation = ClientRequest['operation'];
export type RemovalOperation = Extract<Operation, { kind: 'delete' | 'update' | 'purge' }>;

interface RemoteRemovalStep {
  readonly operation: RemovalOperation;
  /** The ID of the first step. */
  readonly id: WriteId & CommandId;
  readonly timeoutMs: number | null;
  readonly waiter: WriteWaiter;
}

/** True for the writes that remove only what their region has seen. */
export function isRemoval(operation: Operation): operation is RemovalOperation {
  if (operation.kind !== 'update') return operation.kind === 'delete' || operation.kind === 'purge';
  return isRemovalStep(operation);
}

/** True for a delete that runs only its second step. */
export function isRemoteOnly(operation: RemovalOperation): boolean {
  return operation.kind === 'delete' && operation.remoteOnly === true;
}

/**
 * Repeats a removal for the writes that have arrived from other regions since its first step (I19). The command names these writes, so
 * it removes no later write even if it commits after the deadline. The caller repeats a step that is not applied.
 */
export function submitSecondStep(replica: Replica, step: RemoteRemovalStep): void {
  const { nodeContext, writes } = replica;
  const { timeoutMs, waiter } = step;
  const untilMs = nodeContext.now.monoMs + (timeoutMs ?? Infinity);
  let isSubmitted = false;
  const serve = (): void => {
    const command = commandOf(replica, step);
    if (command === null) return tell(waiter, { kind: 'applied', stamp: null });
    isSubmitted = true;
    const leftMs = timeoutMs === null ? null : Math.max(0, untilMs - nodeContext.now.monoMs);
    writes.submit({ command, keys: [], retry: false, timeoutMs: leftMs, waiter });
  };
  replica.linearize({ isOpen: () => waiter.open, serve });
  if (timeoutMs === null) return;
  nodeContext.atDeadline(
    untilMs,
    () => waiter.open,
    () => {
      if (!isSubmitted) tell(waiter, { kind: 'timedOut' });
    },
  );
}

/** Null if there is nothing to remove or to record. */
function commandOf({ state, writes }: Replica, { operation, id: first }: RemoteRemovalStep): ClientCommand | null {
  const { key } = operation;
  // The step has a record of its own, so that a retry of a completed call does not remove what was written since.
  const idempotency = first.idempotency && { ...first.idempotency, name: `${first.idempotency.name}+` };
  const nextId = (): CommandId => ({ ...writes.ownIds.next(), idempotency, note: first.note });
  if (operation.kind === 'purge') return { kind: 'purge', id: nextId(), key };
  const value = storedValueAt(state, key);
  const request = operation.kind === 'update' ? updateRequestOf(operation.change) : ({ type: 'delete' } as const);
  const remover = { dot: state.values.own.nextDot(), isLocal: isLocalWrite.bind(null, state) };
  const ops = value === null || request === null ? [] : prepareRemoteRemoval(value, request, remover);
  return ops.length === 0 && idempotency === undefined ? null : { kind: 'removeRemote', id: nextId(), key, ops };
}
