import { connect, type Client } from '@skerry/client';
import type { Browser, Locator, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { chromiumPath, launch } from '../../lib/chromium.ts';
import { freeBasePort } from '../../lib/ports.ts';
import { DevProcess } from '../cli/dev-process.ts';
import { inspect, openPage, takeScreenshot } from './browser.ts';

const bootstrapToken = 'a-token-that-is-long-enough-for-everybody';
const key = 'shop/settings';
const settings = (cart: number, checkout: string): string => JSON.stringify({ cart, checkout, currency: 'EUR' });

let dev: DevProcess;
let browser: Browser;
let page: Page;
let problems: string[];
let db: Client;

// Skipped without Chromium, which `npm run test:system` then names as missing.
describe.skipIf(chromiumPath === null)('history in the console (skipped without chromium)', { timeout: 60_000 }, () => {
  beforeAll(async () => {
    dev = new DevProcess(await freeBasePort(), ['--regions', '1', '--nodes', '1'], {
      SKERRY_BOOTSTRAP_TOKEN: bootstrapToken,
    });
    dev.commandEnv = { SKERRY_ACCESS_TOKEN: bootstrapToken };
    [browser] = await Promise.all([launch(), dev.ready()]);
    await dev.skerry('access', 'role', 'set', 'shop', '--allow', 'read,write:shop/');
    const accessToken = (await dev.skerry('access', 'token', 'create', 'alice', '--role', 'shop')).out.trim();
    const [node] = dev.nodes();
    db = await connect({ endpoints: [node?.client ?? ''], accessToken });
    await db.set(key, settings(20, 'classic'));
    await db.set('shop/banner', 'Free shipping', { message: 'winter sale' });
    await db.set(key, settings(50, 'classic'), { message: 'larger carts for the sale' });
    await db.delete('shop/banner');
    await db.set(key, settings(50, 'express'), { message: 'incident 4711' });
    ({ page, problems } = await openPage(browser, `${node?.admin}/#/keys/${encodeURIComponent(key)}`));
    await page.getByLabel('Access token').fill(bootstrapToken);
    await page.keyboard.press('Enter');
  }, 60_000);

  afterAll(async () => {
    await Promise.all([db?.close(), browser?.close()]);
    await dev?.stop();
  }, 30_000);

  async function openChange(text: string): Promise<Locator> {
    const change = page.locator('.changes > li').filter({ has: page.locator('summary', { hasText: text }) });
    await change.locator('summary').click();
    return change;
  }

  test("a key's history shows the author and the diff, and a change is rolled back after a preview", async () => {
    const change = await openChange('incident 4711');
    await change.getByText('by alice in region-1').waitFor();
    const diff = change.getByLabel(/^Diff of revision/);
    await diff.waitFor();
    expect([await diff.locator('del').allTextContents(), await diff.locator('ins').allTextContents()]).toEqual([
      ['  "checkout": "classic",'],
      ['  "checkout": "express",'],
    ]);
    await change.getByRole('button', { name: 'Roll back this change…' }).click();
    await change.getByLabel('Effect of the rollback').locator('ins').getByText('classic').waitFor();
    await inspect(page, 'history');
    await takeScreenshot(page, 'history');
    await change.getByRole('button', { name: 'Roll back', exact: true }).click();
    await change.getByText('The key was rolled back').waitFor();
    expect((await db.get(key)).value).toBe(settings(50, 'classic'));
    await page.getByLabel('Value', { exact: true }).getByText('classic').waitFor();
    await page.getByText('rollback of revision').waitFor();
  });

  test('a rollback does not overwrite a write that came after its preview', async () => {
    const change = await openChange('"cart":20');
    await change.getByRole('button', { name: 'Roll back to this revision…' }).click();
    await change.getByLabel('Effect of the rollback').waitFor();
    await db.set(key, settings(60, 'classic'));
    await change.getByRole('button', { name: 'Roll back', exact: true }).click();
    await change.getByText('not rolled back because it changed').waitFor();
    expect((await db.get(key)).value).toBe(settings(60, 'classic'));
  });

  test('the page of changes follows new writes, filters by prefix, and restores a deleted key', async () => {
    await page.getByRole('navigation', { name: 'Views' }).getByRole('link', { name: 'Changes' }).click();
    await page.getByRole('heading', { name: 'Recent changes' }).waitFor();
    await page.getByText('winter sale').waitFor();
    await db.set('shop/logo', Uint8Array.of(0xff, 0xd8), { message: 'new logo' });
    await page.getByText('new logo').waitFor();
    await (await openChange('larger carts')).getByLabel(/^Diff of revision/).waitFor();
    await inspect(page, 'changes');
    await takeScreenshot(page, 'changes');
    await page.getByLabel('Key prefix').fill('shop/b');
    await expect.poll(() => page.locator('.changes > li').count(), { timeout: 15_000 }).toBe(2);
    const change = await openChange('deleted');
    await change.getByRole('button', { name: 'Roll back this change…' }).click();
    await change.getByRole('button', { name: 'Roll back', exact: true }).click();
    await change.getByText('The key was rolled back').waitFor();
    expect((await db.get('shop/banner')).value).toBe('Free shipping');
    const markup = '<img src=x onerror="window.injected=1">';
    await db.set('shop/banner', markup, { message: markup });
    await page.reload();
    await (await openChange(markup)).locator('ins').getByText(markup).waitFor();
    expect([await page.evaluate('window.injected'), problems]).toEqual([undefined, []]);
  });

  test('a purged value is not shown, and the page says when history is off', async () => {
    await db.purge('shop/banner');
    await page.reload();
    await (await openChange('winter sale')).getByText('This value was purged.').waitFor();
    await dev.skerry('history', 'disable', '--yes');
    await page.reload();
    await page.getByText('History is off in region-1').waitFor();
  });
});
