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
