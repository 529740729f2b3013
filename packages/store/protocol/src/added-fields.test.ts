import { expect, it } from 'vitest';
import { withoutAddedFields, withoutTypedResults } from './added-fields.ts';

it('a 0.2 client is sent neither the flags of a listed key nor the revision of a lease', () => {
  const entry = { key: 'k', value: null, version: '1' };
  const page = { kind: 'list', entries: [entry], next: null, timeout: false } as const;
  expect(withoutAddedFields({ ...page, entries: [{ ...entry, flags: '1' }], stalenessMs: 1 })).toStrictEqual(page);
  const lease = { kind: 'lease', timeout: false, outcome: 'applied', ttlMs: 1 } as const;
  expect(withoutAddedFields({ ...lease, revision: 2 })).toStrictEqual(lease);
});

it('a 0.6 client that resolves the ticket of a sale is sent neither views nor the short keys', () => {
  const result = { key: 'k', value: null, version: '1' };
  const plain = { kind: 'txn', timeout: false, outcome: 'applied', succeeded: false, results: [result] } as const;
  const results = [{ ...result, view: { type: 'flag', enabled: true } } as const];
  expect(withoutTypedResults({ ...plain, results, short: ['stock'] })).toStrictEqual(plain);
});
