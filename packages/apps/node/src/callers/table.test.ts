import { utf8Encode } from '@skerry/base';
import { beforeEach, describe, expect, test } from 'vitest';
import { TestIssuers } from '../testing/test-issuers.ts';
import { accessPrefix, newToken, accessEnabledKey, roleKey, tokenKey } from './records.ts';
import { allRights } from './rights.ts';
import { AccessTable } from './table.ts';

let nowMs = 0;
let table: AccessTable;
const token = newToken();

function make(options: Partial<ConstructorParameters<typeof AccessTable>[0]> = {}): AccessTable {
  const issuers = new TestIssuers().issuers;
  return new AccessTable({ bootstrapToken: null, always: false, issuers, nowMs: () => nowMs, ...options });
}

function store(key: string, record: object | null): void {
  table.apply([{ key, value: record === null ? null : utf8Encode(JSON.stringify(record)) }]);
}

function storeToken(change: object = {}): void {
  store(tokenKey(token.id), { name: 'shop', hash: token.hash, roles: ['app'], endMs: null, madeMs: 0, ...change });
}

beforeEach(() => {
  nowMs = 1_000;
  table = make();
});

test('without access rules, every caller has all rights, with or without a token', () => {
  for (const text of [null, token.text, 'nonsense']) {
    expect(table.callerOf(text).problem()).toBeNull();
    expect(table.callerOf(text).rights()).toBe(allRights);
  }
});

describe('with access rules', () => {
  beforeEach(() => {
    store(accessEnabledKey, {});
    store(roleKey('app'), { rules: [{ prefix: 'app/', allow: ['read'] }] });
    storeToken();
  });

  test('a token has the rights of its roles, and a missing or unknown token has none', () => {
    expect(table.callerOf(token.text).rights()?.may('read', 'app/x')).toBe(true);
    expect(table.callerOf(token.text).rights()?.may('write', 'app/x')).toBe(false);
    expect(table.callerOf(null).problem()?.detail).toContain('an access token is required');
    const other = `${token.text.slice(0, -1)}${token.text.endsWith('A') ? 'B' : 'A'}`;
    for (const text of [other, token.text.slice(1), newToken().text, token.hash, '']) {
      expect(table.callerOf(text).problem()?.detail).toContain('unknown access token');
      expect(table.callerOf(text).rights()).toBeNull();
    }
  });

  test("a token's rights are computed once for all its requests, and again after a rule changes", () => {
    const rights = table.callerOf(token.text).rights();
    expect(table.callerOf(token.text).rights()).toBe(rights);
    store(roleKey('app'), { rules: [{ prefix: 'other/', allow: ['read'] }] });
    expect(table.callerOf(token.text).rights()?.may('read', 'app/x')).toBe(false);
  });

  test('a change of a role or token applies immediately to a connected caller', () => {
    const caller = table.callerOf(token.text);
    expect(caller.rights()?.may('write', 'app/x')).toBe(false);
    store(roleKey('app'), { rules: [{ prefix: 'app/', allow: ['write'] }] });
    expect(caller.rights()?.may('write', 'app/x')).toBe(true);
    storeToken({ endMs: 2_000 });
    expect(caller.problem()).toBeNull();
    nowMs = 2_000;
    expect(caller.problem()?.detail).toContain('has expired');
    expect(caller.rights()).toBeNull();
    storeToken();
    expect(caller.problem()).toBeNull();
    store(tokenKey(token.id), null);
    expect(caller.problem()?.detail).toContain('unknown access token');
  });

  test('a malformed role record grants nothing', () => {
    table.apply([{ key: roleKey('app'), value: utf8Encode('{"rules":[{"prefix":"","allow":["all"]}]}') }]);
    expect(table.callerOf(token.text).rights()?.may('read', 'app/x')).toBe(false);
    table.apply([{ key: `${accessPrefix}later/thing`, value: utf8Encode('{}') }]);
    expect(table.isOn).toBe(true);
  });
});

test('a bootstrap token has all rights, and turns access control on', () => {
  table = make({ bootstrapToken: 'a-token-to-begin-with' });
  expect(table.callerOf('a-token-to-begin-with').rights()).toBe(allRights);
  expect(table.callerOf('a-token-to-begin-witH').rights()).toBeNull();
  expect(table.callerOf(null).rights()).toBeNull();
  expect(make({ always: true }).callerOf(null).rights()).toBeNull();
});

test('a token that has arrived before its role must retry while the rules are incomplete', () => {
  table = make({ always: true, whyIncomplete: () => 'its region has not synchronized' });
  store(tokenKey(token.id), { name: 'shop', hash: token.hash, roles: ['late'], endMs: null, madeMs: 0 });
  const caller = table.callerOf(token.text);
  expect([caller.problem()?.code, caller.rights()]).toEqual(['NO_LEADER', null]);
  store(roleKey('late'), { rules: [{ prefix: '', allow: ['read'] }] });
  expect([caller.problem(), caller.rights()?.may('read', 'k')]).toEqual([null, true]);
});
