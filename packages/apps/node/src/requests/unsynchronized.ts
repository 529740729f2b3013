/*
 * What a region that started empty may tell its clients until it is synchronized (I40). Any key that it lacks may exist in another
 * region, so it decides no condition, and no consistent read reports a key as absent.
 */
import { isReadStep, isTake, type ProgramStep } from '@skerry/protocol';
import type { Answer, ClientRequest, NodeAnswer } from '@skerry/replica';

type Operation = ClientRequest['operation'];

export function notSynchronizedError(region: string): Answer {
  return {
    kind: 'error',
    code: 'NOT_SYNCHRONIZED',
    detail:
      `region ${region} started empty and has not caught up, so it cannot tell which keys exist. ` +
      'Use another region or wait; if no other region has data, run skerry region declare-first',
  };
}

/** True if the request has a condition, or if any response to it would say which keys are absent. */
export function dependsOnAbsence({ operation, id, precondition, regions }: ClientRequest): boolean {
  if (precondition !== undefined || (regions === 'global' && operation.kind !== 'resolve')) return true;
  // These modes only look up or record the result of a request with an idempotency key.
  if ((id?.idempotency?.mode ?? 'write') !== 'write') return false;
  switch (operation.kind) {
    case 'swap':
    case 'expire':
      return true;
    // The result of a transaction is stored for its retries, so its reads cannot be refused afterwards.
    case 'txn':
      return operation.compares.length > 0 || operation.then.some((step) => isReadStep(step) || isTake(step));
    case 'update':
      return isTake(operation);
    case 'restore':
      return operation.mode === 'create' || operation.mode === 'update';
    case 'program':
      return operation.consistent && !operation.steps.every(isBlindStep);
    case 'list':
    case 'history':
      return operation.consistent;
    case 'range':
      return operation.consistent && (operation.prefix || operation.end !== undefined);
    default:
      return false;
  }
}

function isBlindStep(step: ProgramStep): boolean {
  if ((step.kind !== 'put' && step.kind !== 'delete') || step.onlyIf !== undefined) return false;
  return step.report !== 'previous' && (step.kind === 'delete' || (step.value !== null && step.keepLease !== true));
}

/** True if a consistent read of one key has found nothing. */
export function reportsAbsence(operation: Operation, answer: NodeAnswer): boolean {
  if (!('consistent' in operation) || !operation.consistent) return false;
  if (answer.kind === 'range')
    return (
      !answer.timeout && !answer.entries.some(({ createRevision }) => createRevision > 0) && !answer.summary?.count
    );
  const isRead = operation.kind === 'get' || operation.kind === 'read';
  return isRead && answer.kind === 'key' && !answer.timeout && answer.value === null && answer.view === undefined;
}

/** The core marks only responses that show state. Here a write is marked too, because it may have replaced a value unseen. */
export function markedBehind(answer: NodeAnswer): NodeAnswer {
  return answer.kind === 'key' && !answer.timeout ? { ...answer, behind: true } : answer;
}
