import { describe, expect, it } from 'vitest';
import type { TxnOperation } from '@skerry/api';
import { get, set, valueOf, World } from '../testing/world.ts';

const reads = (count: number): TxnOperation[] => Array.from({ length: count }, () => ({ kind: 'get', key: 'large' }));

describe('a transaction that reads large values', () => {
  it('is refused with TXN_TOO_LARGE and has no effect, whereas one within the read limit succeeds', () => {
    const limits = { valueBytesMax: 1_000, txnReadBytesMax: 5_000 };
    const world = new World({ nodeCount: 1, limits });
    const node = world.awaitLeader();
    world.settle(world.call(node, set('large', 'x'.repeat(1_000))));
    const txn = (then: TxnOperation[], otherwise: TxnOperation[] = []) =>
      world.settle(world.call(node, { kind: 'txn', compares: [], then, otherwise }));
    const tooMany: TxnOperation[] = [...reads(6), { kind: 'set', key: 'k', value: new Uint8Array(1) }];
    expect(txn(tooMany)).toMatchObject({
      kind: 'error',
      code: 'TXN_TOO_LARGE',
      detail: expect.stringContaining('6000 bytes, the limit is 5000'),
    });
    expect(txn([], reads(6))).toMatchObject({ code: 'TXN_TOO_LARGE' });
    const ownWrite: TxnOperation = { kind: 'set', key: 'k', value: new Uint8Array(1_000) };
    expect(txn([ownWrite, ...reads(6).map((read) => ({ ...read, key: 'k' }))])).toMatchObject({
      code: 'TXN_TOO_LARGE',
    });
    expect(valueOf(world.settle(world.call(node, get('k'))))).toBeNull();
    expect(txn(reads(5), reads(5))).toMatchObject({ kind: 'txn', succeeded: true });
    world.settle(world.call(node, set('large', 'small by now')));
    expect(txn(tooMany)).toMatchObject({ kind: 'txn', succeeded: true });
  });

  it.each([
    { what: 'reads again on a retry, because its result is not stored', then: reads(2), again: 'later', isKept: false },
    {
      what: 'and also writes returns its original reads on a retry',
      then: [...reads(2), { kind: 'set', key: 'k', value: new Uint8Array(1) }] satisfies TxnOperation[],
      again: 'x'.repeat(100_000),
      isKept: true,
    },
  ])('$what', ({ then, again, isKept }) => {
    const world = new World();
    const leader = world.awaitLeader();
    world.settle(world.call(leader, set('large', 'x'.repeat(100_000)), { client: 'other' }));
    const txn = { kind: 'txn', compares: [], then, otherwise: [] } as const;
    const first = world.settle(world.call(leader, txn, { client: 'reader', sequence: 1 }));
    world.settle(world.call(leader, set('large', 'later'), { client: 'other' }));
    for (const name of world.names) {
      const repeated = world.settle(world.call(name, txn, { client: 'reader', sequence: 1, retry: true }));
      const [read] = repeated.kind === 'txn' ? repeated.results : [];
      expect(new TextDecoder().decode(read?.value ?? undefined)).toBe(again);
      if (isKept) expect(repeated).toEqual(first);
    }
  });
});
