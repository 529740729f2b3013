import { expect, onTestFinished, test } from 'vitest';
import { chromiumPath, launch } from '../../lib/chromium.ts';
import { ErrorNode } from '../errors/node.ts';
import { openPage } from './browser.ts';

// The console runs only in a browser.
test.skipIf(chromiumPath === null)(
  'the console explains a token that is too large for a node or a proxy (skipped without chromium)',
  async () => {
    const node = await ErrorNode.start({ config: { bootstrapToken: 'a-token-that-is-long-enough' } });
    onTestFinished(() => node.stop());
    const browser = await launch();
    onTestFinished(() => browser.close());
    const { page, problems } = await openPage(browser, node.server.adminUrl);
    // This stands in for a proxy that allows 8 KiB.
    await page.route('**/status', (route) => {
      const { authorization = '' } = route.request().headers();
      return authorization.length > 8_192 ? route.fulfill({ status: 431 }) : route.continue();
    });
    for (const [length, reason] of [
      [21_000, 'it has 21000 characters, and the limit is 16384'],
      [9_000, 'raise the header limit of any proxy'],
    ] as const) {
      await page.getByLabel('Access token').fill('x'.repeat(length));
      await page.getByRole('button', { name: 'Sign in' }).click();
      await page.getByRole('alert').getByText(reason).waitFor();
    }
    expect(problems).toEqual([]);
  },
);
