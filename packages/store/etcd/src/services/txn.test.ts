import { expect, test } from 'vitest';
import { requestOfJson } from '../codec/json.ts';
import type { TxnRequest, TxnResponse } from '../generated/rpc.ts';
import { base64 } from '../testing/reflection.ts';
import type { Operation, UnaryCall } from './service.ts';
import { txn } from './txn.ts';

const put = (key: string): object => ({ request_put: { key: base64(key) } });
const get = (serializable: boolean): object => ({ request_range: { key: base64('a'), serializable } });
const remove = (key: string, end = ''): object => ({
  request_delete_range: { key: base64(key), range_end: base64(end) },
});
const nested = (success: object[], failure: object[] = []): object => ({ request_txn: { success, failure } });

function operationOf(success: object[], failure: object[] = []): Operation | undefined {
  let sent: Operation | undefined;
  const request = requestOfJson('TxnRequest', JSON.stringify({ success, failure }));
  txn({ request, ask: (operation: Operation) => void (sent = operation) } as unknown as UnaryCall<
    TxnRequest,
    TxnResponse
  >);
  return sent;
}

test.each([
  ['puts a key twice', [put('a'), put('a')]],
  ['deletes a key that it has put', [put('b'), remove('a', 'c')]],
  ['puts a key inside an unbounded delete', [remove('a', '\0'), put('z')]],
  ['puts a key that a nested branch puts too', [nested([], [put('a')]), put('a')]],
  ['puts and deletes a key in sibling transactions', [nested([put('a')]), nested([remove('a')])]],
])('a transaction that %s is refused', (_, success) => {
  expect(() => operationOf(success)).toThrow('etcdserver: duplicate key given in txn request');
});

test('the two branches may write the same key, and deletes may overlap', () => {
  const success = [nested([put('a')], [remove('a')]), remove('b', 'd'), remove('c'), put('d')];
  expect(operationOf(success, [put('a')])).toMatchObject({ kind: 'program', consistent: true });
});

test('a nested transaction and its parents may have 128 operations together, and a whole request may have 1,024', () => {
  const gets = (count: number): object[] => Array.from({ length: count }, () => get(false));
  expect(operationOf([...gets(27), nested(gets(100))])).toBeDefined();
  expect(() => operationOf([...gets(28), nested(gets(100))])).toThrow('too many operations');
  expect(() => operationOf(Array.from({ length: 20 }, () => nested(gets(60))))).toThrow('too many operations');
});

test('a transaction reads locally only if all its ranges are serializable', () => {
  expect(operationOf([get(true)], [get(true)])).toMatchObject({ consistent: false });
  expect(operationOf([get(true)], [get(false)])).toMatchObject({ consistent: true });
});
