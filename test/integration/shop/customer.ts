import type { Browser, Locator, Page, Route } from 'playwright-core';
import { expect, onTestFinished } from 'vitest';

/** A browser tab with the shop's page. Regions are numbered from 1. */
export class Tab {
  readonly page: Page;

  constructor(page: Page) {
    this.page = page;
  }

  /** Opens the page with new cookies. An exception in any of its tabs fails the test. */
  static async open(browser: Browser, url: string): Promise<Tab> {
    const context = await browser.newContext();
    const problems: string[] = [];
    context.setDefaultTimeout(30_000);
    context.on('weberror', (problem) => problems.push(String(problem.error().stack)));
    onTestFinished(async () => {
      await context.close();
      expect(problems).toEqual([]);
    });
    const page = await context.newPage();
    await page.goto(url);
    return new Tab(page);
  }

  /** Opens a second tab with the same cookies. */
  async duplicate(): Promise<Tab> {
    const page = await this.page.context().newPage();
    await page.goto(this.page.url());
    return new Tab(page);
  }

  column(region: number): Locator {
    return this.page.getByRole('region', { name: `region-${region}` });
  }

  button(region: number, name: string): Locator {
    return this.column(region).getByRole('button', { name });
  }

  /** The listed orders, newest first. */
  orders(region: number): Locator {
    return this.column(region).getByRole('listitem');
  }

  /** Fills in the form, and returns its button. */
  async signUpButton(name: string, password = 'correct horse'): Promise<Locator> {
    await this.page.getByLabel('Name').fill(name);
    await this.page.getByLabel('Password').fill(password);
    return this.page.getByRole('button', { name: 'Sign up' });
  }

  async signUp(name: string): Promise<void> {
    await (await this.signUpButton(name)).click();
    for (const region of [1, 2, 3]) await this.sees(region, `Signed in as ${name}`);
  }

  async click(region: number, ...names: readonly string[]): Promise<void> {
    for (const name of names) await this.button(region, name).click();
  }

  /** Waits for the message about the last click. */
  message(region: number): Promise<string | null> {
    return this.column(region).getByRole('status').filter({ hasText: /./ }).textContent();
  }

  sees(region: number, text: string | RegExp): Promise<void> {
    return this.column(region).getByText(text).waitFor();
  }

  seesInCart(region: number, product: string, quantity: number): Promise<void> {
    const name = new RegExp(`Remove ${product} ${quantity} Add ${product}$`);
    return this.column(region).getByRole('row', { name }).waitFor();
  }

  seesInStock(region: number, product: string, total: number): Promise<void> {
    return this.column(region)
      .getByRole('row', { name: new RegExp(`^${product} ${total} `) })
      .waitFor();
  }

  /** Lets the next request for `action` take effect, and drops the connection instead of responding. */
  async loseResponse(action: string): Promise<void> {
    const lose = async (route: Route): Promise<void> => {
      // `route.fetch()` would pass the response's cookie to the page.
      const request = route.request();
      const { cookie = '' } = await request.allHeaders();
      const headers = { cookie, 'content-type': 'application/json' };
      await fetch(request.url(), { method: 'POST', headers, body: request.postData() });
      await route.abort();
    };
    await this.page.route(`**/${action}`, lose, { times: 1 });
  }

  /** Keeps the first column's cart and orders as they are, by failing the requests that refresh them. */
  async blockAccount(): Promise<void> {
    await this.page.route('**/account', (route) => route.abort());
    await this.page.waitForEvent('requestfailed', (request) => request.url().endsWith('region-1/account'));
  }
}
