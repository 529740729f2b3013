import { connect, type Client } from '@skerry/client';
import { runRollout } from '@skerry/delivery';
import { recordKey, rolloutKeys } from '@skerry/delivery-records';
import type { HttpSchemaBody } from '@skerry/protocol';
import type { Browser, Locator, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { DevProcess } from '../../support/harness/dev.ts';
import { chromiumPath, launch } from '../../support/chromium.ts';
import { freeBasePort } from '../../support/ports.ts';
import { putRecords } from '../../support/reports.ts';
import { runOn } from '../cli/dev-commands.ts';
import { inspect, openPage, takeScreenshot, watchFor } from './browser.ts';
import { settingsOf, startFleet } from './fleet.ts';
import { setSchema } from './keys.ts';

const bootstrapToken = 'a-token-that-is-long-enough-for-everybody';
const key = 'shop/settings';
const settings = (cart: number, checkout: string): string => JSON.stringify({ cart, checkout, currency: 'EUR' });

let dev: DevProcess;
let browser: Browser;
let page: Page;
let problems: string[];
let db: Client;
let root: Client;
let accessToken: string;

// The console runs only in a browser.
describe.skipIf(chromiumPath === null)(
  'history, the editor and schemas in the console (skipped without chromium)',
  { timeout: 60_000 },
  () => {
    beforeAll(async () => {
      dev = new DevProcess(await freeBasePort(), ['--regions', '1', '--nodes', '1'], {
        SKERRY_BOOTSTRAP_TOKEN: bootstrapToken,
      });
      dev.commandEnv = { SKERRY_ACCESS_TOKEN: bootstrapToken };
      [browser] = await Promise.all([launch(), dev.ready()]);
      await runOn(dev, 'access', 'role', 'set', 'shop', '--allow', 'read,write:shop/');
      accessToken = (await runOn(dev, 'access', 'token', 'create', 'alice', '--role', 'shop')).out.trim();
      const [node] = dev.nodes();
      db = await connect({ endpoints: [node?.client ?? ''], accessToken });
      root = await connect({ endpoints: [node?.client ?? ''], accessToken: bootstrapToken });
      await db.set(key, settings(20, 'classic'));
      await db.set('shop/banner', 'Free shipping', { message: 'winter sale' });
      await db.set(key, settings(50, 'classic'), { message: 'larger carts for the sale' });
      await db.delete('shop/banner');
      await db.set(key, settings(50, 'express'), { message: 'incident 4711' });
      ({ page, problems } = await openPage(browser, `${node?.admin}/#/keys/${encodeURIComponent(key)}`));
      await page.getByLabel('Access token').fill(bootstrapToken);
      await page.keyboard.press('Enter');
    });

    afterAll(async () => {
      await Promise.all([db?.close(), root?.close(), browser?.close()]);
      await dev?.stop();
    });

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

    const button = (name: string): Locator => page.getByRole('button', { name, exact: true });
    const field = (): Locator => page.getByRole('textbox', { name: 'Value' });
    const adminUrl = (): string => dev.nodes()[0]?.admin ?? '';
    const open = (view: string, rest = ''): Promise<unknown> =>
      page.goto(`${adminUrl()}/#/${view}/${encodeURIComponent(rest)}`);
    const addSchema = (name: string, body: HttpSchemaBody): Promise<void> =>
      setSchema(dev.nodes()[0]?.client ?? '', name, { ...body, token: bootstrapToken });

    test('the page of changes hides locks by default, still fills a page, and filters by author', async () => {
      await Promise.all(Array.from({ length: 25 }, (_, i) => root.set(`other/${i}`, 'on')));
      await root.set('shop/logo', 'none');
      await Promise.all(
        Array.from({ length: 300 }, (_, i) => root.set(`skerry/${i % 2 === 0 ? 'lock' : 'election'}/${i}`, 'held')),
      );
      await page.reload();
      const rows = page.locator('.changes > li');
      await rows.first().waitFor();
      expect([await rows.count(), await rows.getByText('held').count()]).toEqual([25, 0]);
      await page.getByLabel('Show locks and elections').check();
      await expect.poll(() => rows.getByText('held').count(), { timeout: 15_000 }).toBe(25);
      await page.getByLabel('Author').fill('Alice');
      // Another author has changed the key since, so this is not the change to undo.
      await (await openChange('new logo')).getByRole('button', { name: 'Roll back to this revision…' }).waitFor();
      expect(await rows.filter({ hasNotText: 'by alice' }).count()).toBe(0);
    });

    test('a token with partial rights sees its schemas and their violations, a page at a time', async () => {
      await db.set('shop/prod/app.yaml', 'name: checkout\ntimeoutMs: 2000\nretries: 3\n');
      await db.set('shop/test/app.yaml', 'name: checkout\ntimeoutMs: slow\n');
      await db.set('shop/secrets/db', 'hunter1');
      await db.set('shop/secrets/db', 'hunter2', { message: 'rotate the password' });
      const properties = { timeoutMs: { type: 'integer' }, retries: { maximum: 5 } };
      await addSchema('app', { keys: ['shop/*/app.yaml'], schema: { properties } });
      await addSchema('passwords', { keys: ['shop/secrets/**'], format: 'text', secret: true });
      await addSchema('others', { keys: ['other/**'] });
      await page.evaluate((token) => sessionStorage.setItem('skerry-access-token', token), accessToken);
      await page.reload();
      await page.getByRole('link', { name: 'Schemas' }).click();
      await page.getByText('1 violation in 3 checked values.').waitFor();
      expect(await page.getByRole('rowheader').allTextContents()).toEqual(['app', 'passwords']);
      await inspect(page, 'schemas');
      await page.getByRole('link', { name: 'app', exact: true }).click();
      await page.getByText('"maximum": 5').waitFor();
      await page.getByText('line 2: /timeoutMs must be an integer').waitFor();
      await page.getByRole('link', { name: 'shop/test/app.yaml' }).click();
      await page.getByRole('heading', { name: 'shop/test/app.yaml' }).waitFor();

      await Promise.all(Array.from({ length: 150 }, (_, i) => db.set(`shop/many/${i}`, 'broken')));
      await addSchema('many', { keys: ['shop/many/*'] });
      await open('schemas', 'many');
      await page.getByText('100 violations in 100 checked values so far. More values remain.').waitFor();
      await button('Continue checking').click();
      await page.getByText('150 violations in 150 checked values.').waitFor();
    });

    test('the admin port reads schemas only with a token, and does not change them', async () => {
      const url = `${adminUrl()}/v1/schemas/app`;
      const headers = { authorization: `Bearer ${bootstrapToken}` };
      const responses = [
        await fetch(url),
        await fetch(url, { method: 'DELETE', headers }),
        await fetch(url, { headers }),
      ];
      expect(responses.map(({ status }) => status)).toEqual([401, 404, 200]);
    });

    test('the editor blocks a violation, warns of drift, and saves after a review, by keyboard', async () => {
      const name = 'shop/prod/app.yaml';
      const record = {
        version: 1,
        author: 'ci',
        message: 'a1b2c3d add retries',
        timeMs: Date.now(),
        hashes: { 'prod/app.yaml': '' },
      };
      await root.set(recordKey('apply', 'shop/'), JSON.stringify(record));
      await open('keys', name);
      await button('Edit').press('Enter');
      await page.getByText(/managed by skerry apply.*shop\/.* by ci .*a1b2c3d add retries.*drift/).waitFor();
      await field().fill('name: [checkout\n');
      await page.getByText('is not valid YAML').waitFor();
      await field().fill('name: checkout\ntimeoutMs: fast\nretries: 9\n');
      await page.getByText('/timeoutMs must be an integer (schema "app")').waitFor();
      await button('Review…').press('Enter');
      await inspect(page, 'editor');
      expect([await button('Review…').isDisabled(), await button('Save').count()]).toEqual([true, 0]);
      await button('Line 3:').press('Enter');
      await page.keyboard.insertText('retries: 3');
      await button('Line 2:').press('Enter');
      await page.keyboard.insertText('timeoutMs: 3000');
      await button('Review…').press('Enter');
      const diff = page.getByLabel('Effect of the edit');
      await diff.waitFor();
      expect(await diff.locator('del, ins').allTextContents()).toEqual(['timeoutMs: 2000', 'timeoutMs: 3000']);
      for (const press of ['Tab', 'Tab']) await page.keyboard.press(press);
      await page.keyboard.insertText('raise the timeout');
      await inspect(page, 'review');
      await page.keyboard.press('Enter');
      await page.locator('.changes > li', { hasText: 'raise the timeout' }).getByText('by alice').waitFor();
      expect((await db.get(name)).value).toBe('name: checkout\ntimeoutMs: 3000\nretries: 3\n');
      await button('Delete…').click();
      await page.getByText('This change will count as drift').waitFor();
    });

    test('replacing JSON with something else needs a confirmation', async () => {
      const broken = '{\n"timeoutMs": 2000,, ';
      await open('keys', key);
      await button('Edit').click();
      await field().fill(broken);
      await button('Line 2:').waitFor();
      await button('Review…').click();
      await button('Save').click();
      expect(await page.locator('input:invalid:focus').count()).toBe(1);
      await page.getByLabel('Save it although it is not JSON').check();
      await button('Save').click();
      await button('Edit').waitFor();
      expect((await db.get(key)).value).toBe(broken);
    });

    test('a new key is validated, and does not replace an existing one', async () => {
      await page.getByText('New key').click();
      await page.getByRole('textbox', { name: 'Name' }).fill('shop/new.json');
      await field().fill('timeoutMs: fast');
      await page.getByText('The key ends with .json').waitFor();
      await page.getByRole('textbox', { name: 'Name' }).fill('shop/test/app.yaml');
      await page.getByText('/timeoutMs must be an integer').waitFor();
      await field().fill('timeoutMs: 1');
      await button('Review…').click();
      await button('Save').click();
      await page.getByText('The key already exists.').waitFor();
      expect((await db.get('shop/test/app.yaml')).value).toContain('slow');
      for (const name of ['Back', 'Cancel']) await button(name).click();
    });

    test('no view shows a secret, even briefly, until the user reveals it', async () => {
      await open('changes');
      const wasShown = await watchFor(page, 'hunter');
      await page.getByLabel('Key prefix').fill('shop/secrets/');
      await (await openChange('rotate the password')).getByRole('link', { name: 'View key' }).click();
      await page.getByRole('table').getByText('hidden').first().waitFor();
      const change = await openChange('rotate the password');
      await change.getByRole('button', { name: 'Roll back this change…' }).click();
      await button('Roll back').waitFor();
      expect(await wasShown()).toBe(false);
      await button('Show secret value').first().click();
      await change.getByLabel('Effect of the rollback').getByText('hunter1').waitFor();
      await button('Edit').click();
      await field().fill('hunter3');
      await button('Hide secret value').first().click();
      await field().waitFor({ state: 'detached' });
      expect(await page.content()).not.toContain('hunter');
      await button('Show secret value').first().click();
      expect([await field().inputValue(), await wasShown(), problems]).toEqual(['hunter3', true, []]);
      await button('Cancel').first().click();
      await open('changes');
      await page.getByLabel('Key prefix').fill('shop/secrets/');
      await page.locator('.changes').getByText('hidden').first().waitFor();
    });

    test('a purged value is not shown, and the page says when history is off', async () => {
      await db.purge('shop/banner');
      await open('keys', 'shop/banner');
      await page.reload();
      await (await openChange('winter sale')).getByText('This value was purged.').waitFor();
      await runOn(dev, 'history', 'disable', '--yes');
      await page.reload();
      await page.getByText('History is off in region-1').waitFor();
    });

    const signIn = async (token: string): Promise<void> => {
      await page.evaluate((text) => sessionStorage.setItem('skerry-access-token', text), token);
      await page.reload();
    };

    test('a rollout hides its secrets, and only a token with write aborts it', async () => {
      await addSchema('vault', { keys: ['vault/**'], format: 'text', secret: true });
      const fleet = await startFleet([root], 'vault/');
      await fleet.start('swordfish', { message: 'rotate', stages: [{ count: 1 }] });
      await runRollout(root, 'vault/');
      await runOn(dev, 'access', 'role', 'set', 'viewer', '--allow', 'read:vault/');
      await open('rollouts', 'vault/');
      await signIn((await runOn(dev, 'access', 'token', 'create', 'bob', '--role', 'viewer')).out.trim());
      const wasShown = await watchFor(page, 'swordfish');
      await button('Show secret value').waitFor();
      expect(await page.getByRole('button', { name: /Promote|Abort/ }).count()).toBe(0);
      expect(await wasShown()).toBe(false);
      await button('Show secret value').click();
      await page.getByLabel('Diff of vault/app').getByText('swordfish').waitFor();

      await signIn(bootstrapToken);
      await button('Abort…').click();
      await page.getByLabel('Reason').fill('wrong password');
      await page.keyboard.press('Enter');
      await page.getByText(/^Aborted by \S+ at .*: wrong password/).waitFor();
      await expect.poll(() => fleet.running(), { timeout: 15_000 }).toEqual([settingsOf('blue')]);
    });

    test('a list of 2,000 instances renders few DOM elements, and shows the unhealthy instance first', async () => {
      const writes = Array.from({ length: 2_000 }, (_, i) => {
        const health =
          i === 1_999 ? { state: 'unhealthy', reason: '<b>disk\u202e full' } : { state: 'healthy', reason: null };
        const report = { name: `web-${i}`, process: `${i}`, region: 'region-1', reads: [], rollout: null, ...health };
        return {
          set: rolloutKeys('large/').report(`${i}`),
          value: JSON.stringify({ ...report, version: `v${i % 20}` }),
        };
      });
      await open('rollouts', 'large/');
      await page.getByText('No instance is registered').waitFor();
      await putRecords(root, writes);
      await page.getByRole('heading', { name: '2,000 instances', exact: true }).waitFor();
      expect(await page.locator('.fleet li').first().textContent()).toBe('web-1999: <b>diskU+202E full');
      expect(await page.locator('main *').count()).toBeLessThan(400);
      expect(problems).toEqual([]);
    });
  },
);
