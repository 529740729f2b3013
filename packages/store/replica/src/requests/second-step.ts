import { isRemovalStep, type Answer, type ClientRequest, type WriteId } from '@skerry/api';
import { compareStamps, prepareRemoteRemoval, stampZero, valueStamp, type Stamp, type Value } from '@skerry/crdt';
import { spaceRefusalOf } from '../group/space.ts';
import type { Replica } from '../replica.ts';
import type { ClientCommand, CommandId } from '../state/command.ts';
import { blindTombstoneCount, isLocalWrite, type TombstoneRequest } from '../state/regions/remove-remote.ts';
import { storedValueAt } from '../state/machine.ts';
import { updateRequestOf } from '../state/values/write-request.ts';
import { tell, type WriteOutcome, type WriteWaiter } from '../writes/waiting-writes.ts';
import type { SecondStep } from './open-request.ts';

type Operation = ClientRequest['operation'];
export type RemovalOperation = Extract<Operation, { kind: 'delete' | 'update' | 'purge' }>;

interface RemoteRemovalStep {
  readonly operation: RemovalOperation;
  /** The ID of the first step. */
  readonly id: WriteId & CommandId;
  readonly timeoutMs: number | null;
  readonly waiter: WriteWaiter;
  readonly tombstoneAt: Stamp | undefined;
  readonly missedAt: Stamp | undefined;
}

/** For each step of a write, when it found nothing to remove, or null. It stays among the nodes of a region. */
export type Misses = readonly (Stamp | null)[];

/** Adds the misses of the outcome to its response, if it has any. */
export function withMisses(answer: Answer, outcome: WriteOutcome): Answer {
  const results =
    outcome.kind === 'txn'
      ? outcome.results
      : outcome.kind === 'applied' || outcome.kind === 'updated'
        ? [outcome]
        : [];
  const misses: Misses = results.map(({ missedAt }) => missedAt ?? null);
  return misses.some((one) => one !== null) ? Object.assign(answer, { misses }) : answer;
}

export function hasMisses(answer: Answer): answer is Answer & { readonly misses: Misses } {
  return 'misses' in answer;
}

/**
 * The second steps of an applied write: one for each removal, or with `misses` for each that found nothing. A transaction has none for a
 * key that it tests or sets, because a write from another region would then be removed against its condition, or in place of its value.
 */
export function secondStepsOf({ operation, id }: ClientRequest, answer: Answer, misses?: Misses): SecondStep[] {
  const tombstoneOf = (step: RemovalOperation, index: number): Pick<SecondStep, 'tombstoneAt' | 'missedAt'> =>
    step.kind === 'delete' && misses?.[index] != null ? { tombstoneAt: misses[index], missedAt: misses[index] } : {};
  if (isRemoval(operation)) return [{ operation, ...tombstoneOf(operation, 0) }];
  if (operation.kind !== 'txn' || answer.kind !== 'txn' || id === undefined) return [];
  const branch = answer.succeeded ? operation.then : operation.otherwise;
  const spared = new Set([...operation.compares, ...branch.filter(({ kind }) => kind === 'set')].map(({ key }) => key));
  const { message } = operation;
  return branch.flatMap((step, index) => {
    if (!isRemovalStep(step) || misses?.[index] === null || spared.has(step.key)) return [];
    const { key } = step;
    const removal: RemovalOperation =
      step.kind === 'update'
        ? { kind: 'update', key, change: step.change, consistent: true }
        : { kind: 'delete', key, consistent: true, ...(message !== undefined && { message }) };
    const idempotency = id.idempotency && { ...id.idempotency, name: `${id.idempotency.name}+${index}` };
    return { operation: removal, id: { ...id, idempotency }, ...tombstoneOf(removal, index) };
  });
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
    // The miss tells the region stage that there is nothing to replicate. Its time is not used.
    if (command === null) return tell(waiter, { kind: 'applied', stamp: null, missedAt: stampZero });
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
function commandOf(replica: Replica, step: RemoteRemovalStep): ClientCommand | null {
  const { state, writes } = replica;
  const { operation, id: first } = step;
  const { key } = operation;
  // The step has a record of its own, so that a retry of a completed call does not remove what was written since.
  const idempotency = first.idempotency && { ...first.idempotency, name: `${first.idempotency.name}+` };
  const nextId = (): CommandId => ({ ...writes.ownIds.next(), idempotency, note: first.note });
  if (operation.kind === 'purge') return { kind: 'purge', id: nextId(), key };
  const stored = storedValueAt(state, key);
  const value = isLaterGlobalWrite(replica, stored, step.missedAt) ? null : stored;
  const request = operation.kind === 'update' ? updateRequestOf(operation.change) : ({ type: 'delete' } as const);
  const remover = { dot: state.values.own.nextDot(), isLocal: isLocalWrite.bind(null, state) };
  const ops = value === null || request === null ? [] : prepareRemoteRemoval(value, request, remover);
  const tombstone = tombstoneRequestOf(replica, step);
  if (ops.length === 0 && idempotency === undefined && tombstone === null) return null;
  return { kind: 'removeRemote', id: nextId(), key, ops, ...(tombstone && { added: { tombstone } }) };
}

/** True if a global call wrote the value after the first step. It may have begun because the key was missing, so it stays (I3). */
function isLaterGlobalWrite({ state }: Replica, value: Value | null, missedAt: Stamp | undefined): boolean {
  if (value === null || missedAt === undefined || state.values.global.writerOf(value) === null) return false;
  return compareStamps(valueStamp(value), missedAt) >= 0;
}

/** Null if the step needs no tombstone, or the region has no room for it. */
function tombstoneRequestOf(replica: Replica, { operation, tombstoneAt }: RemoteRemovalStep): TombstoneRequest | null {
  // A pending write may have been accepted just after the first step, with a timestamp that the tombstone would beat.
  if (tombstoneAt === undefined || replica.pending.ofKey(operation.key).length > 0) return null;
  const countMax = replica.nodeContext.options.limits.blindTombstonesMax;
  const hasRoom =
    blindTombstoneCount(replica.state) < countMax && spaceRefusalOf(replica, { needsSpace: true }) === null;
  return hasRoom ? { stamp: tombstoneAt, countMax } : null;
}
