import { compareBytes } from '@skerry/base';
import { unsetMs } from './expiry/deadlines.ts';
import { checkLimit, LimitError, noLimits, type ValueLimits } from './limits.ts';
import { applyOperation, type Operation } from './operation.ts';
import { isRefused, prepareOperation, type WriteIdentity, type WriteRequest } from './prepare.ts';
import { applySetWrites } from './types/set/set-writes.ts';
import { stampAfter } from './stamp.ts';
import { setBytes } from './types/set/set.ts';
import { partOf, valueWeight, type Value } from './value.ts';

/**
 * Prepares consecutive writes of one key, each on the result of the earlier ones, so that the caller can apply all or
 * none. `first` is the identity of the first write, and the others take the following dots and timestamps. Returns null
 * if the value declines a write, as a bounded counter does when too little is left.
 * @throws WrongTypeError, LimitError (also instead of evicting a sibling), RangeError
 */
export function prepareSequence(
  state: Value | null,
  requests: readonly WriteRequest[],
  first: Required<WriteIdentity>,
): Operation[] | null {
  const operations: Operation[] = [];
  let value = state;
  let identity = first;
  let runsLeft = runsMax;
  for (let at = 0; at < requests.length;) {
    const length = runsLeft > 0 ? runLength(value, requests, at) : 1;
    const from = operations.length;
    for (const request of requests.slice(at, (at += length))) {
      if (request.type !== 'delete' && request.type !== 'deadline' && isRefused(value, request, identity)) return null;
      const operation = prepareOperation(value, request, identity);
      if (operation === null) continue;
      operations.push(operation);
      const { dot, stamp } = operation;
      identity = { ...first, dot: { ...dot, sequence: dot.sequence + 1 }, stamp: stampAfter(stamp, 0, stamp.replica) };
    }
    if (length > 1) runsLeft--;
    value = applyChecked(value, operations.slice(from), first.limits);
  }
  return operations;
}

/** The merge of a run scans the set, so only the removals and the additions of a difference are treated as runs. */
const runsMax = 2;

/**
 * The number of requests from `at` on that can be prepared on the same state, because they concern different elements of
 * a set. A deadline is passed on from write to write, so a set that has one takes no runs.
 */
function runLength(value: Value | null, requests: readonly WriteRequest[], at: number): number {
  if (value?.parts.some(({ deadlines = [] }) => deadlines.some(({ atMs }) => atMs !== unsetMs)) === true) return 1;
  let end = at + 1;
  for (; end < requests.length; end++) {
    const [previous, next] = [requests[end - 1], requests[end]];
    if (previous?.type !== 'set' || next?.type !== 'set' || previous.action !== next.action) break;
    if ((previous.expiresAtMs ?? next.expiresAtMs) !== undefined || compareBytes(previous.element, next.element) >= 0)
      break;
  }
  return end - at;
}

/** Applies one operation or one run, and checks the limits that preparing them has not enforced. */
function applyChecked(value: Value | null, operations: readonly Operation[], limits: ValueLimits): Value | null {
  const [first] = operations;
  if (first === undefined) return value;
  const { body } = first;
  if (body.type === 'multiRegister' && body.evicts.length > 0)
    throw new LimitError('siblingsMax', limits.siblingsMax + body.evicts.length, limits.siblingsMax);
  if (operations.length === 1) return applyOperation(value, first).state;
  const { state } = applySetWrites(value, operations);
  if (body.type === 'set' && body.action === 'add' && Number.isFinite(limits.valueBytesMax))
    checkLimit(limits, 'valueBytesMax', setBytes(partOf(state, 'set')));
  return state;
}

/** Limits that `count` writes on top of `state` cannot exceed. */
export function liftedLimits(state: Value | null, count: number): ValueLimits {
  // This limit stays finite, because it also bounds the dots that a write takes from its context.
  return { ...noLimits, siblingsMax: count + (state === null ? 0 : valueWeight(state)) };
}
