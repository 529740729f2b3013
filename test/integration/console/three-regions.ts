import { connect, type Client } from '@skerry/client';
import type { Browser, Page } from 'playwright-core';
import { expect } from 'vitest';
import { DevProcess } from '../../support/harness/dev.ts';
import { launch } from '../../support/chromium.ts';
import { freeBasePort } from '../../support/ports.ts';
import { fill } from './keys.ts';

const basePort = await freeBasePort();

/** The console of the node region-1-1. */
export const address: string = `http://127.0.0.1:${basePort + 112}/`;

export function clientUrl(region: number, node: number): string {
  return `ws://127.0.0.1:${basePort + 100 * region + 10 * node}`;
}

export interface ThreeRegions {
  readonly dev: DevProcess;
  readonly browser: Browser;
  /** A client of the node region-1-2. */
  readonly db: Client;
}

/** Releases what {@link startThreeRegions} has started, even if it failed halfway. */
const cleanups: (() => Promise<unknown>)[] = [];

/** Starts a browser, and a dev cluster with three nodes in region-1, one node in each other region, and keys of every type. */
export async function startThreeRegions(): Promise<ThreeRegions> {
  const dev = new DevProcess(basePort, ['--nodes', '3,1,1']);
  const launched = launch();
  cleanups.push(
    () => dev.stop(),
    async () => (await launched).close(),
  );
  const [browser] = await Promise.all([launched, dev.ready()]);
  const db = await connect({ endpoints: [clientUrl(1, 2)], region: 'region-1' });
  cleanups.push(async () => db.close());
  await fill(db);
  return { dev, browser, db };
}

export async function stopThreeRegions(): Promise<void> {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
}

/** Posts to the admin API of a node of region-1. */
export async function order(node: number, path: string, body: object): Promise<void> {
  const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
  const response = await fetch(`http://127.0.0.1:${basePort + 102 + 10 * node}/${path}`, init);
  expect(response.status, await response.text()).toBe(200);
}

export function openView(page: Page, name: string): Promise<void> {
  return page.getByRole('navigation', { name: 'Views' }).getByRole('link', { name }).click();
}
