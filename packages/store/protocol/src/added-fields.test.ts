import { expect, it } from 'vitest';
import { withoutAddedFields } from './added-fields.ts';

it('a 0.2 client is sent neither the flags of a listed key nor the revision of a lease', () => {
  const entry = { key: 'k', value: null, version: '1' };
  const page = { kind: 'list', entries: [entry], next: null, timeout: false } as const;
  expect(withoutAddedFields({ ...page, entries: [{ ...entry, flags: '1' }], stalenessMs: 1 })).toStrictEqual(page);
  const lease = { kind: 'lease', timeout: false, outcome: 'applied', ttlMs: 1 } as const;
  expect(withoutAddedFields({ ...lease, revision: 2 })).toStrictEqual(lease);
});
