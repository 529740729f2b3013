import type { Client } from '@skerry/client';
import { promoteRollout, startRollout } from '@skerry/delivery';
import { rolloutKeys } from '@skerry/delivery-records';
import type { Page } from 'playwright-core';
import { expect } from 'vitest';
import { ciphertextPattern, sopsFile } from '../../../packages/apps/cli/src/testing/encrypted-files.ts';
import { watchFor } from './browser.ts';
import { planOf, settings } from './fleet.ts';
import { putReports } from './records.ts';

/** Visits an encrypted key whose first value was not encrypted, tries to create another one, and visits the rollout of a third. */
export async function checkEncryptedKeys(page: Page, db: Client): Promise<void> {
  const key = 'vault/db.sops.yaml';
  await db.set(key, 'password: hunter2');
  const wasShown = await watchFor(page, `hunter2|${ciphertextPattern.source}`);
  const scripts = (): Promise<string> =>
    page.evaluate(() => performance.getEntriesByType('resource').map(({ name }) => name)).then(String);
  expect(await scripts()).not.toContain('/encrypted-');

  await page.goto(new URL(`#/keys/${encodeURIComponent(key)}`, page.url()).href);
  const card = page.getByRole('region', { name: key });
  await card.getByText('The value is not encrypted with SOPS').waitFor();
  expect(await scripts()).toContain('/encrypted-');
  expect(await wasShown()).toBe(false);

  await db.set(key, sopsFile(['password', 'token'], ['age1alice']));
  await db.set(key, sopsFile(['password', 'user'], ['age1alice', 'age1bob']));
  await page.reload();
  await card.getByRole('list', { name: 'Recipients' }).getByText('age1bob').waitFor();
  expect(await card.getByRole('list', { name: 'Fields' }).getByRole('listitem').allInnerTexts()).toEqual([
    'password',
    'user',
  ]);
  expect(await card.getByRole('button').allInnerTexts()).toEqual(['Set deadline', 'Delete…']);
  await page.getByRole('table').getByText('(encrypted with SOPS').first().waitFor();

  const history = page.getByRole('region', { name: 'History' });
  await history.getByText('(not encrypted with SOPS; hidden)').click();
  await history.getByText('The new value is not encrypted with SOPS').waitFor();
  await history.getByText('(encrypted with SOPS').first().click();
  await history.getByRole('deletion').getByText('field token').waitFor();
  await history.getByRole('button', { name: 'Roll back this change…' }).click();
  await page.getByLabel('Effect of the rollback').getByRole('deletion').getByText('recipient age1bob').waitFor();

  await page.getByText('New key').click();
  await page.getByRole('textbox', { name: 'Name' }).fill('vault/new.sops.yaml');
  await page.getByText('Fix 1 error before you save.').waitFor();
  expect(await page.getByRole('button', { name: 'Review…' }).isDisabled()).toBe(true);
  await page.locator('.new').getByRole('button', { name: 'Cancel' }).click();

  await db.set('vault/cache.max.age', '3600');
  await page.goto(new URL(`#/keys/${encodeURIComponent('vault/cache.max.age')}`, page.url()).href);
  await page.getByRole('region', { name: 'vault/cache.max.age' }).getByRole('button', { name: /^Edit/ }).waitFor();

  // The plan of a manifest marks encrypted files as secret.
  await putReports(db, 'sealed/', [{}]);
  const plan = await planOf(db, 'sealed/', { 'db.sops.json': sopsFile(['password'], ['age1alice']) });
  const entries = plan.entries.map((entry) => ({ ...entry, secret: true }));
  await startRollout(db, { ...plan, entries }, { settings });
  await page.goto(new URL('#/rollouts/sealed%2F', page.url()).href);
  await page.getByLabel('Diff of sealed/db.sops.json').getByRole('insertion').getByText('field password').waitFor();
  expect(await wasShown()).toBe(false);
  await promoteRollout(db, 'sealed/', { force: true });
  await db.delete(rolloutKeys('sealed/').report('p0'));
}
