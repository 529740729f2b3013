import type { Page } from 'playwright-core';

/** Types JSON with a mistake, and then saves YAML that has a warning. Each step fails if its text does not appear. */
export async function checkEditorWarnings(page: Page, address: string): Promise<void> {
  await page.goto(`${address}#/keys`);
  await page.getByText('New key').click();
  await page.getByRole('textbox', { name: 'Name' }).fill('made/a.json');
  await page.getByRole('textbox', { name: 'Value' }).fill('{"a": 1,}');
  await page.getByText('is not valid JSON in column 9').waitFor();
  await page.getByRole('textbox', { name: 'Name' }).fill('made/a.yaml');
  await page.getByRole('textbox', { name: 'Value' }).fill('a: 1\ncountry: NO');
  await page.getByRole('button', { name: 'Line 2:' }).waitFor();
  await page.getByRole('button', { name: 'Review…' }).click();
  await page.getByRole('heading', { name: 'Review the change' }).waitFor();
  await page.getByText('Line 2: YAML 1.1 reads NO as false').waitFor();
  await page.getByRole('button', { name: 'Save' }).click();
  await page.getByRole('heading', { name: 'made/a.yaml' }).waitFor();
}
