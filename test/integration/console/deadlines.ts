import type { Client } from '@skerry/client';
import type { Page } from 'playwright-core';
import { expect } from 'vitest';

/** Edits a key that has a deadline, and lets it expire during a second edit. Each step fails if its text does not appear. */
export async function checkDeadlines(page: Page, address: string, db: Client): Promise<void> {
  const expiresAtMs = Date.UTC(2100, 5);
  const click = (name: string): Promise<void> => page.getByRole('button', { name, exact: true }).click();
  await db.set('session', 'one', { expiresAtMs });
  await page.goto(`${address}#/keys/session`);
  await page.locator('.facts time').getByText('2100').waitFor();
  await click('Edit');
  await page.getByRole('textbox', { name: 'Value' }).fill('two');
  await click('Review…');
  await page.getByText('The key keeps its deadline').waitFor();
  await click('Save');
  await click('Edit');
  expect(await db.get('session')).toMatchObject({ value: 'two', expiresAtMs });
  await db.expire('session', 50);
  await page.getByText('The key no longer exists.').waitFor();
  await click('Keep my edit');
  await click('Review…');
  await page.getByText('The saved value will never expire.').waitFor();
  await page.locator('summary').getByText('expired').waitFor();
  for (const name of ['Back', 'Cancel']) await click(name);
}
