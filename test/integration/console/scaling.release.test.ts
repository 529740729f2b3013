import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { DevProcess } from '../../support/harness/dev.ts';
import { chromiumPath, launch } from '../../support/chromium.ts';
import { freeBasePort } from '../../support/ports.ts';
import { inspect, openPage } from './browser.ts';

const basePort = await freeBasePort();
let dev: DevProcess;
let browser: Browser;
let page: Page;
let problems: string[];

describe.skipIf(chromiumPath === null)('scaling, in a browser (skipped without chromium)', { timeout: 120_000 }, () => {
  beforeAll(async () => {
    dev = new DevProcess(basePort, ['--regions', '1', '--replication', '3', '--partitions', '6']);
    [browser] = await Promise.all([launch(), dev.ready()]);
    ({ page, problems } = await openPage(browser, `http://127.0.0.1:${basePort + 112}/#/try/scaling`));
  });

  afterAll(async () => {
    await browser?.close();
    await dev?.stop();
  });

  /** Partitions that a node holds, as the page says. */
  const heldBy = async (node: string): Promise<number> => {
    const text = await page.getByRole('row', { name: node }).innerText();
    return Number(/(\d+) of 6/.exec(text)?.[1]);
  };

  test('an added node receives partitions and gives them up when it is drained, and no write fails', async () => {
    const load = page.getByRole('region', { name: 'Load' });
    await load.getByRole('button', { name: 'Start writing' }).click();
    await load.getByText(/[1-9]\d* per second/).waitFor();
    await page.getByRole('button', { name: 'Add a node' }).click();
    await page.getByText('region-1-4 is a member').waitFor();
    // Five partitions are on three of four nodes each, and one is on all.
    await expect.poll(() => heldBy('region-1-4'), { timeout: 60_000 }).toBeGreaterThan(3);
    const replicas = async (): Promise<number> =>
      (await Promise.all([1, 2, 3, 4].map((n) => heldBy(`region-1-${n}`)))).reduce((sum, held) => sum + held);
    await expect.poll(replicas, { timeout: 60_000 }).toBe(5 * 3 + 4);
    await page.getByRole('row', { name: 'region-1-4' }).getByText('KiB/s').waitFor({ timeout: 30_000 });
    await inspect(page, 'scaling');
    await page.getByRole('button', { name: 'Drain region-1-4' }).click();
    await page.getByText('region-1-4 was drained and removed').waitFor({ timeout: 60_000 });
    await page.getByRole('row', { name: 'region-1-4' }).waitFor({ state: 'detached' });
    expect(await heldBy('region-1-1')).toBe(6);
    expect(await load.getByRole('definition').last().innerText()).toBe('none');
    await load.getByRole('button', { name: 'Stop writing' }).click();
    expect(problems).toEqual([]);
  });
});
