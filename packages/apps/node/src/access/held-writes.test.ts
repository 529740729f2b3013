import { clientId } from '@skerry/base';
import type { ClientRequest } from '@skerry/replica';
import { expect, test } from 'vitest';
import { HeldWrites } from './held-writes.ts';

const id = { client: clientId('0'.repeat(32)), sequence: 1, answeredBelow: 0, retry: false };

function deleting(...keys: string[]): ClientRequest {
  const then = keys.map((key) => ({ kind: 'delete', key }) as const);
  return { operation: { kind: 'txn', compares: [], then, otherwise: [] }, id, timeoutMs: null };
}

test('a write that waits for an access or schema check delays only consistent writes of the same keys', () => {
  const held = new HeldWrites({ needsQuorum: true });
  held.hold(1, deleting('a'));
  const quorumless = { operation: { kind: 'delete', key: 'a', consistent: false }, id, timeoutMs: null } as const;
  const read = { operation: { kind: 'get', key: 'a', consistent: true }, timeoutMs: null } as const;
  const blocked = [deleting('b', 'a'), deleting('b'), quorumless, read].map((request) => held.blocks(request));
  expect(blocked).toEqual([true, false, false, false]);
});

test('writes of a key are sent in order, also when the one before them is cancelled', () => {
  const held = new HeldWrites({ needsQuorum: true });
  const sent: number[] = [];
  [deleting('a'), deleting('a', 'b'), deleting('b'), deleting('c')].forEach((request, at) => held.hold(at, request));
  for (const handle of [3, 2, 1]) held.release(handle, () => sent.push(handle));
  expect(sent).toEqual([3]);
  expect(held.drop(0)).toBe(true);
  expect(sent).toEqual([3, 1, 2]);
  expect([held.drop(1), held.blocks(deleting('a', 'b'))]).toEqual([false, false]);
});
