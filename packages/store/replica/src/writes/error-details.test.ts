import { utf8Encode } from '@skerry/base';
import { expect, it } from 'vitest';
import type { Operation } from '@skerry/api';
import { set, World } from '../testing/world.ts';

const add = (element: string, consistent: boolean): Operation => ({
  kind: 'update',
  key: 's',
  change: { type: 'set', action: 'add', element: utf8Encode(element) },
  consistent,
});

it.each([true, false])(
  'the error for a set that would be too large gives its size and the limit (consistent: %s)',
  (consistent) => {
    const world = new World({ limits: { valueBytesMax: 100 } });
    const leader = world.awaitLeader();
    world.settle(world.call(leader, add('a'.repeat(60), consistent), { sequence: 1 }));
    expect(world.settle(world.call(leader, add('b'.repeat(60), consistent), { sequence: 2 }))).toMatchObject({
      code: 'LIMIT_EXCEEDED',
      detail: expect.stringMatching(
        /^the value would have 1[2-6]\d bytes, the limit is 100; remove elements from "s", or raise limits\.valueBytesMax on the nodes$/,
      ) as string,
    });
  },
);

it('the error for a document whose first change is too large gives its size and the limit', () => {
  const world = new World();
  const change = { type: 'document', action: 'change', bytes: utf8Encode('x'), operations: 100_001 } as const;
  const operation: Operation = { kind: 'update', key: 'd', change, consistent: true };
  expect(world.settle(world.call(world.awaitLeader(), operation))).toMatchObject({
    code: 'LIMIT_EXCEEDED',
    detail: expect.stringMatching(
      /^the value would have 100001 operations in its history, the limit is 100000; divide the content of "d"/,
    ) as string,
  });
});

it('an element can be removed although it exceeds the limit of a value', () => {
  const world = new World({ limits: { valueBytesMax: 100 } });
  const leader = world.awaitLeader();
  const element = new Uint8Array(101);
  const changes = [{ type: 'set', action: 'add', element }] as const;
  world.settle(world.call(leader, { kind: 'restore', key: 's', changes, mode: 'create' }, { sequence: 1 }));
  const change = { type: 'set', action: 'remove', element } as const;
  const removal: Operation = { kind: 'update', key: 's', change, consistent: true };
  expect(world.settle(world.call(leader, removal, { sequence: 2 }))).toMatchObject({ outcome: 'applied' });
});

it.each([
  [
    set('k', 'x'.repeat(101)),
    'the value has 101 bytes, the limit is 100; to allow more, raise limits.valueBytesMax on the nodes',
  ],
  [
    set('k'.repeat(2_000), ''),
    'the key has 2000 bytes, the limit is 1024; to allow more, raise limits.keyBytesMax on the nodes',
  ],
])('a refusal names size, limit and setting', (operation, detail) => {
  const world = new World({ limits: { valueBytesMax: 100 } });
  expect(world.settle(world.call(world.awaitLeader(), operation))).toMatchObject({ detail });
});
