import type { Operation } from '@skerry/api';
import { expect, test, vi } from 'vitest';
import { k0, k1, put, region, txn } from '../../testing/spanning.ts';
import { get, set } from '../../testing/world.ts';

const timeoutMs = 30 * 86_400_000;

test.each<[string, Operation]>([
  ['write', set(k0, 'v')],
  ['cross-partition transaction', txn([put(k0, 'a'), put(k1, 'b')])],
  ['read', get(k0)],
  ['list', { kind: 'list', prefix: '', after: '', limit: 10, consistent: true, keysOnly: false }],
])('a completed %s is not retained until its timeout of 30 days', (_, operation) => {
  const world = region();
  const at = vi.spyOn(world.core('n1').replicasForTests[0]!.nodeContext, 'at');
  expect(world.settle(world.call('n1', operation, { timeoutMs }))).toMatchObject({ timeout: false });
  world.skip(60_000);
  world.run(100);
  expect(at).toHaveBeenCalled();
  expect(at.mock.calls.filter(([atMs]) => atMs > 60_000 + world.nowMs)).toEqual([]);
});

test('a read without a quorum times out after 30 days, and not before', () => {
  const world = region();
  world.isolate('n1');
  const read = world.call('n1', get(k0), { timeoutMs });
  world.skip(timeoutMs - 1_000);
  world.run(900);
  expect(read.answer).toBeUndefined();
  expect(world.settle(read, 200)).toMatchObject({ timeout: true });
});
