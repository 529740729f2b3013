import {
  isConditionalWrite,
  lockStepOf,
  mergedConditionDetail,
  type Answer,
  type ClientRequest,
  type GlobalWrite,
  type Idempotency,
} from '@skerry/api';
import { registerValue, valueAsOf, valueType, valueVersion } from '@skerry/crdt';
import type { Replica } from '../replica.ts';
import type { DecidedOutcome } from '../state/global/messages.ts';
import type { CommandResult } from '../state/result.ts';
import { compareHolds } from '../state/transactions/program/conditions.ts';
import { deadlineFieldOf } from '../state/values/view.ts';
import {
  errorAnswer,
  isResultOfOtherWrite,
  keyReusedError,
  reusedIdError,
  withSubject,
  writeAnswer,
} from '../writes/answers.ts';
import { comparesOf } from '../writes/conditions.ts';
import { expiryTimeMs } from './majority.ts';

/* Turns the stored outcome of a global write into the response to one of its attempts, or to its `resolve`. */

const notPlain: Answer = errorAnswer(
  'WRONG_TYPE',
  'a global call can change only a plain value; to reuse the key, delete it with an ordinary call',
);
const resolvedKey: Answer = errorAnswer(
  'IDEMPOTENCY_KEY_REUSED',
  'the write with this Idempotency-Key was resolved as not applied; repeat it with a new key',
);

/** The response to a regional retry of a global write whose outcome this region has, or null if it has none. */
export function answerOfGlobalAttempt(replica: Replica, key: string, idempotency: Idempotency): Answer | null {
  const outcome = replica.state.values.global.outcomes.find(key, idempotency.name);
  if (outcome === null) return null;
  if (outcome.result.kind === 'notApplied') return resolvedKey;
  if (outcome.fingerprint !== idempotency.fingerprint) return keyReusedError;
  return writeAnswer('set', '', resultOf(replica, outcome, null));
}

export function answerOfOutcome(replica: Replica, request: ClientRequest, outcome: DecidedOutcome): Answer {
  const { operation, id } = request;
  const result = resultOf(replica, outcome, request);
  if (operation.kind === 'resolve') return withSubject(writeAnswer('resolve', '', result), outcome.key);
  const write = operation as GlobalWrite;
  if (id?.idempotency !== undefined && outcome.fingerprint !== id.idempotency.fingerprint)
    return outcome.result.kind === 'notApplied' ? resolvedKey : keyReusedError;
  // The fingerprint of an idempotency key has already matched the result to the request.
  if (id?.idempotency === undefined && isResultOfOtherWrite(write, result)) return reusedIdError;
  // The write was refused, so this is no timeout, and no duplicate can apply it.
  if (result.kind === 'notApplied' && outcome.result.kind === 'refused')
    return Object.assign({}, writeAnswer(write.kind, '', result), { timeout: false });
  if (result.kind !== 'error' || result.code !== 'WRONG_TYPE') return writeAnswer(write.kind, '', result);
  const isGuardedDelete = write.kind === 'txn' && write.then[0]?.kind === 'delete' && write.oneWinner !== undefined;
  return isGuardedDelete ? errorAnswer('SCOPE_REQUIRED', mergedConditionDetail) : notPlain;
}

/** The result that the write would have had in one region. */
function resultOf(replica: Replica, outcome: DecidedOutcome, request: ClientRequest | null): CommandResult {
  const { key, added } = outcome;
  const operation = request?.operation;
  const showsValue = operation?.kind !== 'txn' || operation.otherwise.length > 0;
  const result = added?.omitsValue === true && showsValue ? currentRefusal(replica, key, request) : outcome.result;
  if (added?.isTxn !== true || (result.kind !== 'applied' && result.kind !== 'refused')) return result;
  const { kind, ...step } = result;
  const results = kind === 'applied' || showsValue ? [{ key, value: null, ...step }] : [];
  return { kind: 'txn', succeeded: kind === 'applied', results };
}

/**
 * Shows the value that this region has now, in place of the one that the refusal found. That is the same value or a later one, so the call
 * is refused a little later. If the condition is true again, no refusal fits, and the caller learns only that nothing was written.
 */
function currentRefusal(replica: Replica, key: string, request: ClientRequest | null): CommandResult {
  const { state } = replica;
  const live = valueAsOf(state.read(key)?.value ?? null, expiryTimeMs(replica));
  // A lock is refused for its record, whatever the value.
  const isByValue = request !== null && isConditionalWrite(request.operation) && lockStepOf(request.operation) === null;
  const compares = isByValue ? comparesOf(request) : [];
  if (compares.length > 0 && compares.every((one) => compareHolds(state, one, live))) return { kind: 'notApplied' };
  const stamp = live !== null && valueType(live) === 'register' ? valueVersion(live) : null;
  return { kind: 'refused', value: registerValue(live), stamp, ...deadlineFieldOf(live) };
}
