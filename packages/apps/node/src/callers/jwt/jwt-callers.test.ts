import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { TestIssuers, TestKey } from '../../testing/test-issuers.ts';
import { RenewableCaller } from '../caller-view.ts';
import { bindingKey, issuerKey, roleKey } from '../records.ts';
import { callerKey, type Caller } from '../table.ts';
import { explain } from './explain.ts';
import type { FetchedKeys } from './signing-key-cache.ts';

const url = 'https://login.example.com';
const corp = { url, audience: 'skerry', nameClaim: 'email' };
const day = 86_400_000;
const [first, second] = await Promise.all([TestKey.create('first'), TestKey.create('second')]);

let disk: Map<string, FetchedKeys | null>;
let node: TestIssuers;

function start(published: TestIssuers['published']): TestIssuers {
  const started = new TestIssuers(disk);
  started.published = published;
  for (const role of ['shop', 'billing'])
    started.store(roleKey(role), { rules: [{ prefix: `${role}/`, allow: ['read'] }], limit: { requestsPerSecond: 5 } });
  started.store(issuerKey('corp'), corp);
  for (const role of ['shop', 'billing'])
    started.store(bindingKey(role), { issuer: 'corp', claims: [{ name: 'groups', value: role }], roles: [role] });
  return started;
}

function sign(claims: object = {}, key = first, header = {}): Promise<string> {
  const exp = Date.now() / 1_000 + 3_600;
  return key.sign({ iss: url, aud: 'skerry', sub: 'u1', email: 'a@x', groups: ['shop'], exp, ...claims }, header);
}

async function callerOf(token: string | Promise<string>): Promise<Caller> {
  const caller = node.callers.callerOf(await token);
  await caller.authenticate();
  return caller;
}

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date'] });
  disk = new Map();
  node = start([first]);
});
afterEach(() => void vi.useRealTimers());

test('a caller has no rights before its verification, and then those of all matching bindings', async () => {
  const caller = node.callers.callerOf(await sign({ groups: ['shop', 'billing'] }));
  expect(caller.rights()).toBeNull();
  await caller.authenticate();
  expect(caller.rights()?.allowedPrefixes('read', '')).toEqual(['billing/', 'shop/']);
  expect(caller).toMatchObject({ name: 'corp:a@x (u1)', author: 'corp:a@x' });
});

test.each(['RS256', 'PS512', 'ES384', 'EdDSA'])('%s is accepted, also without a key ID', async (alg) => {
  const key = await TestKey.create(alg, alg);
  node.published = [first, key];
  expect((await callerOf(sign({}, key, { kid: undefined }))).problem()).toBeNull();
});

test('an accepted token is verified once for all its requests', async () => {
  const token = await sign();
  await callerOf(token);
  expect(node.callers.callerOf(token).authenticate()).toBeNull();
});

test.each<[string, () => unknown]>([
  ['its binding is deleted', () => node.store(bindingKey('shop'), null)],
  ['its issuer is deleted', () => node.store(issuerKey('corp'), null)],
  ['its issuer gets another audience', () => node.store(issuerKey('corp'), { ...corp, audience: 'other' })],
  ['its issuer gets other keys', () => node.store(issuerKey('corp'), { ...corp, jwks: { keys: [second.jwk] } })],
  ['it expires', () => vi.advanceTimersByTimeAsync(3_600_000)],
  ['the provider withdraws its key', () => ((node.published = [second]), vi.advanceTimersByTimeAsync(600_000))],
])('a connected caller loses its rights when %s', async (_, change) => {
  const caller = await callerOf(sign());
  expect(caller.rights()).not.toBeNull();
  await change();
  expect(caller.rights()).toBeNull();
  expect(caller.author).toBe('corp:a@x');
});

test("a connected caller keeps its rights if the issuer's client ID changes while the identity provider is down", async () => {
  const caller = await callerOf(sign());
  node.published = null;
  node.store(issuerKey('corp'), { ...corp, clientId: 'cli' });
  expect(caller.problem()).toBeNull();
});

test('a JWT that was not valid yet is accepted once its nbf time is reached', async () => {
  const caller = await callerOf(sign({ nbf: Date.now() / 1_000 + 120 }));
  expect(caller.problem()?.detail).toContain('not valid yet');
  await vi.advanceTimersByTimeAsync(61_000);
  await caller.authenticate?.();
  expect(caller.problem()).toBeNull();
});

describe('the identity of a JWT caller', () => {
  test('stays the same, and keeps its rate limiter, when a new token has the same subject but another email address', async () => {
    const [before, after] = [await callerOf(sign()), await callerOf(sign({ email: 'b@x' }))];
    expect(callerKey(after)).toBe(callerKey(before));
    expect(after.limiter()).toBe(before.limiter());
    const namesake = await callerOf(sign({ sub: 'u2' }));
    expect(callerKey(namesake)).not.toBe(callerKey(before));
    expect(namesake.limiter()).not.toBe(before.limiter());
  });

  test('differs between two issuers with the same URL', async () => {
    node.store(issuerKey('east'), { url, audience: 'skerry', jwks: { keys: [second.jwk] } });
    node.store(bindingKey('east'), { issuer: 'east', claims: [{ name: 'sub', value: 'u1' }], roles: ['billing'] });
    const [ofCorp, ofEast] = [await callerOf(sign()), await callerOf(sign({}, second))];
    expect(ofEast.author).toBe('east:u1');
    expect(ofEast.rights()?.allowedPrefixes('read', '')).toEqual(['billing/']);
    expect(callerKey(ofEast)).not.toBe(callerKey(ofCorp));
  });

  test('has a name without control characters', async () => {
    expect((await callerOf(sign({ email: 'a\u001b[2J\u202e\ud83d' }))).author).toBe('corp:a\ufffd[2J\ufffd\ufffd');
  });
});

test('a connection can renew its JWT only with a valid token of the same identity, and only before the old token expires', async () => {
  const caller = new RenewableCaller(await callerOf(sign()));
  const onOtherRights = vi.fn<() => void>();
  const renew = async (claims: object): Promise<void> => {
    const token = await sign({ exp: Date.now() / 1_000 + 7_200, ...claims });
    await caller.renew(node.callers.callerOf(token), onOtherRights);
  };
  for (const claims of [
    { sub: 'u2', email: 'b@x' },
    { aud: 'other', email: 'b@x' },
  ])
    await renew(claims);
  expect(caller.author).toBe('corp:a@x');
  await renew({ email: 'c@x' });
  expect([caller.author, onOtherRights.mock.calls.length]).toEqual(['corp:c@x', 0]);
  await renew({ groups: 'billing' });
  expect(onOtherRights).toHaveBeenCalledOnce();
  await vi.advanceTimersByTimeAsync(7_200_000);
  await renew({});
  expect(caller.rights()).toBeNull();
});

describe('signing keys', () => {
  test('are fetched a few times for a thousand unknown key IDs, and a rotation then takes ten seconds at most', async () => {
    for (let at = 0; at < 1_000; at++) await callerOf(sign({}, second, { kid: `unknown-${at}` }));
    expect(node.fetches).toBe(1 + 3);
    expect(node.warnings).toHaveLength(20);
    expect(node.callers.refusals).toEqual(new Map([['signature', 1_000]]));
    node.published = [second];
    await vi.advanceTimersByTimeAsync(10_000);
    expect(node.fetches).toBe(5);
    expect((await callerOf(sign({}, second))).problem()).toBeNull();
  });

  test('are not fetched for a token that fails another check', async () => {
    for (const claims of [{ iss: 'https://evil.example.com' }, { aud: 'other' }, { exp: 1 }])
      await callerOf(sign(claims, second));
    expect(node.fetches).toBe(1);
  });

  test('stay valid for seven days of a provider outage, even across a restart, and are fetched again when the outage ends', async () => {
    await callerOf(sign());
    node.issuers.stop();
    vi.setSystemTime(Date.now() + 7 * day - 60_000);
    node = start(null);
    const caller = await callerOf(sign());
    expect(caller.problem()).toBeNull();
    await vi.advanceTimersByTimeAsync(60_000);
    expect(caller.rights()).toBeNull();
    expect((await callerOf(sign())).problem()?.detail).toContain('no current signing keys');
    node.published = [first];
    expect((await callerOf(sign())).problem()).toBeNull();
  });

  test('are forgotten when the issuer gets another URL', async () => {
    await callerOf(sign());
    node.published = null;
    node.store(issuerKey('corp'), { ...corp, url: 'https://other.example.com' });
    expect((await callerOf(sign({ iss: 'https://other.example.com' }))).rights()).toBeNull();
  });
});

test.each([
  [{ aud: ['a', 'b'] }, 'the audience is ["a","b"], but issuer corp requires "skerry"'],
  [{ exp: 0 }, 'the token expired at 1970-01-01T00:00:00.000Z'],
  [{ email: undefined }, 'the claim email must name the caller, but it is missing'],
  [{ sub: 7 }, 'the claim sub must name the caller, but it is 7'],
  [{ groups: ['other'] }, 'no binding of issuer corp matches the claims of "u1"'],
])('the log and the explanation of the claims %j say: %s', async (claims, detail) => {
  const token = await sign(claims);
  const caller = await callerOf(token);
  expect(node.warnings).toEqual([`refused a JWT: ${detail}`]);
  expect((await explain(token, node.table, Date.now)).refusal?.detail).toBe(detail);
  expect(caller.problem()?.detail).not.toMatch(/corp|skerry/);
});

describe('while the rules are incomplete', () => {
  beforeEach(() => void (node.whyIncomplete = 'its region has not synchronized'));

  test.for([
    ['issuer', issuerKey('corp'), 'UNAUTHENTICATED'],
    ['binding', bindingKey('shop'), 'UNAUTHENTICATED'],
    ['role', roleKey('shop'), undefined],
  ] as const)('a JWT whose %s has not arrived must retry, and has no rights', async ([, key, laterCode]) => {
    node.store(key, null);
    const caller = await callerOf(sign());
    expect([caller.problem()?.code, caller.rights()]).toEqual(['NO_LEADER', null]);
    node.whyIncomplete = null;
    expect(caller.problem()?.code).toBe(laterCode);
  });

  test('a valid JWT works, and an expired one is refused for good', async () => {
    expect((await callerOf(sign())).problem()).toBeNull();
    expect((await callerOf(sign({ exp: 1 }))).problem()?.code).toBe('UNAUTHENTICATED');
  });
});
