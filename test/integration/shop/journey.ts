import { connect } from '@skerry/client';
import type { Locator } from 'playwright-core';
import { expect, onTestFinished } from 'vitest';
import { launch } from '../../support/chromium.ts';
import type { Program } from '../../support/harness/program.ts';
import { inspect, openPage, takeScreenshot } from '../console/browser.ts';

export interface ShopSetup {
  /** A node of region-2, in a running dev cluster of three regions. */
  readonly endpoint: string;
  /** Runs Node.js in the example's directory, where the CLI finds that cluster. */
  readonly start: (...args: string[]) => Program;
}

/** A customer shops in Chromium, before and after the example's script destroys region-1. */
export async function shopThroughOutage({ endpoint, start }: ShopSetup): Promise<void> {
  const server = start('server.mjs', '--port', '0', endpoint);
  onTestFinished(() => server.kill());
  const browser = await launch();
  onTestFinished(() => browser.close());
  const url = await server.until('its address', () => /http:\S+/.exec(server.stdout)?.[0]);
  const { page, problems } = await openPage(browser, url);
  const [one, two, three] = [1, 2, 3].map((n) => page.getByRole('region', { name: `region-${n}` })) as [
    Locator,
    Locator,
    Locator,
  ];
  const click = (column: Locator, name: string): Promise<void> => column.getByRole('button', { name }).click();

  await page.getByLabel('Name').fill('ana');
  await page.getByLabel('Password').fill('short');
  await page.getByRole('button', { name: 'Sign up' }).click();
  await page.getByRole('alert').getByText('A password has 8 to 200 characters.').waitFor();
  await page.getByLabel('Password').fill('correct horse');
  await page.getByRole('button', { name: 'Sign up' }).click();
  for (const name of ['Add mug', 'Add mug', 'Add lamp', 'Order']) await click(one, name);
  await one.getByText('Order confirmed.').waitFor();
  await expectRefusals(url);

  const outage = start('outage.mjs', url);
  onTestFinished(() => outage.kill());
  await three.getByRole('listitem').getByText('2 × mug').waitFor();
  await three.getByRole('row', { name: /^mug 88 / }).waitFor();
  expect(await outage.ended).toEqual({ code: 0, stdout: outageOutput, stderr: '' });

  await one.getByText(/^Failed over to region-[23]$/).waitFor();
  for (const name of ['Add tea', 'Order']) await click(one, name);
  await one.getByText('1 × tea').waitFor();
  await one.getByText('Order confirmed.').waitFor();
  await click(two, 'Add mug');
  for (const column of [one, two, three]) {
    await column.getByText('Signed in as ana').waitFor();
    await column.getByRole('row', { name: /^mug .*Remove mug 1 Add mug$/ }).waitFor();
  }
  await takeScreenshot(page, 'shop', 600);

  const db = await connect({ endpoints: [endpoint] });
  onTestFinished(() => db.close());
  await db.set('shop/order/ana/markup', JSON.stringify({ items: { '<b>x</b>': 1 }, placedAtMs: Date.now() }));
  await two.getByText('1 × <b>x</b>').waitFor();
  await inspect(page, 'shop');
  await click(two, 'Sign out');
  await page.getByLabel('Password').waitFor();
  expect(problems).toEqual([]);

  await page.close();
  server.signal('SIGTERM');
  expect(await server.ended).toMatchObject({ code: 0, stderr: '' });
}

const outageOutput = `All regions are connected:
  region-1: order confirmed
  region-2: order confirmed
  region-3: order confirmed
region-1 is cut off:
  region-1: order not confirmed
  region-2: order confirmed
  region-3: order confirmed
region-1 is destroyed:
  region-1: order confirmed
  region-2: order confirmed
  region-3: order confirmed
Every customer is still signed in, no confirmed order is lost, and nothing is oversold.
To repair the cluster, run "skerry chaos heal" and "skerry chaos start-region region-1".
`;

async function expectRefusals(url: string): Promise<void> {
  const statusOf = async (path: string, body: string, type = 'application/json'): Promise<number> => {
    const response = await fetch(url + path, { method: 'POST', headers: { 'content-type': type }, body });
    expect(await response.json()).toEqual({ error: expect.any(String) });
    return response.status;
  };
  expect(await statusOf('region-2/sign-in', JSON.stringify({ name: 'a'.repeat(100_000) }))).toBe(413);
  expect(await statusOf('region-2/sign-in', '{')).toBe(400);
  expect(await statusOf('region-2/sign-in', 'null')).toBe(400);
  expect(await statusOf('region-2/sign-in', '{}', 'text/plain')).toBe(415);
  expect(await statusOf('region-2/cart', '{}')).toBe(401);
  expect(await statusOf('region-9/cart', '{}')).toBe(404);
}

/** Runs the example's own tests with the runner of Node.js, which is how a user runs them. */
export async function expectUnitTestsPass(start: ShopSetup['start']): Promise<void> {
  const tests = start('--test', '--test-reporter=tap', 'shop.test.mjs');
  onTestFinished(() => tests.kill());
  const { code, stdout } = await tests.ended;
  expect(code, stdout).toBe(0);
  expect(stdout).toMatch(/^# pass [1-9]/m);
}
