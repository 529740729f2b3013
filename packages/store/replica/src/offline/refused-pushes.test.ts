import { replicaId } from '@skerry/base';
import type { Dot } from '@skerry/crdt';
import { expect, it } from 'vitest';
import { RefusedPushes } from './refused-pushes.ts';

const dot = (sequence: number, replica = 1): Dot => ({ replica: replicaId(replica), sequence });

/** Returns the dots from 1 to 6 that must wait, given that the dots in `here` are pending or settled on this node. */
function waiting(refused: RefusedPushes, here: readonly number[], nowMs = 0): number[] {
  return [1, 2, 3, 4, 5, 6].filter((sequence) =>
    refused.followsRefusedWrite(dot(sequence), (one) => here.includes(one.sequence), nowMs),
  );
}

it('after a node has refused replicated pending writes for lack of room, later writes of the same writer wait until the refused ones arrive', () => {
  const refused = new RefusedPushes();
  expect(waiting(refused, [])).toEqual([]);
  for (const sequence of [2, 4]) refused.refuse(dot(sequence), 0);
  expect(waiting(refused, [1])).toEqual([3, 4, 5, 6]);
  expect(waiting(refused, [1, 2])).toEqual([4, 5, 6]);
  expect(waiting(refused, [1, 2, 3])).toEqual([5, 6]);
  expect(waiting(refused, [1, 2, 3, 4])).toEqual([]);
});

it('a pending write does not wait for a refused write of a different writer', () => {
  const refused = new RefusedPushes();
  refused.refuse(dot(2), 0);
  expect(refused.followsRefusedWrite(dot(3, 2), () => false, 0)).toBe(false);
});

it('later pending writes stop waiting for a refused write that is not sent again for a long time', () => {
  const refused = new RefusedPushes();
  refused.refuse(dot(2), 0);
  refused.refuse(dot(2), 9_000);
  expect(waiting(refused, [1], 18_000)).toEqual([3, 4, 5, 6]);
  expect(waiting(refused, [1], 20_000)).toEqual([]);
});
