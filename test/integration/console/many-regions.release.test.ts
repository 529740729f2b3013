import { type Faults, statusWith } from '@skerry/diagnosis/testing';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { DevProcess } from '../../support/harness/dev.ts';
import { chromiumPath, launch } from '../../support/chromium.ts';
import { freeBasePort } from '../../support/ports.ts';
import { inspect, openPage } from './browser.ts';

const basePort = await freeBasePort();
let dev: DevProcess;
let browser: Browser;

interface Shown {
  readonly page: Page;
  readonly problems: readonly string[];
  /** The nodes report these faults from now on. */
  readonly inject: (faults: Faults) => void;
}

const regionName = (number: number): string => `region-${number}`;

/** Opens the console of one real node, and responds to its polls for a cluster of `count` regions with three nodes each, or one among very many. */
async function openCluster(count: number): Promise<Shown> {
  const [real] = dev.nodes();
  const size = count > 24 ? 1 : 3;
  const shape = Object.fromEntries(Array.from({ length: count }, (_, i) => [regionName(i + 1), size]));
  const voters = [1, 2, 3, 4, 5].map((number) => ({ region: regionName(number), counts: true }));
  let faults: Faults = {};
  const { page, problems } = await openPage(browser, real?.admin ?? '');
  onTestFinished(() => page.close());
  await page.route('**/status', (route) => {
    const name = /\/mock\/([^/]+)/.exec(route.request().url())?.[1] ?? 'region-1-1';
    if (faults.dead?.includes(name) === true) return route.abort();
    const status = statusWith(shape, name, faults);
    const regions = status.regions.map((region) => ({
      ...region,
      nodes: region.nodes.map(({ node }) => ({
        node,
        adminUrl: `${real?.admin}/mock/${node}/`,
        clientUrl: real?.client,
      })),
    }));
    return route.fulfill({ json: { ...status, regions, votingRegions: { version: 1, voters, pending: null } } });
  });
  await page.reload();
  await page
    .getByText(`${size * count} of ${size * count}`)
    .first()
    .waitFor();
  return { page, problems, inject: (next) => void (faults = next) };
}

function cellOf(page: Page, region: string): Promise<string> {
  return page.locator(`.cell:has(strong:text-is("${region}"))`).innerText();
}

// The console runs only in a browser.
describe.skipIf(chromiumPath === null)(
  'the console with many regions (skipped without chromium)',
  { timeout: 120_000 },
  () => {
    beforeAll(async () => {
      dev = new DevProcess(basePort, ['--regions', '1', '--nodes', '1']);
      [browser] = await Promise.all([launch(), dev.ready()]);
    });

    afterAll(async () => {
      await browser?.close();
      await dev?.stop();
    });

    test.each([8, 24, 48])(
      'the map of %i regions marks the faulty ones, and lists the links of one region',
      async (count) => {
        const { page, problems, inject } = await openCluster(count);
        await page.getByText(`${count} healthy`).waitFor();
        inject({
          relays: { 'region-1 region-3': 'region-2' },
          dead: ['region-7-1', 'region-7-2', 'region-7-3'],
          lagMs: { 'region-1 region-8': 12_000 },
        });
        await page.getByRole('heading', { name: '3 open incidents' }).waitFor({ timeout: 30_000 });
        expect(await cellOf(page, 'region-3')).toMatch(/indirect\s+voter\s+to region-1 via region-2/);
        expect(await cellOf(page, 'region-7')).toMatch(/down\s*$/);
        expect(await cellOf(page, 'region-8')).toMatch(/lagging\s+lag of 12 s/);
        await page.getByText(`${count - 4} healthy`).waitFor();
        expect(await page.locator('.link-group tbody tr').count()).toBe(2 * (count - 1));
        await inspect(page, `${count} regions`);

        await page.getByRole('link', { name: /^region-3 / }).click();
        await page.getByRole('row', { name: /region-3 → region-1 indirect via region-2/ }).waitFor();
        expect(problems).toEqual([]);
      },
    );
  },
);
