import { utf8Encode } from '@skerry/base';
import { expect, test } from 'vitest';
import { Rights, type AccessAction } from '../callers/rights.ts';
import { anyone } from '../callers/table.ts';
import { checkAccess } from './guard.ts';

test('until the data is migrated, a quorum-less write needs "write", and "bypass" does not stand in for it', () => {
  const operation = { kind: 'set', key: 'a', value: utf8Encode('v'), consistent: false, bypass: 'outage' } as const;
  const decide = (allow: AccessAction[], isMigrating: boolean): unknown =>
    checkAccess(
      { operation, timeoutMs: null },
      { caller: { ...anyone, rights: () => new Rights([{ prefix: '', allow }]) }, isNative: true },
      { audit: null, hasLoadedRules: true, nowMs: () => 0, isMigrating: () => isMigrating },
    );
  expect(decide(['bypass'], true)).toMatchObject({ answer: { code: 'NO_LEADER' } });
  expect(decide(['bypass'], false)).toMatchObject({ kind: 'pass' });
  expect(decide(['write', 'bypass'], true)).toMatchObject({ kind: 'pass' });
});
