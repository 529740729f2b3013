import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { TestIssuers, TestKey } from '../../testing/test-issuers.ts';
import { bindingKey, issuerKey, roleKey } from '../records.ts';
import type { Caller } from '../table.ts';
import { explain } from './explain.ts';

const url = 'https://login.example.com';
const email = 'alice@example.com';
const key = await TestKey.create('first');
const corp = { url, audience: 'skerry', nameClaim: 'email', jwks: { keys: [key.jwk] } };

let node: TestIssuers;

function bind(role: string, name: string, value: string): void {
  node.store(roleKey(role), { rules: [{ prefix: `${role}/`, allow: ['read'] }] });
  node.store(bindingKey(role), { issuer: 'corp', claims: [{ name, value }], roles: [role] });
}

function sign(claims: object, header: object = {}): Promise<string> {
  const exp = Date.now() / 1_000 + 3_600;
  return key.sign({ iss: url, aud: 'skerry', sub: 'u1', email, groups: ['shop'], exp, ...claims }, header);
}

async function callerOf(claims: object, header: object = {}): Promise<Caller> {
  const caller = node.callers.callerOf(await sign(claims, header));
  await caller.authenticate();
  return caller;
}

beforeEach(() => {
  node = new TestIssuers();
  node.store(issuerKey('corp'), corp);
  bind('admin', 'email', email);
  bind('shop', 'groups', 'shop');
});
afterEach(() => node.issuers.stop());

describe('an email address', () => {
  test.each([
    { email_verified: false },
    { email_verified: 'false' },
    { email_verified: 'False' },
    { email_verified: 0 },
    { xms_edov: false },
    { xms_edov: '0' },
    { email_verified: false, email: [email] },
  ])('with %j matches no binding and does not name the caller', async (claims) => {
    expect(await callerOf(claims)).toMatchObject({ name: 'corp:u1', author: 'corp:u1', login: { roles: ['shop'] } });
  });

  test.each([
    {},
    { email_verified: true },
    { email_verified: 'true' },
    { email_verified: null },
    { xms_edov: true },
    { phone_number_verified: false },
  ])('with %j matches its binding and names the caller', async (claims) => {
    expect(await callerOf(claims)).toMatchObject({ author: `corp:${email}`, login: { roles: ['admin', 'shop'] } });
  });

  test('that is not verified is given as the reason both in the refusal and by access explain', async () => {
    const claims = { email_verified: false, groups: [] };
    const why = 'the claim email is ignored, because email_verified is false';
    expect((await callerOf(claims)).problem()?.detail).toContain(why);
    const { bindings } = await explain(await sign(claims), node.table, Date.now);
    expect(bindings[0]).toMatchObject({ name: 'admin', mismatch: expect.stringContaining(why) });
  });
});

test.each<[string, (isVerified: boolean) => object]>([
  ['phone_number', (isVerified) => ({ phone_number: 'x', phone_number_verified: isVerified })],
  ['user.email', (isVerified) => ({ user: { email: 'x', email_verified: isVerified } })],
  ['https://a.io/email', (isVerified) => ({ 'https://a.io/email': 'x', 'https://a.io/email_verified': isVerified })],
])('the claim %s counts only if it is verified', async (name, claimsOf) => {
  node.store(issuerKey('corp'), { ...corp, nameClaim: name });
  bind('admin', name, 'x');
  expect((await callerOf(claimsOf(true))).login).toMatchObject({ author: 'corp:x', roles: ['admin', 'shop'] });
  expect((await callerOf(claimsOf(false))).login).toMatchObject({ author: 'corp:u1', roles: ['shop'] });
});

describe('the type of a token', () => {
  test.each([
    'logout+jwt',
    'Logout+JWT',
    'application/logout+jwt',
    'Application/secevent+jwt; charset=utf-8',
    'dpop+jwt',
    'token-introspection+jwt',
    'oauth-authz-req+jwt',
  ])('is refused if the header says %s', async (typ) => {
    const caller = await callerOf({}, { typ });
    expect([caller.rights(), caller.problem()?.detail]).toEqual([null, expect.stringContaining(`its typ is "${typ}"`)]);
  });

  test.each([
    { typ: 'Refresh' },
    { typ: 'Offline' },
    { typ: 'Logout' },
    { events: { 'http://schemas.openid.net/event/backchannel-logout': {} } },
  ])('is refused if the claims say %j', async (claims) => {
    expect((await callerOf(claims, { typ: 'JWT' })).problem()?.detail).toContain('send an ID token or an access token');
  });

  test.each([undefined, 'JWT', 'jwt', 'JOSE', 'at+jwt', 'application/at+JWT', 'vendor+jwt', 'constructor', 7])(
    'is accepted if the header says %s',
    async (typ) => expect((await callerOf({}, { typ })).problem()).toBeNull(),
  );

  // Keycloak gives the type DPoP to an access token that is bound to a key.
  test.each([{ typ: 'Bearer' }, { typ: 'ID' }, { typ: 'DPoP' }, { events: ['login'] }, { events: null }])(
    'is accepted if the claims say %j',
    async (claims) => expect((await callerOf(claims)).problem()).toBeNull(),
  );
});

describe.each([
  { _claim_names: { groups: 'src1' }, _claim_sources: { src1: { endpoint: 'https://graph.example.com' } } },
  { hasgroups: true },
])('a token with the group overage %j', (overage) => {
  const claims = { ...overage, groups: undefined };
  const causeAndRemedy = expect.stringMatching(/group overage.*assigned to the application.*app roles/);

  test('is refused with the cause and the remedy, which are also logged', async () => {
    const caller = await callerOf({ ...claims, email: 'bob@example.com' });
    expect([caller.problem()?.detail, ...node.warnings]).toEqual([causeAndRemedy, causeAndRemedy]);
  });

  test('gets the roles of bindings that need no group, and access explain says why the group binding does not match', async () => {
    const { login, bindings } = await explain(await sign(claims), node.table, Date.now);
    expect([login?.roles, bindings[1]?.mismatch]).toEqual([['admin'], causeAndRemedy]);
  });
});
