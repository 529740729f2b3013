import { readdirSync, statSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { until } from '../../support/harness/until.ts';
import { chromiumPath } from '../../support/chromium.ts';
import { inspect, openPage } from '../console/browser.ts';
import { type Visit, visit } from '../console/visit.ts';
import {
  admin,
  browser,
  changeLogin,
  consoleUrl,
  endpoint,
  login,
  loginDirectory,
  loginPath,
  provider,
  storedLogin,
  useLoginSite,
  user,
} from './login-site.ts';
import { signInAs } from './oidc-provider.ts';

describe.skipIf(chromiumPath === null)('signing in with oidc-provider (skipped without chromium)', () => {
  useLoginSite();

  test('the console signs in, refreshes its token and changes a key, and the history names the user', async () => {
    provider.tokenSeconds = 4;
    await admin('set shop/banner old');
    const { page, problems } = await openPage(browser, `${consoleUrl}#/keys/shop%2Fbanner`);
    onTestFinished(() => page.close());
    const urls: string[] = [];
    page.on('request', (request) => urls.push(request.url())).on('websocket', (socket) => urls.push(socket.url()));
    const signIn = page.getByRole('button', { name: 'Sign in with corp' });
    await signIn.waitFor();
    await inspect(page, 'sign-in');
    await signIn.click();
    await signInAs(page, 'alice');
    await page.locator('header').getByText('corp:alice@example.com').waitFor();
    expect(page.url()).toBe(`${consoleUrl}#/keys/shop%2Fbanner`);
    await until('a refresh', () => provider.grants.includes('refresh_token'));
    await page.getByRole('button', { name: 'Edit', exact: true }).click();
    await page.getByRole('textbox', { name: 'Value' }).fill('new');
    await page.getByRole('button', { name: /^Review/ }).click();
    await page.getByRole('button', { name: 'Save', exact: true }).click();
    await until('the change', async () => (await admin('get shop/banner')).out.trim() === 'new');
    expect((await admin('kv history shop/banner')).out).toContain('corp:alice@example.com');
    await inspect(page, 'signed in');
    expect([problems, urls.filter((url) => url.includes('eyJ'))]).toEqual([[], []]);
  });

  test('an edit survives the expiry of its token, and a new sign-in', async () => {
    await admin('set shop/motto old');
    const token = (await admin('access token create brief --role shop')).out.trim();
    const { page, button, field, see } = await visit({ browser }, 'keys/shop%2Fmotto', consoleUrl);
    await page.getByLabel('Access token').fill(token);
    for (const name of ['Use token', 'Edit']) await button(name).click();
    await field('Value').fill('typed');
    provider.tokenSeconds = 4;
    expect((await admin('access token del brief')).code).toBe(0);
    await button('Sign in with corp').click();
    await signInAs(page, 'alice');
    await page.locator('header').getByText('corp:alice@example.com').waitFor();
    provider.state = 'down';
    await see('has expired');
    [provider.state, provider.tokenSeconds] = ['up', 600];
    await page.locator('header').getByText('corp:alice@example.com').waitFor();
    for (const name of ['Review…', 'Save']) await button(name).click();
    await button('Edit').waitFor();
    expect((await admin('get shop/motto')).out.trim()).toBe('typed');
  });

  describe('a token that may only read some keys', () => {
    let token: string;
    beforeAll(async () => {
      await admin('access role set reader --allow read:shop/');
      token = (await admin('access token create reader --role reader')).out.trim();
      for (const line of ['set shop/title a', 'set shop/title b', 'map update shop/map a=1', 'set vault/key a'])
        expect((await admin(line)).code).toBe(0);
    });

    async function read(key: string): Promise<Visit> {
      const opened = await visit({ browser }, `keys/${encodeURIComponent(key)}`, consoleUrl);
      await opened.page.getByLabel('Access token').fill(token);
      await opened.button('Use token').click();
      return opened;
    }

    test('is told that it may not read a key, and not that the key is missing', async () => {
      const { page, see } = await read('vault/key');
      await see('Your token may not read this key.');
      expect(await page.getByText(/does not exist|not found|Create key/).count()).toBe(0);
    });

    test('is offered no change', async () => {
      const { page, see } = await read('shop/title');
      const offers = (): Promise<string[]> =>
        page.locator('.key :is(button, input), .new, nav a[href*=try]').allTextContents();
      await page.locator('.changes summary').first().click();
      await page.getByLabel(/^Diff of revision/).waitFor();
      expect(await offers()).toEqual([]);
      await page.goto(`${consoleUrl}#/keys/shop%2Fmap`);
      await page.getByRole('table', { name: 'Fields' }).waitFor();
      await see('Your token may not change this key.');
      expect(await offers()).toEqual([]);
    });
  });

  test('skerry login works in the browser, parallel commands refresh it once, and logout revokes it', async () => {
    const { code, stdout, stderr } = await login('bob');
    expect([code, stdout]).toEqual([0, 'signed in as corp:bob@example.com; roles: shop\n']);
    expect([loginDirectory(), loginPath()].map((path) => statSync(path).mode & 0o777)).toEqual([0o700, 0o600]);
    const { token = '' } = storedLogin();
    expect(stderr).not.toContain(token);
    expect((await user('access self')).out).toContain('issuer: corp; subject: bob; roles: shop');
    expect((await admin('access explain -', `${token}\n`)).out).toMatch(/^accepted as corp:bob@.*\nshop +shop +yes/s);

    changeLogin({ refreshAtMs: 0 });
    // In one process, the commands always overlap.
    const results = await Promise.all([1, 2, 3].map((at) => user(`set shop/k${at} v`)));
    expect(results.map((result) => result.code)).toEqual([0, 0, 0]);
    expect(provider.grants).toEqual(['authorization_code', 'refresh_token']);

    expect((await user('logout')).out).toBe('signed out\n');
    expect([provider.grants.at(-1), readdirSync(loginDirectory())]).toEqual(['revoked', []]);
    expect((await user('get shop/k1')).err).toContain('UNAUTHENTICATED');
  });

  test('a login is used while its refresh fails, and is sent to no other cluster', async () => {
    await login('carol');
    changeLogin({ refreshAtMs: 0, refreshToken: 'revoked' });
    expect((await user('set shop/k v')).code).toBe(0);
    changeLogin({ expiresAtMs: 0 });
    expect((await user('get shop/k')).err).toMatch(/login has expired, and could not be refreshed.*invalid_grant/);

    const received: unknown[] = [];
    const other = createServer(({ headers }, response) => {
      received.push(headers.authorization);
      response.end(JSON.stringify({ cluster: 'staging', issuers: [storedLogin()['issuer']] }));
    }).listen(0, '127.0.0.1');
    onTestFinished(() => other.close().closeAllConnections());
    await until('the other cluster', () => other.listening);
    const address = `ws://127.0.0.1:${(other.address() as AddressInfo).port}`;
    changeLogin({ refreshAtMs: Number.MAX_SAFE_INTEGER });
    await user(`access self -o json --endpoint ${address}`);
    await user(`access self -o json --endpoint ${address},${endpoint}`);
    // As if the address had been forwarded to the login's cluster at the time.
    changeLogin({ endpoints: [address] });
    for (const command of ['access self', 'get shop/k'])
      expect((await user(`${command} --endpoint ${address}`)).err).toContain('the endpoint belongs to staging');
    expect(received).toEqual([undefined, undefined, undefined, undefined]);
  });
});
