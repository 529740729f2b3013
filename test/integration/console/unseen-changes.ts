import type { Client } from '@skerry/client';
import { expect, test } from 'vitest';
import { inspect } from './browser.ts';
import { type Site, type Visit, visit, visitStallable, whileCutOff } from './visit.ts';

type Write = (db: Client) => Promise<unknown>;

/** Adds the tests that the console writes once, and only over what the user has seen. */
export function testUnseenChanges(site: () => Site): void {
  /** Makes two concurrent writes of a key, and opens the ledger record of the first on the key's page. */
  async function openConflict(key: string, loser: Write, winner: Write): Promise<Visit> {
    const { db, other } = site();
    await db.replicated({ regions: 'all' });
    await whileCutOff(async () => {
      await loser(db);
      await winner(other);
    });
    await other.replicated({ regions: 'all' });
    const opened = await visit(site(), `keys/${key}`);
    await opened.page.getByText('lost to').click();
    return opened;
  }

  test('a restore shows its effect on the current value, and does not replace a later hotfix', async () => {
    const { db } = site();
    const long = (end: string): string => `${'x'.repeat(3_000)} ${end}`;
    const { page, button, see } = await openConflict(
      'hotfixed',
      (one) => one.set('hotfixed', long('lost')),
      (two) => two.set('hotfixed', long('won')),
    );
    await db.set('hotfixed', 'hotfix 1');
    await page.getByRole('button', { name: 'Restore discarded write' }).click();
    await page.getByLabel('Effect of the restore').getByRole('deletion').getByText('hotfix 1').waitFor();
    await inspect(page, 'restore');
    await db.set('hotfixed', 'hotfix 2');
    await button('Restore').click();
    await see('not restored because the key changed');
    expect((await db.get('hotfixed')).value).toBe('hotfix 2');
  });

  test('two long values in conflict are shown where they differ', async () => {
    const { page, see } = await visit(site(), 'conflicts');
    await page.getByText(/lost lost to .*won/).click();
    await see(/x lost”, written in region-1/);
    const diff = page.getByLabel('Difference between the discarded value and the winner').locator('del, ins');
    expect(await diff.allTextContents()).toEqual([expect.stringMatching(/ lost$/), expect.stringMatching(/ won$/)]);
  });

  test('the restore of a delete asks first, also after a double click', async () => {
    const { db } = site();
    await db.set('undeleted', 'old');
    const { page, button, see } = await openConflict(
      'undeleted',
      (one) => one.delete('undeleted'),
      (two) => two.set('undeleted', 'new'),
    );
    await page.getByRole('button', { name: 'Restore discarded write' }).click();
    await see('Delete this key in all regions?');
    // The second click lands on the confirmation.
    await button('Restore').dispatchEvent('click', { detail: 2 });
    expect((await db.get('undeleted')).value).toBe('new');
    await button('Restore').click();
    await see('The key does not exist.');
  });

  test('a double click restores a counter once', async () => {
    const { db } = site();
    const { page, button, see } = await openConflict(
      'recounted',
      (one) => one.counter('recounted').add(5),
      (two) => two.set('recounted', 'text'),
    );
    await db.delete('recounted');
    await page.getByRole('button', { name: 'Restore discarded write' }).dblclick();
    await button('Restore').dblclick();
    await see('The write was restored');
    expect((await db.counter('recounted').get()).value).toBe(5n);
    expect(await page.getByRole('button', { name: 'Restore' }).count()).toBe(0);
  });

  test.each(['a slow double click', 'a second Enter while the node stalls'])(
    '%s adds to a counter once',
    async (how) => {
      const counter = site().db.counter(how);
      await counter.add(1);
      const { page, button, stall } = await visitStallable(site(), `keys/${encodeURIComponent(how)}`);
      const amount = page.getByRole('spinbutton', { name: 'Add' });
      const shows = (total: string): Promise<void> => page.locator('.big').getByText(total).waitFor();
      await shows('1');
      if (how === 'a slow double click') {
        // The write ends between the clicks. A held mouse button would miss if a banner moved the form meanwhile.
        await button('Add').click();
        await shows('2');
        await button('Add').dispatchEvent('click', { detail: 2 });
      } else {
        const resume = stall();
        for (const key of ['Enter', 'Enter']) await amount.press(key);
        resume();
      }
      // The page's writes are applied in order, so this one shows that no other is in flight.
      await amount.fill('100');
      await button('Add').click();
      await shows('10');
      expect((await counter.get()).value).toBe(102n);
    },
  );

  test("a map's field that another user has changed is shown before it is replaced or removed", async () => {
    const map = site().db.map('shared-map');
    await map.update({ plan: 'free', name: 'Ana' });
    const { page, button, field, see, stall } = await visitStallable(site(), 'keys/shared-map');
    await field('Field').fill('plan');
    await field('JSON value').fill('"mine"');
    await map.update({ plan: 'theirs' });
    await page.getByRole('table', { name: 'Fields' }).getByText('"theirs"').waitFor();
    await button('Set').click();
    await see(/changed in the meantime.*"theirs"/);
    expect((await map.get()).value).toEqual({ plan: 'theirs', name: 'Ana' });

    // The change of another field does not get in the way.
    await map.update({ name: 'Al' });
    await button('Set').click();
    await page.getByRole('table', { name: 'Fields' }).getByText('"mine"').waitFor();

    const resume = stall();
    await button('Remove name').click();
    await map.update({ name: 'Bea' });
    resume();
    await see(/changed in the meantime.*"Bea"/);
    expect((await map.get()).value).toEqual({ plan: 'mine', name: 'Bea' });
  });

  test('a new value of a multi-value register does not replace one that arrived during the typing', async () => {
    const multi = site().db.multi('shared-multi');
    await multi.set('old');
    const { page, button, field } = await visit(site(), 'keys/shared-multi');
    await field('New value').fill('mine');
    await multi.set('theirs');
    await page.locator('.siblings').getByText('theirs').waitFor();
    await button('Set').click();
    await expect.poll(() => field('New value').inputValue(), { timeout: 15_000 }).toBe('');
    expect((await multi.get()).values.toSorted()).toEqual(['mine', 'theirs']);
  });

  test(
    'in a cut-off region, neither an edit nor a delete replaces the winner of a global swap',
    { timeout: 120_000 },
    async () => {
      const { db, other } = site();
      const keys = ['edited-claim', 'deleted-claim'];
      for (const key of keys) await db.set(key, 'free', { regions: 'all' });
      const [edit, removal] = [await visit(site(), 'keys/edited-claim'), await visit(site(), 'keys/deleted-claim')];
      await edit.button('Edit').click();
      await edit.field('Value').fill('mine');
      await edit.button('Review…').click();
      await removal.button('Delete…').click();
      await whileCutOff(async () => {
        for (const key of keys) expect((await other.swap(key, 'winner', 'free')).outcome).toBe('applied');
        await Promise.all([edit.button('Save').click(), removal.button('Delete').click()]);
        await edit.button('Overwrite in this region').waitFor();
        await removal.button('Delete in this region').waitFor();
      });
      await edit.see('The key changed while you were editing');
      expect(await edit.field('Your edit').inputValue()).toBe('mine');
      for (const key of keys) expect((await db.get(key, { regions: 'global' })).value).toBe('winner');
    },
  );

  test('an edit whose text the key already has is not reported as unsaved', async () => {
    await site().db.set('landed', 'old');
    const { button, field, see } = await visit(site(), 'keys/landed');
    await button('Edit').click();
    await field('Value').fill('mine');
    // This stands for a save whose response was lost.
    await site().db.set('landed', 'mine');
    await see('The key now has the value of your edit.');
  });
}
