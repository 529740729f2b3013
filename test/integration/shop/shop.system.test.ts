import { join } from 'node:path';
import { connect, type Client } from '@skerry/client';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { chromiumPath, launch } from '../../support/chromium.ts';
import { DevProcess } from '../../support/harness/dev.ts';
import { Program } from '../../support/harness/program.ts';
import { freeBasePort } from '../../support/ports.ts';
import { repository } from '../packages/project.ts';
import { Tab } from './customer.ts';
import { expectUnitTestsPass, shopThroughOutage, startShop, urlOf, type ShopSetup } from './journey.ts';

const starter =
  (env: NodeJS.ProcessEnv) =>
  (...args: string[]): Program =>
    new Program([process.execPath, ...args], { cwd: join(repository, 'examples', 'shop'), env, isAttached: true });

// One process runs all of the example's tests, including its simulations, so it gets the time of several.
test("the shop's unit tests pass", () => expectUnitTestsPass(starter({})), 600_000);

// The page runs only in a browser.
describe.skipIf(chromiumPath === null)("the shop's page (skipped without chromium)", () => {
  let dev: DevProcess;
  let setup: ShopSetup;
  let server: Program;
  let url: string;
  let browser: Browser;
  let db: Client;

  beforeAll(async () => {
    const basePort = await freeBasePort();
    dev = new DevProcess(basePort, ['--nodes', '1,1,1']);
    await dev.ready();
    setup = { endpoint: `ws://127.0.0.1:${basePort + 210}`, start: starter({ SKERRY_DATA: dev.folder }) };
    server = startShop(setup);
    [url, browser, db] = await Promise.all([urlOf(server), launch(), connect({ endpoints: [setup.endpoint] })]);
    // An order is confirmed immediately only if its region already has a share of the stock.
    for (const region of ['region-1', 'region-2', 'region-3'])
      for (const product of ['tea', 'mug', 'lamp'])
        for await (const { value } of db.inRegion(region).boundedCounter(`shop/stock/${product}`).watch())
          if (value?.here) break;
  });

  afterAll(async () => {
    await Promise.all([db?.close(), browser?.close(), server?.kill()]);
    await dev.stop();
  });

  async function signedUp(name: string): Promise<Tab> {
    const tab = await Tab.open(browser, url);
    await tab.signUp(name);
    return tab;
  }

  async function teaInStock(): Promise<number> {
    return Number((await db.boundedCounter('shop/stock/tea').get({ regions: 'all' })).value?.total);
  }

  async function chaos(...words: readonly string[]): Promise<void> {
    expect(await dev.skerry('chaos', ...words)).toMatchObject({ code: 0 });
  }

  test('the cart after a checkout whose response was lost becomes an order of its own', async () => {
    const tab = await signedUp('lost');
    await tab.loseResponse('orders');
    await tab.click(1, 'Add tea', 'Order');
    const afterLoss = await tab.message(1);
    await tab.seesInCart(1, 'tea', 0);
    await tab.click(1, 'Add tea', 'Add tea', 'Order');
    await tab.sees(1, 'Order confirmed.');
    expect(await tab.orders(1).allTextContents()).toEqual([
      expect.stringContaining('2 × tea'),
      expect.stringContaining('1 × tea'),
    ]);
    expect(afterLoss).toBe(
      'The shop did not respond. Your change may have been saved, and repeating an order is safe.',
    );
  });

  test('two tabs that order one cart in two regions place one order, which takes the stock once', async () => {
    const before = await teaInStock();
    const first = await signedUp('two-tabs');
    await first.click(1, 'Add tea');
    const second = await first.duplicate();
    await second.seesInCart(2, 'tea', 1);
    // Neither request leaves before both tabs have sent theirs.
    const held: (() => Promise<void>)[] = [];
    await first.page.context().route('**/orders', async (route) => {
      if (held.push(() => route.continue()) === 2) await Promise.all(held.map((send) => send()));
    });
    await Promise.all([first.click(1, 'Order'), second.click(2, 'Order')]);
    const messages = await Promise.all([first.message(1), second.message(2)]);
    expect(await teaInStock()).toBe(before - 1);
    expect(messages).toEqual(['Order confirmed.', 'Order confirmed.']);
    expect([await first.orders(1).count(), await second.orders(2).count()]).toEqual([1, 1]);
  });

  test('a tab orders only the items that it shows, and none that another tab has ordered', async () => {
    const first = await signedUp('outdated');
    await first.click(1, 'Add tea');
    await first.seesInCart(1, 'tea', 1);
    const second = await first.duplicate();
    await first.blockAccount();
    await second.click(1, 'Add tea');
    await second.seesInCart(1, 'tea', 2);
    await second.blockAccount();
    await first.click(1, 'Order');
    await first.sees(1, 'Order confirmed.');
    await first.page.unrouteAll();
    await first.orders(1).waitFor();
    expect(await first.orders(1).allTextContents()).toEqual([expect.stringContaining('1 × tea')]);

    await second.click(1, 'Order');
    await second.sees(1, 'Some of these items are already ordered. Check your cart.');
    await second.page.unrouteAll();
    await second.page.reload();
    await second.seesInCart(1, 'tea', 1);
    expect(await second.orders(1).count()).toBe(1);
  });

  test('a double click sends one order, and the next user does not see its confirmation', async () => {
    const tab = await signedUp('double');
    let sent = 0;
    await tab.page.route('**/orders', (route) => route.continue().then(() => sent++));
    await tab.click(1, 'Add tea');
    await tab.button(1, 'Order').dblclick();
    await tab.sees(1, 'Order confirmed.');
    await tab.click(1, 'Sign out');
    await tab.signUp('next');
    expect({ sent, message: await tab.column(1).getByRole('status').textContent() }).toEqual({ sent: 1, message: '' });
  });

  test('repeating a sign-up whose response was lost signs the user in', async () => {
    const tab = await Tab.open(browser, url);
    const signUp = await tab.signUpButton('repeat');
    await tab.loseResponse('sign-up');
    await signUp.click();
    await tab.page.getByRole('alert').waitFor();
    const response = tab.page.waitForResponse('**/sign-up');
    await signUp.dblclick();
    expect(await (await response).json()).toEqual({});
    await tab.sees(1, 'Signed in as repeat');
    expect(await tab.page.getByRole('alert').count()).toBe(0);
  });

  test('a page that cannot load the account does not report a sign-out', async () => {
    const tab = await signedUp('reload');
    await tab.blockAccount();
    await tab.page.reload();
    await tab.sees(1, 'Connected');
    expect(await tab.page.getByText('Not signed in').count()).toBe(0);
  });

  test('an order in a cut-off region outlives that region, and one that needs its stock is pending', async () => {
    const before = await teaInStock();
    const tab = await signedUp('cut-off');
    await tab.click(1, 'Add tea');
    await tab.seesInCart(2, 'tea', 1);
    await Promise.all([chaos('cut', 'region-1', 'region-2'), chaos('cut', 'region-1', 'region-3')]);
    await tab.sees(1, 'Cut off');
    await tab.click(1, 'Order');
    await tab.sees(1, '1 × tea');
    await chaos('stop-region', 'region-1');
    await tab.page.reload();
    await tab.seesInCart(2, 'tea', 0);
    await tab.orders(2).getByText('confirmed').waitFor();

    // The stopped region holds some of the 12 lamps.
    await tab.click(2, ...Array.from({ length: 12 }, () => 'Add lamp'), 'Order');
    await tab.sees(2, 'Order received. The list shows its state.');
    await tab.page.reload();
    const lamps = tab.orders(2).filter({ hasText: '12 × lamp' });
    await lamps.getByText('pending').waitFor();
    await tab.seesInCart(2, 'lamp', 0);

    await chaos('heal');
    await chaos('start-region', 'region-1');
    await lamps.getByText('confirmed').waitFor();
    expect(await teaInStock()).toBe(before - 1);
    await tab.seesInStock(2, 'lamp', 0);
    await tab.click(2, 'Add lamp', 'Order');
    await tab.sees(2, 'Not enough in stock.');
    await tab.seesInCart(2, 'lamp', 1);
  });

  // This test leaves region-1 destroyed, so it comes last.
  test('a customer stays signed in and orders while a region is destroyed', () => shopThroughOutage(browser, setup));
});
