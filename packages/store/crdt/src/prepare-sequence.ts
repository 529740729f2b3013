import { LimitError, noLimits, type ValueLimits } from './limits.ts';
import { applyOperation, type Operation } from './operation.ts';
import { isRefused, prepareOperation, type WriteIdentity, type WriteRequest } from './prepare.ts';
import { stampAfter } from './stamp.ts';
import { valueWeight, type Value } from './value.ts';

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
  for (const request of requests) {
    if (request.type !== 'delete' && request.type !== 'deadline' && isRefused(value, request, identity)) return null;
    const operation = prepareOperation(value, request, identity);
    if (operation === null) continue;
    const { dot, stamp, body } = operation;
    const { siblingsMax } = first.limits;
    if (body.type === 'multiRegister' && body.evicts.length > 0)
      throw new LimitError('siblingsMax', siblingsMax + body.evicts.length, siblingsMax);
    operations.push(operation);
    value = applyOperation(value, operation).state;
    identity = { ...first, dot: { ...dot, sequence: dot.sequence + 1 }, stamp: stampAfter(stamp, 0, stamp.replica) };
  }
  return operations;
}

/** Limits that `count` writes on top of `state` cannot exceed. */
export function liftedLimits(state: Value | null, count: number): ValueLimits {
  // This limit stays finite, because it also bounds the dots that a write takes from its context.
  return { ...noLimits, siblingsMax: count + (state === null ? 0 : valueWeight(state)) };
}
