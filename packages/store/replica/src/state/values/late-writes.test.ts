import { replicaId, utf8Encode } from '@skerry/base';
import { applyOperation, CausalContext, stampZero, type Operation, type OperationBody } from '@skerry/crdt';
import { describe, expect, it } from 'vitest';
import type { KeyRecord } from './key-record.ts';
import { remainingDelete } from './late-writes.ts';

const dotOf = (write: number): Operation['dot'] => ({ replica: replicaId(write), sequence: 1 });
const opOf = (write: number, body: OperationBody): Operation => ({
  dot: dotOf(write),
  stamp: { wallMs: write, counter: 0, replica: replicaId(write) },
  body,
});
const register = (write: number, replaces: number | null): Operation =>
  opOf(write, { type: 'register', value: utf8Encode('a'), replaces: replaces === null ? null : dotOf(replaces) });
const element = (write: number, ...observed: number[]): Operation =>
  opOf(write, { type: 'set', action: 'add', element: utf8Encode('a'), observed: observed.map(dotOf) });
const recordOf = (op: Operation): KeyRecord => ({ value: applyOperation(null, op).state, lease: null, given: null });
const seen = (...writes: number[]): CausalContext => CausalContext.of(writes.map(dotOf));

describe('a late write that was removed before it arrived, and had replaced an older write,', () => {
  it.each<[string, Operation, KeyRecord | null, CausalContext, boolean]>([
    ['yields a delete of the older write if that has not arrived yet', register(2, 1), null, seen(), true],
    ['has no effect if the older write was already seen and removed', register(2, 1), null, seen(1), false],
    ['deletes the register that it replaced', register(2, 1), recordOf(register(1, null)), seen(1), true],
    ['has no effect on a later register', register(2, 1), recordOf(register(3, 2)), seen(1), false],
    [
      'has no effect on a later register, even if the older write may still arrive',
      register(2, 1),
      recordOf(register(3, 2)),
      seen(),
      false,
    ],
    [
      'has no effect on an earlier register that it did not see',
      register(3, 1),
      recordOf(register(2, null)),
      seen(1),
      false,
    ],
    ['deletes the set element that it replaced', element(2, 1), recordOf(element(1)), seen(1), true],
    ['has no effect if the set element that it replaced is already removed', element(2, 1), null, seen(1), false],
  ])('%s', (_, op, current, context, isLeft) => {
    expect(remainingDelete(op, { current, known: { collected: stampZero, context } }) !== null).toBe(isLeft);
  });
});
