import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { startCli } from '../../harness/cli.ts';
import { DevProcess } from '../../harness/dev.ts';
import { skerry as inProcess } from '../../harness/in-process.ts';
import type { Program, ProgramResult } from '../../harness/program.ts';
import { until } from '../../harness/until.ts';
import { chromiumPath, launch } from '../../lib/chromium.ts';
import { freeBasePort } from '../../lib/ports.ts';
import { inspect, openPage } from '../console/browser.ts';
import { signInAs, startProvider, type OidcProvider } from './oidc-provider.ts';

const bootstrapToken = 'a-token-that-is-long-enough-for-everybody';

let dev: DevProcess;
let browser: Browser;
let provider: OidcProvider;
let endpoint: string;
let consoleUrl: string;
let home: string;
let homeCount = 0;

const admin = (line: string, input = ''): ReturnType<typeof inProcess> =>
  inProcess(endpoint, line.split(' '), { env: { SKERRY_ACCESS_TOKEN: bootstrapToken }, input });
/** As the user of `home`, who has no token. */
const user = (line: string): ReturnType<typeof inProcess> =>
  inProcess(endpoint, line.split(' '), { env: { HOME: home } });
const start = (line: string): Program =>
  startCli(line.split(' '), {
    cwd: dev.folder,
    env: { HOME: home, SKERRY_ENDPOINTS: endpoint, BROWSER: 'true' },
  });

const loginDirectory = (): string => join(home, '.config', 'skerry', 'logins');
const loginPath = (): string => join(loginDirectory(), readdirSync(loginDirectory())[0] ?? '');
const storedLogin = (): Record<string, string> =>
  JSON.parse(readFileSync(loginPath(), 'utf8')) as Record<string, string>;
const changeLogin = (changes: object): void =>
  writeFileSync(loginPath(), JSON.stringify({ ...storedLogin(), ...changes }));

async function open(url: string): Promise<Page> {
  const { page } = await openPage(browser, url);
  onTestFinished(() => page.close());
  return page;
}

async function login(name: string): Promise<ProgramResult & { readonly shown: string }> {
  const program = start('login');
  const url = await program.until('the address', () => /^http\S+(?=\n)/m.exec(program.stderr)?.[0]);
  const callback = new URL(url).searchParams.get('redirect_uri');
  expect((await fetch(`${callback}?code=forged&state=wrong`)).status).toBe(404);
  const page = await open(url);
  await signInAs(page, name);
  return { shown: await page.getByText(/signed in to Skerry/).innerText(), ...(await program.ended) };
}

describe.skipIf(chromiumPath === null)('signing in with oidc-provider (skipped without chromium)', () => {
  beforeAll(async () => {
    const env = { SKERRY_BOOTSTRAP_TOKEN: bootstrapToken };
    dev = new DevProcess(await freeBasePort(), ['--regions', '1', '--nodes', '1'], env);
    [browser] = await Promise.all([launch(), dev.ready()]);
    [endpoint, consoleUrl] = [dev.nodes()[0]?.client ?? '', `${dev.nodes()[0]?.admin}/`];
    provider = await startProvider(consoleUrl);
    await admin('access role set shop --allow read,write,watch:shop/');
    const issuer = `access issuer set corp --url ${provider.url} --audience skerry --client-id skerry --name-claim email`;
    await until('the finalization', async () => !(await admin(issuer)).err.includes('UPGRADE_FIRST'));
    await admin('access binding set shop --issuer corp --claim groups=shop --role shop');
  });
  beforeEach(() => {
    home = join(dev.folder, `home-${homeCount++}`);
    provider.tokenSeconds = 600;
    provider.state = 'up';
    provider.grants.length = 0;
  });
  afterAll(async () => {
    provider?.stop();
    await browser?.close();
    await dev?.stop();
  });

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
    provider.state = 'down';
    // As with a slow clock in the browser, the node refuses the token before the console tries to refresh it.
    await page.evaluate(() => {
      const login = JSON.parse(sessionStorage.getItem('skerry-login') ?? '') as object;
      const atMs = Date.now() + 7_000;
      sessionStorage.setItem('skerry-login', JSON.stringify({ ...login, refreshAtMs: atMs, expiresAtMs: atMs }));
    });
    await page
      .getByRole('alert')
      .getByText(/has expired.*Refreshing it failed: the provider/)
      .waitFor();
    provider.state = 'up';
    await page.getByRole('button', { name: 'Sign out' }).click();
    await signIn.waitFor();
    expect(provider.grants.at(-1)).toBe('revoked');
    expect([problems, urls.filter((url) => url.includes('eyJ'))]).toEqual([[], []]);
  });

  test.each([
    ['mallory', 'no binding matches', '"groups":[]'],
    ['nobody', 'declined', 'access_denied'],
  ])('the console and the CLI say why %s is not signed in', async (name, why, detail) => {
    const page = await open(consoleUrl);
    await page.getByRole('button', { name: 'Sign in with corp' }).click();
    await signInAs(page, name);
    await page.getByRole('alert').getByText(why).waitFor();
    const containing = expect.stringContaining(why) as unknown;
    const result = await login(name);
    expect(result).toMatchObject({ code: 1, stderr: containing, shown: containing });
    expect(result.stderr).toContain(detail);
    expect((await user('access self')).err).toContain('run skerry login');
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

  test('a command whose refresh hangs can be interrupted, and blocks no other after it is killed', async () => {
    await login('erin');
    changeLogin({ refreshAtMs: 0 });
    provider.state = 'hanging';
    const hang = async (signal: NodeJS.Signals): Promise<string> => {
      const [before, program] = [provider.requests.length, start('set shop/k v')];
      await program.until('the refresh', () => provider.requests.length > before, 10_000);
      program.signal(signal);
      await until('the end of the command', () => !program.isRunning, 5_000);
      return program.stdout + program.stderr;
    };
    expect([await hang('SIGKILL'), await hang('SIGINT')]).toEqual(['', '']);
    expect(readdirSync(loginDirectory())).toHaveLength(1);
  });

  test('skerry login works with --device, and with a provider that has its own CA', async () => {
    const certs = join(dev.folder, 'certs');
    await admin(`certs create ${certs} --cluster login --node corp/login=127.0.0.1`);
    const [cert, key] = ['login.pem', 'login-key.pem'].map((name) => readFileSync(join(certs, name)));
    const secure = await startProvider(consoleUrl, { cert, key });
    onTestFinished(async () => void (secure.stop(), await admin('access issuer del own')));
    const issuer = `access issuer set own --url ${secure.url} --audience skerry --client-id skerry`;
    expect((await admin(issuer)).err).toContain('cannot fetch the signing keys');
    expect((await user('login --device')).err).toContain('choose an issuer with --issuer: corp, own');
    expect((await user('login --device --issuer own')).err).toContain('unknown certificate authority');
    expect((await admin(`${issuer} --ca-file ${join(certs, 'ca.pem')}`)).err).toBe('');
    await admin('access binding set own --issuer own --claim sub=dave --role shop');

    const program = start('login --device --issuer own');
    const pattern = /Go to (\S+) and enter the code (\S+)\n/;
    const [, url = '', code = ''] = await program.until('the code', () => pattern.exec(program.stderr));
    const page = await browser.newPage({ ignoreHTTPSErrors: true });
    onTestFinished(() => page.close());
    await page.goto(url);
    await page.getByRole('textbox').fill(code);
    for (const name of ['Continue', 'Confirm']) await page.getByRole('button', { name }).click();
    await signInAs(page, 'dave');
    expect(await program.ended).toMatchObject({ code: 0, stdout: 'signed in as own:dave; roles: shop\n' });
    changeLogin({ refreshAtMs: 0, expiresAtMs: 0 });
    expect((await user('set shop/k v')).code).toBe(0);
  });
});
