import { once } from 'node:events';
import { createServer, get } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { SecureRegion } from '../../../packages/apps/server/src/testing/secure-region.ts';
import { asAdmin, startCluster, User } from './login-cluster.ts';
import { clientSecret, MockProvider } from './login-mocks.ts';
import { followRecipe, trust } from './provider-recipes.ts';

const signedIn = (issuer: string): object => ({
  code: 0,
  out: `signed in as ${issuer}:alice@example.com; roles: admin\n`,
});

let secure: SecureRegion;

beforeAll(async () => {
  secure = await startCluster();
});
afterAll(() => secure.region.stop());

describe.each(['entra', 'google', 'okta', 'keycloak'] as const)("the manual's recipe for %s", (vendor) => {
  test.each(['authorization_code', 'device_code'])('signs in with the grant %s, and refreshes', async (grant) => {
    const [{ mock, login }, user] = [await followRecipe(secure, vendor), new User(secure)];
    const command = grant === 'device_code' ? `login --issuer ${vendor} --device` : login;
    expect(await user.run(command)).toMatchObject(signedIn(vendor));
    user.age('expired');
    expect(await user.run('access self')).toMatchObject({ code: 0, err: '' });
    expect(mock.grants).toEqual([grant, 'refresh_token']);
  });
});

test('a login retries without the consent prompt if the provider refuses that prompt, unless the issuer has --prompt-consent always', async () => {
  const user = new User(secure);
  await trust(secure, 'broker');
  expect(await user.run('login --issuer corp')).toMatchObject(signedIn('corp'));
  await trust(secure, 'broker', '--prompt-consent always');
  expect((await user.run('login --issuer corp')).err).toContain('the login failed: AADSTS90094');
  await trust(secure, 'broker', '--prompt-consent never');
  const { code, err } = await user.run('login --issuer corp');
  expect([code, err.includes('prompt')]).toEqual([0, false]);
});

test.each([
  ['google', /client_secret is missing.*issuer set --client-secret/],
  ['keycloak', /invalid_scope.*issuer set --scope/],
] as const)('a login that %s refuses names the flag that the issuer lacks', async (vendor, advice) => {
  await trust(secure, vendor);
  expect((await new User(secure).run('login --issuer corp --device')).err).toMatch(advice);
});

test('setting a client secret warns that it is public, and keeps it out of the log', async () => {
  const { url } = await MockProvider.start('google');
  const issuer = `access issuer set other --url ${url} --audience a --client-secret ${clientSecret}`;
  expect((await asAdmin(secure, issuer)).err).toContain('need a client ID');
  expect((await asAdmin(secure, `${issuer} --client-id a`)).err).toContain('can read the client secret');
  expect(secure.region.logLines.join()).toContain('"hasClientSecret":true');
  expect(secure.region.logLines.join()).not.toContain(clientSecret);
});

test('a device login survives dropped connections and server errors at each step', async () => {
  const mock = await trust(secure, 'okta');
  Object.assign(mock.faults, { discovery: ['drop'], device: [503], token: ['drop', 'truncate', 502, 502, 429] });
  const result = await new User(secure).run('login --issuer corp --device');
  expect(result).toMatchObject(signedIn('corp'));
  expect(result.err.match(/unavailable \(HTTP 502\); still waiting/g)).toHaveLength(1);
  expect(Object.values(mock.faults).flat()).toEqual([]);
});

test('a login that the person has approved survives a dropped connection to the node', async () => {
  await trust(secure, 'okta');
  let isDropped = false;
  const relay = createServer((request, response) => {
    const { url, headers } = request;
    if (url === '/v1/access/self' && !isDropped) return void ((isDropped = true), request.socket.destroy());
    get(secure.server.clientUrl.replace('ws:', 'http:') + url, { headers, agent: false }, (sent) =>
      sent.pipe(response),
    );
  }).listen(0, '127.0.0.1');
  onTestFinished(() => relay.close().closeAllConnections());
  await once(relay, 'listening');
  const user = new User(secure, { SKERRY_ENDPOINTS: `ws://127.0.0.1:${(relay.address() as AddressInfo).port}` });
  expect([await user.run('login --issuer corp --device'), isDropped]).toMatchObject([signedIn('corp'), true]);
});

test('a browser login and the refresh of an expired login survive a dropped connection', async () => {
  const [mock, user] = [await trust(secure, 'okta'), new User(secure)];
  mock.faults.token = ['drop'];
  expect(await user.run('login --issuer corp')).toMatchObject(signedIn('corp'));
  user.age('expired');
  mock.faults.token = ['drop'];
  expect(await user.run('access self')).toMatchObject({ code: 0, err: '' });
});

test.each([
  ['no ID token', { id_token: undefined }],
  ['an empty ID token', { id_token: '' }],
  ['an invalid ID token', { id_token: 'a.b.c' }],
])('a refresh that returns %s keeps the new refresh token', async (_, changes) => {
  const [mock, user] = [await trust(secure, 'okta'), new User(secure)];
  await user.run('login --issuer corp --device');
  mock.refreshChanges = changes;
  user.age('due');
  expect((await user.run('access self')).code).toBe(0);
  user.age('expired');
  expect((await user.run('access self')).err).toMatch(/could not be refreshed \(the refresh failed: (?!invalid_grant)/);
  mock.refreshChanges = {};
  expect(await user.run('access self')).toMatchObject({ code: 0, err: '' });
});

test('an outage during a refresh keeps the stored login', async () => {
  const [mock, user] = [await trust(secure, 'okta'), new User(secure)];
  await user.run('login --issuer corp --device');
  user.age('due');
  for (const fault of ['drop', 'truncate', 500] as const) {
    mock.faults.token = [fault];
    expect([(await user.run('access self')).code, mock.faults.token]).toEqual([0, []]);
  }
  user.age('expired');
  expect(await user.run('access self')).toMatchObject({ code: 0, err: '' });
});
