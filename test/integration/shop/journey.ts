import { connect } from '@skerry/client';
import type { Browser } from 'playwright-core';
import { expect, onTestFinished } from 'vitest';
import type { Program } from '../../support/harness/program.ts';
import { inspect, openPage, takeScreenshot } from '../console/browser.ts';
import { Tab } from './customer.ts';

export interface ShopSetup {
  /** A node of region-2, in a running dev cluster of three regions. */
  readonly endpoint: string;
  /** Runs Node.js in the example's directory, where the CLI finds that cluster. */
  readonly start: (...args: string[]) => Program;
}

export function startShop({ endpoint, start }: ShopSetup): Program {
  return start('server.mjs', '--port', '0', endpoint);
}

/** Waits until the server listens. */
export function urlOf(server: Program): Promise<string> {
  return server.until('its address', () => /http:\S+/.exec(server.stdout)?.[0]);
}

/** A customer shops in Chromium, before and after the example's script destroys region-1. */
export async function shopThroughOutage(browser: Browser, setup: ShopSetup): Promise<void> {
  const server = startShop(setup);
  onTestFinished(() => server.kill());
  const url = await urlOf(server);
  const { page, problems } = await openPage(browser, url);
  const tab = new Tab(page);

  await (await tab.signUpButton('ana', 'short')).click();
  await page.getByRole('alert').getByText('A password has 8 to 200 characters.').waitFor();
  await tab.signUp('ana');
  await tab.click(1, 'Add mug', 'Add mug', 'Order');
  await tab.orders(1).getByText('confirmed').waitFor();
  await expectRefusals(url);

  const outage = setup.start('outage.mjs', url);
  onTestFinished(() => outage.kill());
  await tab.sees(3, '2 × mug');
  await tab.seesInStock(3, 'mug', 88);
  expect(await outage.ended).toEqual({ code: 0, stdout: outageOutput, stderr: '' });

  await tab.sees(1, /^Failed over to region-[23]$/);
  await tab.click(1, 'Add tea', 'Order');
  await tab.orders(1).filter({ hasText: '1 × tea' }).getByText('confirmed').waitFor();
  await tab.click(2, 'Add mug');
  for (const region of [1, 2, 3]) {
    await tab.sees(region, 'Signed in as ana');
    await tab.seesInCart(region, 'mug', 1);
  }
  await takeScreenshot(page, 'shop', 600);

  const db = await connect({ endpoints: [setup.endpoint] });
  onTestFinished(() => db.close());
  await db.set('shop/orders/ana', JSON.stringify([{ number: 1, items: ['<hr>/1'], placedAtMs: 0, state: 'sold out' }]));
  await tab.sees(2, '1 × <hr>');
  await inspect(page, 'shop');
  await tab.click(2, 'Sign out');
  await page.getByLabel('Password').waitFor();
  expect(problems).toEqual([]);

  await page.close();
  server.signal('SIGTERM');
  expect(await server.ended).toMatchObject({ code: 0, stderr: '' });
}

const outageOutput = `All regions are connected, and each customer's order is confirmed.
region-1 is cut off, and each customer's order is confirmed.
region-1 is destroyed, and each customer's order is confirmed.
Every customer is still signed in, and each cart became one order.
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
