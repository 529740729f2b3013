import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { until } from '../../support/harness/until.ts';
import { chromiumPath } from '../../support/chromium.ts';
import { openPage } from '../console/browser.ts';
import {
  admin,
  browser,
  changeLogin,
  consoleUrl,
  dev,
  login,
  loginDirectory,
  open,
  provider,
  start,
  useLoginSite,
  user,
} from './login-site.ts';
import { signInAs, startProvider } from './oidc-provider.ts';

// Skipped without Chromium.
describe.skipIf(chromiumPath === null)(
  'refusals, outages and other grants of oidc-provider (skipped without chromium)',
  () => {
    useLoginSite();

    test('the console reports a token that expires while the provider is down, and signing out revokes the login', async () => {
      provider.tokenSeconds = 4;
      const { page, problems } = await openPage(browser, `${consoleUrl}#/keys/shop%2Fbanner`);
      onTestFinished(() => page.close());
      const signIn = page.getByRole('button', { name: 'Sign in with corp' });
      await signIn.click();
      await signInAs(page, 'alice');
      await page.locator('header').getByText('corp:alice@example.com').waitFor();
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
      expect(problems).toEqual([]);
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
  },
);
