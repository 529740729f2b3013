import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { SecureRegion } from '../../../packages/apps/server/src/testing/secure-region.ts';
import { until } from '../../support/harness/until.ts';
import { chromiumPath, launch } from '../../support/chromium.ts';
import { openPage } from '../console/browser.ts';
import { startCluster } from './login-cluster.ts';
import type { MockProvider } from './login-mocks.ts';
import { followRecipe, trust } from './provider-recipes.ts';

describe.skipIf(chromiumPath === null)('the console (skipped without chromium)', () => {
  let secure: SecureRegion;
  let browser: Browser;
  beforeAll(async () => {
    secure = await startCluster();
    browser = await launch();
  });
  afterAll(async () => {
    await browser?.close();
    await secure?.region.stop();
  });

  test.each(['entra', 'google', 'keycloak', 'broker'] as const)('signs in with %s', async (vendor) => {
    const mock = vendor === 'broker' ? await trust(secure, vendor) : (await followRecipe(secure, vendor)).mock;
    const { problems } = await signIn(mock, vendor === 'broker' ? 'corp' : vendor);
    expect([mock.grants, problems]).toEqual([['authorization_code'], []]);
  });

  test('signs in with okta, and can refresh again after a refresh that returned no ID token', async () => {
    const { mock } = await followRecipe(secure, 'okta');
    mock.refreshChanges = { id_token: undefined };
    const { page, problems } = await signIn(mock, 'okta');
    await page.evaluate(() => {
      const login = JSON.parse(sessionStorage.getItem('skerry-login') ?? '') as object;
      sessionStorage.setItem('skerry-login', JSON.stringify({ ...login, refreshAtMs: 0 }));
    });
    await until('two refreshes', () => mock.grants.length >= 3, 20_000);
    expect(problems).toEqual([]);
  });

  async function signIn(mock: MockProvider, issuer: string): ReturnType<typeof openPage> {
    mock.redirectUri = null;
    const opened = await openPage(browser, `${secure.server.adminUrl}/`);
    onTestFinished(() => opened.page.close());
    await opened.page.getByRole('button', { name: `Sign in with ${issuer}` }).click();
    await opened.page.locator('header').getByText(`${issuer}:alice@example.com`).waitFor();
    return opened;
  }
});
