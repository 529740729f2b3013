import type { Client } from '@skerry/client';
import type { Browser, Locator, Page } from 'playwright-core';
import { expect, onTestFinished } from 'vitest';
import { openPage } from './browser.ts';
import { address, order } from './three-regions.ts';

/** The browser and the cluster that the tests of a file share. */
export interface Site {
  readonly browser: Browser;
  /** A client of region-1, whose console the tests open. */
  readonly db: Client;
  /** A client of region-2. */
  readonly other: Client;
}

export interface Visit {
  readonly page: Page;
  readonly button: (name: string) => Locator;
  readonly field: (name: string) => Locator;
  /** Waits until the page shows the text. */
  readonly see: (text: string | RegExp) => Promise<void>;
}

/** Opens a page of the console in a new tab, which closes when the test ends. */
export function visit(site: Pick<Site, 'browser'>, path: string, base: string = address): Promise<Visit> {
  return openTab(site, `${base}#/${path}`);
}

async function openTab({ browser }: Pick<Site, 'browser'>, url: string): Promise<Visit> {
  const { page, problems } = await openPage(browser, url);
  onTestFinished(async () => {
    await page.close();
    expect(problems).toEqual([]);
  });
  return {
    page,
    button: (name) => page.getByRole('button', { name, exact: true }),
    field: (name) => page.getByRole('textbox', { name, exact: true }),
    see: (text) => page.getByText(text).first().waitFor(),
  };
}

/** Like {@link visit}. `stall` holds back what the page sends to its nodes, until the function that it returns is called. */
export async function visitStallable(site: Site, path: string): Promise<Visit & { readonly stall: () => () => void }> {
  const opened = await openTab(site, 'about:blank');
  let held: (() => void)[] | null = null;
  await opened.page.routeWebSocket(/./, (socket) => {
    const server = socket.connectToServer();
    socket.onMessage((message) => (held === null ? server.send(message) : held.push(() => server.send(message))));
  });
  await opened.page.goto(`${address}#/${path}`);
  const stall = (): (() => void) => {
    const sends: (() => void)[] = (held = []);
    return () => {
      held = null;
      for (const send of sends) send();
    };
  };
  return { ...opened, stall };
}

/** Runs `steps` while region-1 is partitioned from the other regions. */
export async function whileCutOff(steps: () => Promise<unknown>): Promise<void> {
  for (const node of [1, 2, 3]) await order(node, 'chaos/cut', { regions: ['region-2', 'region-3'] });
  try {
    await steps();
  } finally {
    for (const node of [1, 2, 3]) await order(node, 'chaos/heal', {});
  }
}
