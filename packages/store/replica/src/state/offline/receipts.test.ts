import { clientId, partitionId, replicaId } from '@skerry/base';
import { expect, it } from 'vitest';
import { stateKeys } from '../../store/keys.ts';
import { MemoryStorage } from '../../store/memory-storage.ts';
import { StagedStore } from '../../store/staged-store.ts';
import { decodeReceipts, encodeReceipts, Receipts, receiptsPerPage, type SettledReceipt } from './receipts.ts';

const keys = stateKeys(partitionId(0), 0);
const client = (number: number) => clientId(number.toString(16).padStart(32, '0'));

/** The `n`-th receipt of a mix of replicas, clients and outcomes. */
function receiptOf(n: number): SettledReceipt {
  const replica = replicaId(1 + (n % 3));
  return {
    dot: { replica, sequence: 1 + Math.floor(n / 3) },
    receipt: {
      state: n % 7 === 0 ? 'superseded' : 'promoted',
      stamp: n % 11 === 0 ? null : { wallMs: 1_000 + n, counter: n % 5, replica },
      reason: n % 13 === 0 ? 'FENCED' : null,
    },
    write: n % 17 === 0 ? null : { client: client(n % 5), sequence: n + 1 },
  };
}

const keyOf = ({ dot }: SettledReceipt): string => `key-${dot.replica}-${dot.sequence}`;
const all = (count: number): SettledReceipt[] => Array.from({ length: count }, (_, n) => receiptOf(n));

it('a page of receipts round-trips', () => {
  expect(decodeReceipts(encodeReceipts(all(receiptsPerPage)))).toEqual(all(receiptsPerPage));
});

it('every receipt is found by its dot and by its write ID, before and after reopening', () => {
  const store = new StagedStore(new MemoryStorage());
  const numbers = { first: 0, next: 0 };
  const receipts = new Receipts(keys, store, numbers);
  const settled = all(3 * receiptsPerPage + 40);
  for (const one of settled) receipts.add(one, keyOf(one));
  receipts.save();
  for (const opened of [receipts, new Receipts(keys, store, numbers)]) {
    for (const one of settled) {
      expect(opened.find(one.dot)).toEqual(one.receipt);
      expect(opened.keyOf(one.dot)).toBe(keyOf(one));
      if (one.write !== null) expect(opened.findByWriteId(one.write)).toEqual(one);
    }
    expect(opened.find({ replica: replicaId(1), sequence: 100_000 })).toBeNull();
    expect(opened.findByWriteId({ client: client(1), sequence: 1 })).toBeNull();
  }
});

it('trimming drops the oldest receipts in whole pages, and keeps at least the configured number', () => {
  const store = new StagedStore(new MemoryStorage());
  const numbers = { first: 0, next: 0 };
  const receipts = new Receipts(keys, store, numbers);
  const settled = all(3 * receiptsPerPage + 40);
  for (const one of settled) receipts.add(one, keyOf(one));
  const countMax = receiptsPerPage + 10;
  expect([...receipts.trim(countMax, 100_000)]).toEqual(settled.slice(0, 2 * receiptsPerPage));
  expect(receipts.count).toBe(receiptsPerPage + 40);
  expect(receipts.canTrim(countMax)).toBe(false);
  expect(receipts.find(receiptOf(0).dot)).toBeNull();
  expect(receipts.find(receiptOf(2 * receiptsPerPage).dot)).toEqual(receiptOf(2 * receiptsPerPage).receipt);
});

it('receipts are appended to a page that version 0.2 stored without keys', () => {
  const store = new StagedStore(new MemoryStorage());
  store.defer(keys.receipts(0), encodeReceipts(all(3)));
  const numbers = { first: 0, next: 3 };
  const receipts = new Receipts(keys, store, numbers);
  receipts.add(receiptOf(3), 'new');
  receipts.save();
  const opened = new Receipts(keys, store, numbers);
  expect(all(4).map(({ dot }) => opened.keyOf(dot))).toEqual([null, null, null, 'new']);
});
