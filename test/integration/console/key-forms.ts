import { expect, test } from 'vitest';
import { inspect } from './browser.ts';
import { type Site, visit } from './visit.ts';

/** Adds the tests of creating, editing and finding keys. */
export function testKeyForms(site: () => Site): void {
  test('a key of each type that the console edits can be created, with a deadline, and replaces no other', async () => {
    const { page, button, field, see } = await visit(site(), 'keys');
    const expiresAtMs = await page.evaluate(() => new Date('2100-06-01T12:00').getTime());
    const begin = async (name: string, type: string): Promise<void> => {
      await page.getByText('New key').click();
      await field('Name').fill(name);
      await page.getByRole('combobox', { name: 'Type' }).selectOption({ label: type });
    };
    const form = page.locator('.new');
    for (const [type, inputs, created] of [
      ['register', { Value: 'v' }, { value: 'v' }],
      ['counter', { Amount: '7' }, { view: { total: 7n } }],
      ['bounded counter', { Amount: '8' }, { view: { total: 8n } }],
      ['set', { Element: 'e' }, { view: { elements: ['e'] } }],
      ['map', { Field: 'f', 'JSON value': '[1]' }, { view: { map: { f: [1] } } }],
      ['flag', {}, { view: { enabled: false } }],
      ['multi-value register', { Value: 'm' }, { view: { values: ['m'] } }],
    ] as const) {
      const [name, canExpire] = [`typed ${type}`, type !== 'bounded counter'];
      await begin(name, type);
      for (const [label, text] of Object.entries(inputs)) await form.getByLabel(label, { exact: true }).fill(text);
      if (canExpire) await form.getByLabel('Expires at').fill('2100-06-01T12:00');
      for (const step of type === 'register' ? ['Review…', 'Save'] : ['Create']) await button(step).click();
      await page.getByRole('heading', { name }).waitFor();
      const [entry] = (await site().db.list(name)).entries;
      expect(entry).toMatchObject({ ...created, ...(canExpire && { expiresAtMs }) });
    }
    await begin('typed counter', 'counter');
    await form.getByLabel('Amount').fill('1');
    await button('Create').click();
    await see('The key already exists.');
    await inspect(page, 'new counter');
    expect((await site().db.counter('typed counter').get()).value).toBe(7n);
  });

  test("a new key's text survives a change of its type to a flag and back", async () => {
    const { page, field } = await visit(site(), 'keys');
    const type = page.getByRole('combobox', { name: 'Type' });
    await page.getByText('New key').click();
    await field('Value').fill('typed');
    await type.selectOption({ label: 'flag' });
    await page.getByRole('checkbox', { name: 'Enabled' }).check();
    await type.selectOption({ label: 'register' });
    expect(await field('Value').inputValue()).toBe('typed');
  });

  test.for(['set', 'value'])(
    'the deadline of a %s can be set, changed and removed, but not to the past or over an unseen change',
    async (type) => {
      const { db } = site();
      const key = `mortal-${type}`;
      await (type === 'set' ? db.setOf(key).add('a') : db.set(key, 'a'));
      const { page, button, field, see } = await visit(site(), `keys/${key}`);
      const setDeadline = async (year: string): Promise<void> => {
        await field('New deadline').fill(`${year}-06-01T12:00`);
        await button('Set deadline').click();
      };
      const shown = page.locator('.facts time');
      await setDeadline('2001');
      await see('The deadline has already passed.');
      for (const year of ['2100', '2099']) {
        await setDeadline(year);
        await shown.getByText(year).waitFor();
      }
      await field('New deadline').fill('2098-06-01T12:00');
      await db.expireAt(key, Date.UTC(2097, 5));
      await button('Set deadline').click();
      await see('changed in the meantime');
      await shown.getByText('2097').waitFor();
      await button('Remove deadline').click();
      await shown.waitFor({ state: 'detached' });
      expect([(await (type === 'set' ? db.setOf(key).values() : db.get(key))).value].flat()).toEqual(['a']);
    },
  );

  test('an edit of compact JSON changes only what the user has typed', async () => {
    await site().db.set('compact', '{"a":1,"b":[2]}');
    const { button, field } = await visit(site(), 'keys/compact');
    await button('Edit').click();
    await field('Value').fill((await field('Value').inputValue()).replace('1', '9'));
    for (const name of ['Review…', 'Save']) await button(name).click();
    await button('Edit').waitFor();
    expect((await site().db.get('compact')).value).toBe('{"a":9,"b":[2]}');
  });

  test('the search ignores letter case', async () => {
    await site().db.set('find/Haystack', 'v');
    const { page, button } = await visit(site(), 'keys');
    await page.getByRole('searchbox', { name: 'Find keys' }).fill('hAYSTACK');
    await button('find/Haystack').waitFor();
  });

  test('the search drops the keys that this or another user deletes', async () => {
    const { db } = site();
    for (const key of ['find/needle-1', 'find/needle-2']) await db.set(key, 'v');
    const { page, button, see } = await visit(site(), 'keys');
    await page.getByRole('searchbox', { name: 'Find keys' }).fill('needle');
    for (const name of ['find/needle-1', 'Delete…', 'Delete']) await button(name).click();
    await see(/^1 key, /);
    await db.delete('find/needle-2');
    await see('No matching keys');
  });
}
