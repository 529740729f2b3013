import { expect, test } from 'vitest';
import type { AccessRule } from './rights.ts';
import { bypassWarnings } from './warnings.ts';

test('a role is named at the migration only for the rights that it gains', () => {
  const gainsOf = (...rules: AccessRule[]): string => bypassWarnings([{ name: 'r', rules }]).join();
  const bypass = { prefix: 'prod/shop/', allow: ['bypass'] } as const;
  expect(gainsOf({ prefix: 'prod/', allow: ['read', 'write'] })).toBe('');
  expect(gainsOf({ prefix: '', allow: ['write', 'operate'] })).toBe('');
  expect(gainsOf(bypass, { prefix: 'prod/', allow: ['write', 'schema'] })).toBe('');
  expect(gainsOf(bypass, { prefix: 'prod/', allow: ['write'] })).toMatch(/it can restore or delete the schemas of/);
  expect(gainsOf(bypass, { prefix: 'prod/shop/a', allow: ['write'] })).toMatch(/change the keys under "prod\/shop\/"/);
  expect(gainsOf({ prefix: '', allow: ['operate'] })).toMatch(/"operate".*change all keys/);
});
