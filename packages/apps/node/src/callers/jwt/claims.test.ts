import { isJwt, jwtExpiryMs } from '@skerry/base';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { mismatchOf, quote } from './claims.ts';
import { parseJwt, timeRefusal } from './jwt.ts';
import { BindingIndex } from './issuers.ts';

const claims = JSON.parse(`{
  "sub": "alice", "groups": ["platform", 7], "id": 42, "huge": 9007199254740993, "verified": true, "none": null,
  "realm": { "roles": ["ops"] }, "kubernetes.io": { "namespace": "shop", "pod": { "name": "web" } },
  "https://example.com/team": "blue"
}`) as Record<string, unknown>;

test.each([
  ['sub=alice', true],
  ['sub=alic', false],
  ['sub=Alice', false],
  ['groups=platform', true],
  ['groups=7', true],
  ['groups=platform,7', false],
  ['id=42', true],
  ['huge=9007199254740992', false],
  ['verified=true', true],
  ['none=null', false],
  ['missing=undefined', false],
  ['realm.roles=ops', true],
  ['realm=[object Object]', false],
  ['kubernetes.io.namespace=shop', true],
  ['kubernetes.io.pod.name=web', true],
  ['https://example.com/team=blue', true],
  ['sub.length=5', false],
  ['groups.length=2', false],
  ['constructor.name=Object', false],
])('the condition %s matches: %s', (condition, expected) => {
  const [name = '', value = ''] = condition.split('=');
  expect(mismatchOf(claims, { name, value }) === null).toBe(expected);
});

test('BindingIndex grants a JWT the roles of exactly those bindings whose claim conditions all match', () => {
  const [name, value] = [fc.constantFrom('a', 'b', 'c'), fc.constantFrom('1', '2', '3')];
  const conditions = fc.array(fc.record({ name, value }), { minLength: 1, maxLength: 3 });
  const tokens = fc.dictionary(name, fc.oneof(value, fc.array(value)));
  const property = fc.property(fc.array(conditions), tokens, (lists, given) => {
    const bindings = lists.map((list, at) => ({ issuer: 'corp', claims: list, roles: [`role-${at}`] }));
    const matching = bindings.filter((binding) =>
      binding.claims.every((each) => [given[each.name]].flat().includes(each.value)),
    );
    expect(new BindingIndex(bindings).rolesOf(given)).toEqual(matching.flatMap(({ roles }) => roles).toSorted());
  });
  fc.assert(property);
});

test('a token is compared with few of 10,000 bindings that share a condition', () => {
  const bindings = Array.from({ length: 10_000 }, (_, at) => ({
    issuer: 'github',
    claims: [
      { name: 'owner', value: '1' },
      { name: 'repository', value: String(at) },
    ],
    roles: [`role-${at}`],
  }));
  let reads = 0;
  const counted = new Proxy<Record<string, string>>(
    { owner: '1', repository: '77' },
    { get: (target, name: string) => (reads++, target[name]) },
  );
  expect(new BindingIndex(bindings).rolesOf(counted)).toEqual(['role-77']);
  expect(reads).toBeLessThan(10);
});

test.each([
  [{ exp: 1_000 }, 'expired'],
  [{ exp: 1_000.001 }, null],
  [{ exp: 2_000, nbf: 1_060, iat: 1_060 }, null],
  [{ exp: 2_000, nbf: 1_061 }, 'early'],
  [{ exp: 2_000, iat: 1_061 }, 'early'],
  [{}, 'claim'],
  [{ exp: '2000' }, 'claim'],
  [{ exp: Infinity }, 'claim'],
  [{ exp: 2_000, nbf: null }, 'claim'],
])('at second 1,000, the times %j are refused as: %s', (times, reason) => {
  expect(timeRefusal(times, 1_000_000)?.reason ?? null).toBe(reason);
});

test('no header or claims make parsing throw', () => {
  const encode = (text: string): string => Buffer.from(text).toString('base64url');
  const names = fc.constantFrom('alg', 'kid', 'exp', 'nbf', 'iat');
  const part = fc.oneof(
    fc.string(),
    fc.json(),
    fc.dictionary(names, fc.jsonValue()).map((each) => JSON.stringify(each)),
  );
  const property = fc.property(fc.oneof(part, fc.constant('{"alg":"ES256"}')), part, (header, payload) => {
    const text = `${encode(header)}.${encode(payload)}.`;
    const jwt = parseJwt(text);
    const refusal = 'reason' in jwt ? jwt : timeRefusal(jwt.claims, 0);
    expect(refusal !== null || (isJwt(text) && jwtExpiryMs(text) !== null)).toBe(true);
  });
  fc.assert(property, { numRuns: 2_000 });
  expect(quote(JSON.parse('['.repeat(6_000) + ']'.repeat(6_000))).length).toBeLessThan(400);
});
