import { expect, test } from 'vitest';
import { anyone } from '../callers/table.ts';
import { OpenRequests } from './requests.ts';

test.each([
  ['an acknowledgement continues', ':ack', 5_000, 0],
  ['an acknowledgement without a deadline is cancelled', ':ack', null, 1],
  ['resolving a ticket is cancelled', '', 5_000, 1],
])('%s when its connection closes', (_, suffix, timeoutMs, cancels) => {
  let cancelled = 0;
  const requests = new OpenRequests({ request: () => {}, cancel: () => cancelled++, watchReady: () => {} });
  const ticket = `north:0:${'0'.repeat(32)}:2${suffix}`;
  requests.ask({ operation: { kind: 'resolve', ticket }, timeoutMs }, anyone).cancel();
  expect([cancelled, requests.count]).toEqual([cancels, 0]);
});

test('a transaction with too many steps is refused before any later stage examines them', async () => {
  let passed = 0;
  const target = { request: () => passed++, cancel: () => {}, watchReady: () => {} };
  const requests = new OpenRequests(target, { limits: { requestsOpenMax: 10, txnOperationsMax: 2 } });
  const then = ['a', 'b', 'c'].map((key) => ({ kind: 'get', key }) as const);
  const operation = { kind: 'txn', compares: [], then, otherwise: [] } as const;
  const { answer } = requests.ask({ operation, timeoutMs: null }, null);
  expect(passed).toBe(0);
  expect(await answer).toMatchObject({ code: 'TXN_TOO_LARGE' });
});
