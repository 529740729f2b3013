import type { LookupAddress } from 'node:dns';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { AddressCache } from './address-cache.ts';

interface Lookup {
  readonly resolve: (addresses: LookupAddress[]) => void;
  readonly reject: (error: Error) => void;
}

const waitMs = 500;
let lookups: Lookup[];
let cache: AddressCache;

beforeEach(() => {
  vi.useFakeTimers();
  lookups = [];
  cache = new AddressCache(() => new Promise((resolve, reject) => lookups.push({ resolve, reject })));
});

afterEach(() => void vi.useRealTimers());

/**
 * Returns the address or error that a dial has received after `afterMs`. If given, `result` completes the latest lookup
 * immediately.
 */
async function dial(afterMs: number, result?: string | Error): Promise<unknown> {
  let received: unknown = 'nothing';
  cache.lookupWithin(waitMs)('a.test', {}, (error, address) => (received = error?.message ?? address));
  if (result instanceof Error) lookups.at(-1)?.reject(result);
  else if (result !== undefined) lookups.at(-1)?.resolve([{ address: result, family: 4 }]);
  await vi.advanceTimersByTimeAsync(afterMs);
  return received;
}

test('a changed address is used by the next dial', async () => {
  expect(await dial(0, '127.0.0.1')).toBe('127.0.0.1');
  expect(await dial(0, '127.0.0.2')).toBe('127.0.0.2');
});

test('the last good address is used while lookups fail or hang', async () => {
  await dial(0, '127.0.0.1');
  expect(await dial(0, new Error('EAI_AGAIN'))).toBe('127.0.0.1');
  expect(await dial(waitMs)).toBe('127.0.0.1');
});

test('dials neither repeat nor wait for an overdue lookup, and use its late result', async () => {
  expect(await dial(waitMs)).toBe('the DNS lookup of a.test has no response yet');
  expect(await dial(0)).toBe('the DNS lookup of a.test has no response yet');
  expect(lookups).toHaveLength(1);
  lookups[0]?.resolve([{ address: '127.0.0.1', family: 4 }]);
  await vi.advanceTimersByTimeAsync(0);
  expect(await dial(waitMs)).toBe('127.0.0.1');
});

test('a name that never resolved reports the error of its last lookup', async () => {
  expect(await dial(0, new Error('ENOTFOUND'))).toBe('ENOTFOUND');
  expect(await dial(waitMs)).toBe('ENOTFOUND');
});
