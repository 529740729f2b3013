import type { Client } from '@skerry/client';
import { rolloutKeys } from '@skerry/delivery-records';
import type { Page } from 'playwright-core';
import { expect, onTestFinished } from 'vitest';
import { inspect, takeScreenshot } from './browser.ts';
import { commitOf, putApplied, putReports, stopInstances } from './records.ts';

const markup = '<img src=x onerror="window.injected=1">';

/** Makes a hotfix under a protection and a freeze, and finds it on the prefix's page. */
export async function checkRules(page: Page, db: Client, address: string): Promise<void> {
  const [prefix, key] = ['prod/shop/', 'prod/shop/app.yaml'];
  await db.set(key, 'timeout: 5', { message: '5e1f0c7 Add the export jobs' });
  await db.counter('prod/shop/quota').add(1);
  await putApplied(db, prefix, commitOf('5e1f0c7a', 'Add the export jobs'));
  await putReports(db, prefix, [{ hasCheck: true }, { hasCheck: true, maxUnavailable: 1, waiting: 'slot' }]);
  const rules = [
    { kind: 'protection', name: 'prod', keys: ['prod/**'], except: ['prod/*/switch'], minRolloutMs: 120_000 },
    { kind: 'freeze', name: 'holidays', keys: [key], untilMs: Date.now() + 3 * 86_400_000, message: 'Ask on call' },
  ] as const;
  for (const rule of rules) await db.setChangeRule(rule, { regions: 'all' });
  onTestFinished(async () => {
    for (const { kind, name } of rules) await db.deleteChangeRule({ kind, name });
    await stopInstances(db, rolloutKeys(prefix).report(''));
  });
  const button = (name: string) => page.getByRole('button', { name, exact: true });
  const dialog = page.getByRole('dialog', { name: 'This change needs a bypass' });
  const bypass = async (reason: string): Promise<void> => {
    await dialog.getByRole('textbox', { name: 'Reason' }).fill(reason);
    await button('Bypass and change').click();
  };

  await page.goto(`${address}#/keys/prod%2Fshop%2Fquota`);
  const notices = page.getByRole('list', { name: 'Protections and freezes' });
  await notices.getByText('The protection prod lets only a rollout of at least 2 min change prod/**').waitFor();
  expect(await notices.getByRole('listitem').count()).toBe(1);
  await button('Add').click();
  await bypass('incident 4710');
  await page.locator('.big').getByText('2').waitFor();

  await page.goto(`${address}#/keys/${encodeURIComponent(key)}`);
  await notices.getByText('Ask on call').waitFor();
  await button('Edit').click();
  await page.getByRole('textbox', { name: 'Value' }).fill('timeout: 9');
  await button('Review…').click();
  await button('Save').click();
  await dialog.getByText(`The freeze holidays allows no change of ${key}`).waitFor();
  await page.keyboard.press('Escape');
  await page.getByText('nothing was changed, because of the freeze holidays').waitFor();
  expect((await db.get(key)).value).toBe('timeout: 5');
  await page.getByRole('textbox', { name: 'Message' }).fill('Raise the timeout');
  await button('Save').click();
  await dialog.waitFor();
  await takeScreenshot(page, 'bypass', 800);
  await bypass(' ');
  await dialog.getByText('must not be empty').waitFor();
  await inspect(page, 'bypass');
  await bypass('incident 4711');
  await page.getByLabel('Value', { exact: true }).getByText('timeout: 9').waitFor();

  await page.goto(`${address}#/rollouts`);
  await page
    .getByRole('row', { name: `${prefix} frozen protected none 1 behind` })
    .getByRole('link')
    .click();
  const changes = page.getByRole('region', { name: 'Latest changes' }).getByRole('listitem');
  await changes.first().getByText(`changed ${key} (bypass: incident 4711): Raise the timeout`).waitFor();
  await page
    .getByText('1 instance does not run the stored version yet (waiting for a slot to restart: web-1)')
    .waitFor();
  await notices.getByText('Ask on call').waitFor();
  await takeScreenshot(page, 'prefix');
  await db.set(key, 'timeout: 5', { bypass: markup, message: markup });
  await changes.first().getByText(`(bypass: ${markup}): ${markup}`).waitFor();
  expect(await page.evaluate('window.injected')).toBeUndefined();
}
