import { connect, type Client } from '@skerry/client';
import { promoteRollout, runRollout } from '@skerry/delivery';
import { rolloutKeys } from '@skerry/delivery-records';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { filesOf } from '../../../packages/apps/cli/src/commands/certs/files.ts';
import { makeCertificates } from '../../../packages/apps/cli/src/commands/certs/folder.ts';
import { ErrorNode } from '../errors/node.ts';
import { chromiumPath } from '../../support/chromium.ts';
import { temporaryDirectory } from '../../support/harness/cleanup.ts';
import { inspect, openPage, takeScreenshot, watchFor } from './browser.ts';
import { checkDeadlines } from './deadlines.ts';
import { checkEditorWarnings } from './editor-warnings.ts';
import { checkEncryptedKeys } from './encrypted-keys.ts';
import { settingsOf, startFleet } from './fleet.ts';
import { testKeyForms } from './key-forms.ts';
import { nasty, setSchema } from './keys.ts';
import { putReports } from './records.ts';
import { checkRules } from './rules.ts';
import { address, clientUrl, openView, order, startThreeRegions, stopThreeRegions } from './three-regions.ts';
import { testUnsavedText } from './unsaved-text.ts';
import { testUnseenChanges } from './unseen-changes.ts';
import { type Site, visit } from './visit.ts';

const bootstrapToken = 'a-token-that-is-long-enough-for-everybody';

let browser: Browser;
let page: Page;
let problems: string[];
let db: Client;
let other: Client;

// The console runs only in a browser.
describe.skipIf(chromiumPath === null)(
  'the console in a browser (skipped without chromium)',
  { timeout: 60_000 },
  () => {
    beforeAll(async () => {
      ({ browser, db } = await startThreeRegions());
      other = await connect({ endpoints: [clientUrl(2, 1)], region: 'region-2' });
      ({ page, problems } = await openPage(browser, address));
    }, 60_000);

    afterAll(async () => {
      await other?.close();
      await stopThreeRegions();
    }, 30_000);

    const view = (name: string): Promise<void> => openView(page, name);
    const site = (): Site => ({ browser, db, other });

    test('the map shows regions, nodes, leaders and links, and reports a healthy cluster', async () => {
      await page.getByRole('heading', { name: 'Cluster is healthy' }).waitFor();
      const working = (region: string): Promise<number> =>
        page
          .getByRole('table', { name: `Nodes of ${region}` })
          .getByText('healthy')
          .count();
      expect([await working('region-1'), await working('region-2'), await working('region-3')]).toEqual([3, 1, 1]);
      const links = page.getByRole('table', { name: 'Links between regions' });
      await expect.poll(() => links.getByText('up').count(), { timeout: 10_000 }).toBe(6);
      await page.getByRole('list', { name: 'Summary' }).getByText('5 of 5').waitFor();
      await inspect(page, 'map');
      await takeScreenshot(page, 'map');
    });

    test('every page shows an unhealthy instance, and the map does not call the cluster healthy', async () => {
      await putReports(other, 'shop/', [{ region: 'region-2', state: 'unhealthy', reason: 'bad timeout' }]);
      await page.getByRole('heading', { name: 'the cluster has 1 unhealthy instance' }).waitFor();
      expect(await page.getByText('Cluster is healthy').count()).toBe(0);
      const banner = page.getByRole('status').getByText('1 unhealthy instance under shop/');
      for (const link of await page.getByRole('navigation', { name: 'Views' }).getByRole('link').all()) {
        await link.click();
        await link.and(page.locator('[aria-current]')).waitFor();
        expect(await banner.isVisible(), page.url()).toBe(true);
      }
      await banner.getByRole('link', { name: 'shop/' }).click();
      await page.getByText('web-0: bad timeout').waitFor();
      await page.getByRole('link', { name: 'All prefixes' }).click();
      await page.getByRole('row', { name: 'shop/ none 1 unhealthy not applied' }).waitFor();
      await other.delete(rolloutKeys('shop/').report('p0'));
      await view('Map');
      await page.getByRole('heading', { name: 'Cluster is healthy' }).waitFor();
    });

    test('a good rollout is followed live and promoted', { timeout: 120_000 }, async () => {
      await view('Rollouts');
      await page.getByText('Start a rollout: skerry apply').waitFor();
      const third = await connect({ endpoints: [clientUrl(3, 1)], region: 'region-3' });
      onTestFinished(() => third.close());
      const fleet = await startFleet([db, other, third], 'web/');
      await page.reload();
      await page.getByRole('link', { name: 'web/' }).click();
      await page.getByRole('group', { name: 'region-3' }).getByText('3 healthy on stored values').waitFor();
      const stages = [{ count: 1 }, { percent: 50 }, { percent: 100 }];
      const steps = page.getByRole('list', { name: 'Stages' }).locator('.hint');
      const promote = async (): Promise<void> => {
        await page.getByRole('button', { name: 'Promote…' }).press('Enter');
        for (const key of ['Tab', 'Enter']) await page.keyboard.press(key);
      };
      await fleet.start(settingsOf('green'), { message: 'Move to the green upstream', stages });
      await page.getByRole('button', { name: 'Abort…' }).press('Enter');
      expect(await page.getByRole('button', { name: 'Promote…' }).count()).toBe(0);
      await page.keyboard.press('Escape');
      await runRollout(db, 'web/');
      await page.getByText('waits for an operator').waitFor();
      const passed = [1, 5, 9].map((count) => `passed with ${count} of 9`);
      expect(await steps.allTextContents()).toEqual([...passed, 'waits for an operator']);
      await page.getByRole('group', { name: 'region-2' }).getByText('3 healthy on the candidate').waitFor();
      const diff = page.getByLabel('Diff of web/app').locator('del, ins');
      await diff.first().waitFor();
      expect(await diff.allTextContents()).toEqual(['upstream: blue', 'upstream: green']);
      await inspect(page, 'rollout');
      await promote();
      // Nine instances in three regions confirm their health first.
      await page.getByText('stored for all readers').waitFor({ timeout: 45_000 });
      expect((await db.get('web/app')).value).toBe(settingsOf('green'));
      await expect.poll(() => page.getByText('3 healthy on stored values').count(), { timeout: 15_000 }).toBe(3);
      await db.delete('web/app');
    });

    test('the refusal of a promotion disappears once the rollout has been promoted', async () => {
      const fleet = await startFleet([db], 'late/');
      await fleet.start(settingsOf('green'), { message: 'Move to the green upstream', stages: [{ count: 1 }] });
      await runRollout(db, 'late/');
      const rule = { kind: 'freeze', name: 'late' } as const;
      await db.setChangeRule({ ...rule, keys: ['late/**'], untilMs: Date.now() + 600_000 });
      const late = await visit(site(), 'rollouts/late%2F');
      for (const name of ['Promote…', 'Promote', 'Cancel']) await late.button(name).click();
      await late.see('was not promoted');
      await db.deleteChangeRule(rule);
      await promoteRollout(db, 'late/', { force: true });
      await late.see('stored for all readers');
      expect(await late.page.getByText('was not promoted').count()).toBe(0);
    });

    test('keys are found in the tree by keyboard, and one is edited', async () => {
      await view('Keys');
      await page.getByRole('button', { name: 'app/', exact: true }).focus();
      await page.keyboard.press('ArrowRight');
      await page.getByRole('treeitem', { name: 'mode' }).waitFor();
      for (const key of ['ArrowDown', 'Enter']) await page.keyboard.press(key);
      await page.getByRole('heading', { name: 'app/mode' }).waitFor();
      await page.getByRole('treeitem', { name: 'settings' }).click();
      await page.getByLabel('Value', { exact: true }).getByText('"cart": 20').waitFor();
      const sights = page.getByRole('table', { name: 'app/settings as each region and node sees it' });
      await expect.poll(() => sights.getByText('matches').count(), { timeout: 10_000 }).toBe(5);
      await inspect(page, 'keys');
      await takeScreenshot(page, 'keys');

      await page.getByRole('button', { name: 'Edit' }).click();
      await page.getByRole('textbox', { name: 'Value' }).fill('{"cart": 21}');
      await page.getByRole('button', { name: 'Review…' }).click();
      await page.getByRole('button', { name: 'Save' }).click();
      await page.getByLabel('Value', { exact: true }).getByText('"cart": 21').waitFor();
      expect((await db.get('app/settings')).value).toBe('{"cart": 21}');
    });

    test('a concurrent write during an edit is shown, and is not overwritten', async () => {
      await page.getByRole('button', { name: 'Edit' }).click();
      await page.getByRole('textbox', { name: 'Value' }).fill('["mine"]');
      const review = async (): Promise<void> => {
        await page.getByRole('button', { name: 'Review…' }).click();
        await page.getByLabel('Effect of the edit').waitFor();
      };
      await review();
      // A hidden page does not poll, so only the condition of the write can notice the change.
      await page.evaluate(() => void Object.defineProperty(document, 'hidden', { value: true, configurable: true }));
      try {
        await db.set('app/settings', 'theirs');
        await page.getByRole('button', { name: 'Save' }).click();
        await page.getByText('The edit was not saved because the key changed').waitFor();
      } finally {
        await page.evaluate(() => Reflect.deleteProperty(document, 'hidden'));
      }
      const between = page.getByRole('alert').filter({ hasText: 'The key changed while you were editing' });
      await between.getByText('theirs').waitFor();
      expect((await db.get('app/settings')).value).toBe('theirs');
      await page.getByRole('button', { name: 'Keep my edit' }).click();
      await review();
      await page.getByLabel('Effect of the edit').locator('del').getByText('theirs').waitFor();
      await page.getByRole('button', { name: 'Save' }).click();
      await page.getByLabel('Value', { exact: true }).getByText('mine').waitFor();
      expect((await db.get('app/settings')).value).toBe('["mine"]');
    });

    test.each(nasty)('a value that is $what is displayed safely and accurately', async ({ key, shows }) => {
      await page.goto(`${address}#/keys/${encodeURIComponent(key)}`);
      await page.getByRole('region', { name: key }).getByText(shows).first().waitFor();
      expect(await page.evaluate('window.injected')).toBeUndefined();
      expect(problems).toEqual([]);
    });

    test('counters and sets are edited with their own operations', async () => {
      await page.goto(`${address}#/keys/visits`);
      await page.getByRole('spinbutton', { name: 'Add' }).fill('5');
      await page.getByRole('button', { name: 'Add' }).click();
      await page.getByText('1,234,572').waitFor();
      await page.goto(`${address}#/keys/tags`);
      await page.getByRole('button', { name: 'Remove blue' }).click();
      await page.getByRole('textbox', { name: 'Element' }).fill('green');
      await page.getByRole('button', { name: 'Add' }).click();
      await page.getByRole('button', { name: 'Remove green' }).waitFor();
      expect((await db.setOf('tags').values()).value).toEqual(['green', 'red']);
    });

    test('the fields of a map can be set and removed', async () => {
      await db.map('profile').update({ '<b>name</b>': 'Ana', coupon: 'A' });
      await page.goto(`${address}#/keys/profile`);
      await page.getByRole('table', { name: 'Fields' }).getByText('<b>name</b>').waitFor();
      await page.getByRole('button', { name: 'Remove coupon' }).click();
      await page.getByRole('textbox', { name: 'Field' }).fill('plan');
      await page.getByRole('textbox', { name: 'JSON value' }).fill('pro');
      await page.getByRole('button', { name: 'Set', exact: true }).click();
      await page.getByText('The value is not valid JSON').waitFor();
      await page.getByRole('textbox', { name: 'JSON value' }).fill('"pro"');
      await page.getByRole('button', { name: 'Set', exact: true }).click();
      await page.getByRole('button', { name: 'Remove plan' }).waitFor();
      expect((await db.map('profile').get()).value).toEqual({ '<b>name</b>': 'Ana', plan: 'pro' });
    });

    test('a bounded counter shows the share of each region, and refuses to go below zero', async () => {
      await page.goto(`${address}#/keys/tickets`);
      await page.getByText('bounded counter', { exact: true }).waitFor();
      await page.getByRole('table', { name: 'Share of each region' }).getByText('region-1').waitFor();
      await page.getByRole('combobox', { name: 'Operation' }).selectOption('take');
      for (const [amount, shown] of [
        ['501', 'Nothing was taken'],
        ['2', '498'],
      ] as const) {
        await page.getByRole('spinbutton', { name: 'Amount' }).fill(amount);
        await page.getByRole('button', { name: 'Apply' }).click();
        await page.getByRole('region', { name: 'tickets', exact: true }).getByText(shown).first().waitFor();
      }
      expect((await db.boundedCounter('tickets').get()).value?.total).toBe(498n);
    });

    test('keys can be searched, created and deleted', async () => {
      await page.goto(`${address}#/keys`);
      await page.getByRole('searchbox', { name: 'Find keys' }).fill('000123');
      await page.getByRole('button', { name: 'users/000123/name' }).click();
      await page.getByText('user 123').first().waitFor();
      await page.getByRole('searchbox', { name: 'Find keys' }).fill('');
      await page.getByText('New key').click();
      await page.getByRole('textbox', { name: 'Name' }).fill('made/here');
      await page.getByRole('textbox', { name: 'Value' }).fill('now');
      await page.getByRole('button', { name: 'Review…' }).click();
      await page.getByRole('button', { name: 'Save' }).click();
      await page.getByRole('heading', { name: 'made/here' }).waitFor();
      await page.getByRole('button', { name: 'Delete…' }).click();
      await page.getByRole('button', { name: 'Delete', exact: true }).click();
      await page.getByText('The key does not exist.').waitFor();
      expect((await db.get('made/here')).value).toBeNull();
    });

    test('a conflict appears without a reload and is explained, and the losing value can be restored', async () => {
      await view('Conflicts');
      await page.getByText('The ledger has no conflicts').waitFor();
      await inspect(page, 'no-conflicts');
      for (const node of [1, 2, 3]) await order(node, 'chaos/cut', { regions: ['region-2', 'region-3'] });
      await db.set('app/mode', 'from one');
      await other.set('app/mode', 'from two');
      for (const node of [1, 2, 3]) await order(node, 'chaos/heal', {});
      await page.getByText('from one').first().click();
      await page.getByText('The last writer wins: the winning timestamp').waitFor();
      await inspect(page, 'conflicts');
      await page.getByRole('button', { name: 'Restore discarded write' }).click();
      await page.getByRole('button', { name: 'Restore', exact: true }).click();
      await page.getByText('The write was restored').waitFor();
      expect((await db.get('app/mode')).value).toBe('from one');
    });

    test('a map is not deleted if a merge has changed it since the user saw it', async () => {
      for (const node of [1, 2, 3]) await order(node, 'chaos/cut', { regions: ['region-2', 'region-3'] });
      await other.map('member').update({ banned: true });
      const { version } = await db.map('member').update({ name: 'Ana' });
      await page.goto(`${address}#/keys/member`);
      await page.getByRole('button', { name: 'Remove name' }).waitFor();
      await page.getByRole('button', { name: 'Delete…' }).click();
      for (const node of [1, 2, 3]) await order(node, 'chaos/heal', {});
      await page.getByRole('button', { name: 'Remove banned' }).waitFor();
      await page.getByRole('button', { name: 'Delete', exact: true }).click();
      await page.getByText('The key was not deleted because it changed').waitFor();
      expect(await db.map('member').get()).toMatchObject({ value: { name: 'Ana', banned: true }, version });
    });

    test('the conflict and region views hide the value of a secret key until the user reveals it', async () => {
      await setSchema(clientUrl(1, 1), 'modes', { keys: ['app/mode'], format: 'text', secret: true });
      await page.goto(`${address}#/keys/app%2Fmode`);
      const wasShown = await watchFor(page, 'from one|from two');
      await page.getByRole('region', { name: 'Discarded writes' }).getByText('hidden').first().waitFor();
      await expect.poll(() => page.getByRole('table').getByText('hidden').count(), { timeout: 10_000 }).toBe(6);
      await view('Conflicts');
      await page.getByRole('heading', { name: 'Conflicts' }).waitFor();
      await page.getByText('lost to').first().click();
      await page.getByRole('button', { name: 'Restore discarded write' }).waitFor();
      expect(await wasShown()).toBe(false);
      await page.getByRole('button', { name: 'Show secret value' }).click();
      await page.getByText('the register “from one”').waitFor();
      expect(await wasShown()).toBe(true);
    });

    test('an encrypted file is described, and is neither shown nor editable', () => checkEncryptedKeys(page, db));
    test('the editor warns about a value that may be misread, and saves it', () => checkEditorWarnings(page, address));
    test('a deadline is shown and survives an edit, and its expiry is in the history', () =>
      checkDeadlines(page, address, db));
    test('rules show where they apply, a refused change asks for a reason, and the hotfix is on the page of its prefix', () =>
      checkRules(page, db, address));

    testUnsavedText(site);
    testUnseenChanges(site);
    testKeyForms(site);

    test('the traffic view shows writes that time out as errors', async () => {
      const node = await ErrorNode.start({ alone: true });
      onTestFinished(() => node.stop());
      const client = await connect({ endpoints: [node.server.clientUrl] });
      onTestFinished(() => client.close({ force: true }));
      expect((await client.set('k', 'v', { blocking: false, timeoutMs: 200 })).timeout).toBe(true);
      const traffic = await visit(site(), 'traffic', `${node.server.adminUrl}/`);
      await traffic.page.getByRole('rowheader', { name: 'TIMEOUT' }).waitFor();
    });

    test('the traffic view shows request rates without an external monitoring system', async () => {
      await view('Traffic');
      await page.getByRole('region', { name: 'Requests per second' }).getByRole('rowheader', { name: 'set' }).waitFor();
      await page.locator('canvas').first().waitFor();
      await inspect(page, 'traffic');
    });

    test('replication: the page shows a write arriving at every node, and writes continue after the leader is killed', async () => {
      await view('Try it');
      await page.getByRole('button', { name: 'Write a key' }).click();
      await page.getByText('was committed by a majority of region-1').waitFor();
      await expect.poll(() => page.locator('.arrival').count(), { timeout: 10_000 }).toBe(5);
      await page.getByRole('button', { name: /^Kill region-1-/ }).click();
      await page.getByText('A new leader acknowledged the next write').waitFor();
      const start = page.getByRole('button', { name: /^Start region-1-/ });
      await start.waitFor();
      await inspect(page, 'replication');
      await start.click();
      await start.waitFor({ state: 'detached' });
    });

    test('replication: a write stays credited to its region, and a write in a stopped region fails', async () => {
      const { page: demonstration, button, see } = await visit(site(), 'try');
      await button('Write a key').click();
      await see('was committed by a majority of region-1');
      await demonstration.getByRole('combobox', { name: 'Write in' }).selectOption('region-3');
      expect.soft(await demonstration.getByText('was committed by').textContent()).toContain('region-1');

      // The next test needs these writes.
      const third = await connect({ endpoints: [clientUrl(3, 1)], region: 'region-3' });
      const { receipt = '' } = await third.set('settled', 'v', { consistent: false });
      await third.receipt(receipt).wait();
      await third.close();
      await order(1, 'chaos/nodes', { action: 'kill', node: 'region-3-1' });
      onTestFinished(() => order(1, 'chaos/nodes', { action: 'restart', node: 'region-3-1' }));
      await demonstration.getByRole('row', { name: 'region-3-1' }).getByText('unreachable').waitFor();
      await button('Write a key').click();
      await see('The write in region-3 failed');
    });

    test('the traffic view does not count the earlier writes of a restarted node again', async () => {
      const traffic = await visit(site(), 'traffic/region-3');
      const cells = traffic.page.getByRole('row', { name: 'settled per second' }).getByRole('cell');
      await cells.first().waitFor({ timeout: 30_000 });
      expect(await cells.allTextContents()).toEqual(['0', '0']);
    });

    test('scaling: the page shows partition placement, and how to start a cluster that can scale', async () => {
      await view('Try it');
      await page.getByRole('link', { name: 'Scaling' }).click();
      await page.getByText('skerry/scaling').waitFor();
      await page.getByRole('combobox', { name: 'Region' }).selectOption('region-2');
      await page.getByRole('table', { name: 'Partition placement in region-2' }).getByText('1 of 1').waitFor();
      expect(problems).toEqual([]);
    });

    test('over TLS, the console signs in and saves a key, and opens no plaintext connection', async () => {
      const folder = temporaryDirectory();
      const nodes = [{ cluster: 'test', region: 'region-1', node: 'a', hosts: ['127.0.0.1'] }];
      await makeCertificates({ folder, nodes, clients: [], days: 30 });
      const { ca: tlsCa, cert: tlsCert, key: tlsKey } = filesOf(folder, 'a');
      const node = await ErrorNode.start({ config: { cluster: 'test', bootstrapToken, tlsCa, tlsCert, tlsKey } });
      onTestFinished(() => node.stop());
      // The browser does not know the CA of this test.
      const secure = await browser.newPage({ ignoreHTTPSErrors: true });
      onTestFinished(() => secure.close());
      const schemes = new Set<string>();
      secure.on('request', (request) => schemes.add(new URL(request.url()).protocol));
      secure.on('websocket', (socket) => schemes.add(new URL(socket.url()).protocol));
      await secure.goto(`${node.server.adminUrl}/#/keys/secured`);
      await secure.getByLabel('Access token').fill(bootstrapToken);
      for (const name of ['Sign in', 'Create key']) await secure.getByRole('button', { name }).click();
      await secure.getByRole('textbox', { name: 'Value' }).fill('over TLS');
      for (const name of ['Review…', 'Save']) await secure.getByRole('button', { name }).click();
      await secure.getByLabel('Value', { exact: true }).getByText('over TLS').waitFor();
      await secure.getByRole('button', { name: 'Edit' }).waitFor();
      expect([...schemes].toSorted()).toEqual(['https:', 'wss:']);
    });

    test('outside a dev cluster, the console asks for a token, explains one that is too large, and offers no fault injection', async () => {
      const node = await ErrorNode.start({ config: { bootstrapToken } });
      onTestFinished(() => node.stop());
      const { page: plain, problems: plainProblems } = await openPage(browser, `${node.server.adminUrl}/#/try`);
      onTestFinished(() => plain.close());
      const signIn = async (token: string): Promise<void> => {
        await plain.getByLabel('Access token').fill(token);
        await plain.getByRole('button', { name: 'Sign in' }).click();
      };
      // This stands in for a proxy that allows 8 KiB.
      await plain.route('**/status', (route) => {
        const { authorization = '' } = route.request().headers();
        return authorization.length > 8_192 ? route.fulfill({ status: 431 }) : route.continue();
      });
      for (const [length, reason] of [
        [21_000, 'it has 21000 characters, and the limit is 16384'],
        [9_000, 'raise the header limit of any proxy'],
      ] as const) {
        await signIn('x'.repeat(length));
        await plain.getByRole('alert').getByText(reason).waitFor();
      }
      await signIn(bootstrapToken);
      await plain.getByRole('heading', { name: 'Map' }).waitFor();
      await plain.getByRole('heading', { name: 'Cluster is healthy' }).waitFor();
      expect(await plain.getByRole('link', { name: 'Try it' }).count()).toBe(0);
      expect(await plain.getByRole('button', { name: /kill|cut/i }).count()).toBe(0);
      await plain.getByRole('link', { name: 'Keys' }).click();
      await plain.getByText('There are no keys yet.').waitFor();
      await inspect(plain, 'no-keys');
      expect(plainProblems).toEqual([]);
    });
  },
);
