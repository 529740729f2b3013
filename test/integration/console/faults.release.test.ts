import type { Client } from '@skerry/client';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { DevProcess } from '../../support/harness/dev.ts';
import { chromiumPath } from '../../support/chromium.ts';
import { inspect, openPage, takeScreenshot } from './browser.ts';
import { setSchema } from './keys.ts';
import { address, clientUrl, openView, order, startThreeRegions, stopThreeRegions } from './three-regions.ts';

let dev: DevProcess;
let browser: Browser;
let page: Page;
let problems: string[];
let db: Client;

// The console runs only in a browser. The last test shows the conflicts and events that the earlier tests cause.
describe.skipIf(chromiumPath === null)(
  'the console during faults (skipped without chromium)',
  { timeout: 120_000 },
  () => {
    beforeAll(async () => {
      ({ dev, browser, db } = await startThreeRegions());
      await setSchema(clientUrl(1, 1), 'modes', { keys: ['app/mode'], format: 'text' });
      ({ page, problems } = await openPage(browser, address));
      await page.getByRole('heading', { name: 'Cluster is healthy' }).waitFor();
    });

    afterAll(() => stopThreeRegions());

    const view = (name: string): Promise<void> => openView(page, name);

    test('network partition: both sides accept writes, and the losing write appears in the conflict ledger', async () => {
      await view('Try it');
      await page.getByRole('link', { name: 'Network partition' }).click();
      await page.getByRole('button', { name: 'Cut', exact: true }).click();
      await page.getByText('region-1 is isolated.').waitFor();
      await page.getByRole('button', { name: 'Write on both sides' }).click();
      const writes = page.getByRole('table', { name: 'Writes on both sides' });
      await expect.poll(() => writes.getByText(/^applied|^accepted/).count(), { timeout: 10_000 }).toBe(4);
      const consistent = page.getByRole('region', { name: 'Value by region and node: consistent set', exact: true });
      // Each side has its own write, on all nodes: three and the region here, and two regions there.
      await expect.poll(() => consistent.getByText('region-1 at').count(), { timeout: 10_000 }).toBe(4);
      await expect.poll(() => consistent.getByText('region-2 at').count(), { timeout: 10_000 }).toBe(2);
      await consistent.getByText('differs').first().waitFor();
      await inspect(page, 'partition');
      await page.getByRole('button', { name: 'Heal' }).click();
      await page.getByText('The network is fully connected.').waitFor();
      await expect.poll(() => page.getByText('differs').count(), { timeout: 15_000 }).toBe(0);
      await page
        .getByRole('region', { name: 'Discarded writes: consistent set', exact: true })
        .getByText('region-1 at')
        .first()
        .waitFor();
    });

    test('a node without a quorum accepts only quorum-less writes', async () => {
      // A leader that is cut off in the middle of a write cannot tell what became of it.
      const leader = (await db.status()).partitions[0]?.leader;
      const node = ['region-1-2', 'region-1-3'].find((name) => name !== leader) ?? '';
      await page.getByRole('combobox', { name: 'Isolate' }).selectOption(node);
      await page.getByRole('button', { name: 'Cut', exact: true }).click();
      await page.getByText(`${node} is isolated.`).waitFor();
      // Until it notices, it hands writes to a leader that it does not reach any more.
      const { admin = '' } = dev.nodes().find(({ name }) => name === node) ?? {};
      await expect.poll(async () => (await fetch(`${admin}/readyz`)).status, { timeout: 10_000 }).toBe(503);
      await page.getByRole('button', { name: 'Write on both sides' }).click();
      const writes = page.getByRole('table', { name: 'Writes on both sides' });
      await writes.getByText('not applied: no quorum').waitFor();
      await expect.poll(() => writes.getByText(/^applied|^accepted/).count(), { timeout: 10_000 }).toBe(3);
      await page.getByRole('button', { name: 'Heal' }).click();
      await page.getByText('The network is fully connected.').waitFor();
    });

    test('datacenter outage: acknowledged majority writes survive, the leader moves, and one incident opens', async () => {
      await page.getByRole('link', { name: 'Datacenter outage' }).click();
      await page.getByRole('button', { name: 'Elect and write' }).click();
      await page.getByRole('button', { name: 'Kill region-3' }).click();
      await page.getByText(/The application in region-[12] leads, and no operator was needed/).waitFor();
      const rows = page.getByRole('table', { name: 'Writes before the outage' }).locator('tbody tr');
      await expect
        .poll(() => rows.allInnerTexts(), { timeout: 10_000 })
        .toEqual([
          expect.stringMatching(/^set\s+up\s+acknowledged\s+present$/),
          expect.stringMatching(/majority'\s+up\s+acknowledged by .*\s+present$/),
          expect.stringMatching(/^set\s+cut\s+acknowledged\s+missing, although acknowledged$/),
          expect.stringMatching(/majority'\s+cut\s+not acknowledged: timed out\s+missing$/),
        ]);
      await page.getByText('1 open incident: Region region-3 is down or unreachable').waitFor();
      await inspect(page, 'outage');
      await takeScreenshot(page, 'outage');

      await page.getByRole('link', { name: 'Show details' }).click();
      await page.getByRole('heading', { name: '1 open incident' }).waitFor();
      await page.getByText('work in region-1 and region-2').waitFor();
      const link = page.getByRole('row', { name: 'region-3 → region-1' });
      expect(await link.innerText()).toMatch(/down\s+unknown\s+unknown/);
      await inspect(page, 'incident');
      await takeScreenshot(page, 'incident');

      await page.goto(`${address}#/try/outage`);
      await page.getByRole('button', { name: 'Restart region-3' }).click();
      await expect.poll(() => rows.getByText('present').count(), { timeout: 30_000 }).toBe(4);
    });

    test('every view works after the node that served the page dies, and shows the incident', async () => {
      // A new page has an empty cache, and has shown no view but the map.
      await page.close();
      expect(problems).toEqual([]);
      ({ page, problems } = await openPage(browser, address));
      await page.getByRole('heading', { name: 'Cluster is healthy' }).waitFor();
      await page.waitForFunction(() =>
        performance.getEntriesByType('resource').some(({ name }) => name.endsWith('.wasm')),
      );
      await order(2, 'chaos/nodes', { action: 'kill', node: 'region-1-1' });
      await page.getByText(/region-1-1 is unreachable\. The console has switched to region-1-\d/).waitFor();
      await page.getByText('region-1 cannot tolerate another failure').waitFor();
      const shows = async (text: string | RegExp): Promise<void> => {
        await page.getByRole('main').getByText(text).first().waitFor();
        await page.getByText('1 open incident: Node region-1-1 is down').waitFor();
      };

      await page.getByRole('link', { name: 'region-1-1', exact: true }).focus();
      await page.keyboard.press('Enter');
      await shows('start it if it does not run.');
      await page.goto(`${address}#/nodes/region-1%2Fregion-1-2`);
      await shows('Leader elections');
      await inspect(page, 'node');
      await view('Schemas');
      await shows('0 violations in 1 checked value.');
      await view('Events');
      await shows(/region-1-1 became unreachable from region-1-/);
      // This happened before the page was opened.
      await shows(/region-3 became unreachable from region-/);
      await view('Keys');
      await page.getByRole('treeitem', { name: 'note' }).click();
      await shows('"bread"');
      await view('Conflicts');
      await shows('lost to');
      await view('Traffic');
      await shows('all errors');
      await view('Try it');
      await page.getByRole('button', { name: 'Write a key' }).click();
      await shows('was committed by a majority of region-1');
      expect(problems).toEqual([]);
    });
  },
);
