import { replicaId, utf8Encode } from '@skerry/base';
import { stampZero } from '@skerry/crdt';
import { expect, test } from 'vitest';
import { finalStamp } from './late-writes.ts';

// Seed 138300243 with --users --keys has such a tie. Before cluster version 0.9, replicas of 0.8 must reach the same state.
test.each([
  [8, 0],
  [9, 1],
])('at cluster version 0.%i, a promotion that ties with the current value gets the counter %i', (release, counter) => {
  const stamp = { wallMs: 1_000, counter: 0, replica: replicaId(1) };
  const register = (value: string) => ({ type: 'register', value: utf8Encode(value), replaces: null }) as const;
  const op = { dot: { replica: replicaId(9), sequence: 1 }, stamp, body: register('pending') };
  const parts = [{ ...register('committed'), stamp, dot: { replica: replicaId(5), sequence: 1 } }];
  const state = {
    current: { value: { parts }, lease: null, given: null },
    known: { collected: stampZero, clusterVersion: { release, isOrdered: true } },
  } as unknown as Parameters<typeof finalStamp>[2];
  expect(finalStamp({ key: 'k', op, base: null }, stamp, state)).toEqual({ ...stamp, counter });
});
