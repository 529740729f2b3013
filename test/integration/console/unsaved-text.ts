import { expect, onTestFinished, test } from 'vitest';
import { inspect } from './browser.ts';
import { address, openView } from './three-regions.ts';
import { type Site, visit, visitStallable } from './visit.ts';

/** Adds the tests that typed text is never lost. */
export function testUnsavedText(site: () => Site): void {
  test('an edit stays in its field while the node stalls, and can then be saved', async () => {
    await site().db.set('stalled', 'old');
    const { page, button, field, see, stall } = await visitStallable(site(), 'keys/stalled');
    await button('Edit').click();
    await field('Value').fill('typed');
    const resume = stall();
    await see('The key cannot be read');
    expect(await field('Value').inputValue()).toBe('typed');
    resume();
    await page.getByText('The key cannot be read').waitFor({ state: 'detached' });
    for (const name of ['Review…', 'Save']) await button(name).click();
    await button('Edit').waitFor();
    expect((await site().db.get('stalled')).value).toBe('typed');
  });

  test('unsaved text survives navigation and a reload, other pages list it, and leaving the console asks first', async () => {
    await site().db.set('kept', 'old');
    await site().db.map('kept-map').update({ a: 1 });
    const { page, button, field, see } = await visit(site(), 'keys/kept-map');
    await field('Field').fill('half a name');
    await page.goto(`${address}#/keys/kept`);
    await button('Edit').click();
    await field('Value').fill('typed');
    await openView(page, 'Events');
    const questions: string[] = [];
    page.on('dialog', (dialog) => void dialog.accept(`${questions.push(dialog.type())}`));
    await page.reload();
    expect(questions).toEqual(['beforeunload']);
    await page.getByRole('link', { name: 'kept', exact: true }).click();
    expect(await field('Value').inputValue()).toBe('typed');
    await button('Cancel').click();

    // The form is gone with its key, but its text is not.
    await site().db.delete('kept-map');
    await page.getByRole('link', { name: 'kept-map' }).click();
    await see('The key does not exist.');
    await button('Show text').click();
    await see('half a name');
    await inspect(page, 'unsaved text');
    await button('Discard').click();
    await page.reload();
    expect(questions).toHaveLength(1);
  });

  test('after a reload during an addition, the form says that the addition may have been applied', async () => {
    await site().db.counter('reloaded').add(1);
    const { page, button, see, stall } = await visitStallable(site(), 'keys/reloaded');
    const amount = page.getByRole('spinbutton', { name: 'Add' });
    await amount.fill('10');
    const resume = stall();
    await button('Add').click();
    page.on('dialog', (dialog) => void dialog.accept());
    await page.reload();
    resume();
    await see('This change was sent, and may have been applied.');
    expect(await amount.inputValue()).toBe('10');
  });

  test('the forms of a set and of a multi-value register keep their input when a freeze refuses the write', async () => {
    const { db } = site();
    await db.setOf('frozen-set').add('a');
    await db.multi('frozen-multi').set('a');
    const rule = { kind: 'freeze', name: 'forms' } as const;
    await db.setChangeRule({ ...rule, keys: ['frozen-*'], untilMs: Date.now() + 600_000 }, { regions: 'all' });
    onTestFinished(async () => void (await db.deleteChangeRule(rule)));
    const { page, field, see } = await visit(site(), 'keys');
    for (const [key, name] of [
      ['frozen-set', 'Element'],
      ['frozen-multi', 'New value'],
    ] as const) {
      await page.goto(`${address}#/keys/${key}`);
      await field(name).fill('typed');
      await field(name).press('Enter');
      await page.getByRole('dialog').getByRole('button', { name: 'Cancel' }).click();
      await see('nothing was changed, because of the freeze forms');
      expect(await field(name).inputValue()).toBe('typed');
    }
  });
}
