import type { RequestId, RequestMessage } from '@skerry/protocol';
import { expect, test } from 'vitest';
import { MapReads } from './map-reads.ts';

test('a get that meets a map becomes a read, and a get again if the map has become a register', () => {
  const requestId = 1 as RequestId;
  const operation = { kind: 'get', key: 'k', consistent: false, r: 2 } as const;
  const get: RequestMessage = { kind: 'request', requestId, operation, timeoutMs: null };
  const reads = new MapReads();
  const next = (type: string): RequestMessage | null =>
    reads.onAnswer(requestId, { kind: 'error', code: 'WRONG_TYPE', detail: '', details: { type } });
  reads.add(get);
  expect(next('map')?.operation).toEqual({ ...operation, kind: 'read', type: 'map' });
  expect([next('register'), next('set'), next('map')]).toEqual([get, null, null]);
});
