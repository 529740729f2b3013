import type { ClientRequest } from '@skerry/replica';
import fc from 'fast-check';
import { beforeEach, describe, expect, test } from 'vitest';
import { checkAccess } from '../access/guard.ts';
import { newToken, accessEnabledKey, roleKey, tokenKey } from './records.ts';
import { operationBytes, largestLimit, RateLimiter } from './rate-limit.ts';
import { AccessTable, type Caller } from './table.ts';
import { utf8Encode } from '@skerry/base';
import { TestIssuers } from '../testing/test-issuers.ts';

function meterOf(...limit: Parameters<RateLimiter['setLimit']>): RateLimiter {
  const meter = new RateLimiter();
  meter.setLimit(...limit);
  return meter;
}

test('the rate limiter never passes more than its rate plus a burst of one second, in any interval', () => {
  const steps = fc.array(fc.tuple(fc.nat(1_500), fc.integer({ min: 1, max: 40 })), { maxLength: 60 });
  fc.assert(
    fc.property(fc.integer({ min: 1, max: 30 }), steps, (requestsPerSecond, times) => {
      const meter = meterOf({ requestsPerSecond }, 0);
      let nowMs = 0;
      const passedAtMs: number[] = [];
      for (const [pauseMs, requests] of times) {
        nowMs += pauseMs;
        for (let i = 0; i < requests; i++) if (meter.takeOrReject(0, nowMs) === null) passedAtMs.push(nowMs);
      }
      let excessMax = 0;
      for (const [i, fromMs] of passedAtMs.entries())
        for (const [j, toMs] of passedAtMs.entries())
          if (j >= i) excessMax = Math.max(excessMax, j - i + 1 - requestsPerSecond * (1 + (toMs - fromMs) / 1_000));
      expect(excessMax).toBeLessThanOrEqual(1e-6);
    }),
  );
});

test('a refused request passes after the delay that its error names', () => {
  const meter = meterOf({ requestsPerSecond: 7 }, 0);
  for (let i = 0; i < 7; i++) expect(meter.takeOrReject(0, 0)).toBeNull();
  expect(meter.takeOrReject(0, 0)).toBe('the rate limit is 7 requests per second on each node; retry in 143 ms');
  expect([meter.takeOrReject(0, 142), meter.takeOrReject(0, 143)]).toEqual([expect.any(String), null]);
  expect(meter.refusedCount).toBe(2);
});

test('a value larger than the limit per second passes, and its bytes and those of responses delay later requests', () => {
  const meter = meterOf({ bytesPerSecond: 100 }, 0);
  expect(meter.takeOrReject(250, 0)).toBeNull();
  expect(meter.takeOrReject(1, 1_500)).toContain('100 bytes per second on each node; retry in 10 ms');
  expect(meter.takeOrReject(1, 1_510)).toBeNull();
  meter.chargeResponse(500);
  expect(meter.waitMs(1_510)).toBe(5_010);
});

test('a token with several roles gets the largest limit, and a role without a limit removes it', () => {
  const [small, large] = [{ requestsPerSecond: 5, bytesPerSecond: 9 }, { requestsPerSecond: 50 }];
  expect(largestLimit([small, large])).toEqual({ requestsPerSecond: 50 });
  expect(largestLimit([small, undefined])).toEqual({});
  expect(largestLimit([small])).toEqual(small);
});

test('the size of an operation includes the keys and values of its nested steps', () => {
  const value = new Uint8Array(100);
  const then = [{ kind: 'set', key: 'key', value }] as const;
  expect(operationBytes({ kind: 'txn', compares: [], then, otherwise: [] })).toBe('txnsetkey'.length + 100);
});

describe('tokens of a role with a limit', () => {
  const [one, two] = [newToken(), newToken()];
  let nowMs = 0;
  let table: AccessTable;
  const store = (key: string, record: object): void =>
    table.apply([{ key, value: utf8Encode(JSON.stringify(record)) }]);
  const get: ClientRequest['operation'] = { kind: 'get', key: 'k', consistent: true };
  const ask = (caller: Caller, operation: ClientRequest['operation'] = get): string => {
    const judged = checkAccess(
      { operation, timeoutMs: null },
      { caller, isNative: true },
      { audit: null, hasLoadedRules: true, nowMs: () => nowMs },
    );
    return 'answer' in judged && judged.answer.kind === 'error' ? judged.answer.code : 'passed';
  };
  const setRole = (limit?: object): void =>
    store(roleKey('app'), { rules: [{ prefix: '', allow: ['read', 'write'] }], limit });

  beforeEach(() => {
    nowMs = 0;
    table = new AccessTable({
      issuers: new TestIssuers().issuers,
      bootstrapToken: null,
      always: false,
      nowMs: () => nowMs,
    });
    store(accessEnabledKey, {});
    setRole({ requestsPerSecond: 2 });
    for (const { id, hash } of [one, two])
      store(tokenKey(id), { name: 'shop', hash, roles: ['app'], endMs: null, madeMs: 0 });
  });

  test('each have their own budget, which all of their connections share', () => {
    const [first, second, other] = [one, one, two].map(({ text }) => table.callerOf(text)) as [Caller, Caller, Caller];
    expect([first, second, first, second].map((caller) => ask(caller))).toEqual([
      'passed',
      'passed',
      'RATE_LIMITED',
      'RATE_LIMITED',
    ]);
    expect(ask(other)).toBe('passed');
    expect([...table.refusals]).toEqual([
      [`shop (${one.id})`, 2],
      [`shop (${two.id})`, 0],
    ]);
    // Renewals pass above the limit, or a busy application would lose its locks.
    expect(ask(first, { kind: 'leaseKeepAlive', lease: 'l', key: 'k' })).toBe('passed');
    expect(ask(first, { kind: 'renewLeases', leases: ['l'], key: 'k' })).toBe('passed');
    nowMs = 2_000;
    expect(ask(second)).toBe('passed');
  });

  test('get a changed or removed limit immediately', () => {
    const caller = table.callerOf(one.text);
    expect([ask(caller), ask(caller), ask(caller)]).toEqual(['passed', 'passed', 'RATE_LIMITED']);
    // An unrelated rule change does not refill the bucket.
    store(roleKey('other'), { rules: [{ prefix: '', allow: ['read'] }] });
    expect(ask(caller)).toBe('RATE_LIMITED');
    setRole({ requestsPerSecond: 3 });
    expect(ask(caller)).toBe('passed');
    setRole();
    for (let i = 0; i < 10; i++) expect(ask(caller)).toBe('passed');
  });
});

test('without access rules, all callers share the rate limit from the settings', () => {
  const table = new AccessTable({
    issuers: new TestIssuers().issuers,
    bootstrapToken: null,
    always: false,
    nowMs: () => 0,
    openLimit: { requestsPerSecond: 1 },
  });
  const meters = [null, 'anything'].map((token) => table.callerOf(token).limiter());
  expect(meters.map((meter) => meter?.takeOrReject(0, 0) ?? null)).toEqual([null, expect.any(String)]);
  table.configure({ bootstrapToken: null });
  expect(table.callerOf(null).limiter()).toBeNull();
});
