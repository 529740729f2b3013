/* The warnings of docs/backup.md on what a restore brings back, with the code of the pages that promise finality. */
import type { Client } from '@skerry/client';
import { update } from '@skerry/recipes';
import { describe, expect, test } from 'vitest';
import { TestCli } from '../../../packages/apps/cli/src/testing/test-cli.ts';
import { backupsOf, restoreKeys } from '../bad-writes/backups.ts';
import { blocksOf, global, lineOf, majority, run, start, type ThreeRegions } from './page.ts';

interface Shop {
  claim(name: string, userId: string): Promise<boolean>;
  nextNumber(name: string): Promise<number>;
  logIn(): Promise<void>;
  logOut(): Promise<void>;
}

const [session] = blocksOf('expiry.md', 'Keep a login session', 'ts');
const code = `${['Unique names', 'Sequence numbers'].map((heading) => blocksOf('recipes.md', heading, 'js')[0]).join('')}
  const logIn = async () => { ${lineOf(session, 'log in')} };
  const logOut = async () => { ${lineOf(session, 'log out')} };
  return { claim, nextNumber, logIn, logOut };`;
const shopOf = (db: Client): Promise<Shop> => run(code, { db, update });
const stockOf = (db: Client): ReturnType<Client['boundedCounter']> => db.boundedCounter('stock/tea');

/** Saves a backup, after which the user logs out, 2 of 10 items are sold, number 2 is drawn and a name is claimed. */
async function backupBeforeBusiness({ cluster, eu }: ThreeRegions): Promise<string> {
  const shop = await shopOf(eu);
  await cluster.finish(eu.set('app/mode', 'saved', { ...global, blocking: true }));
  await cluster.finish(Promise.all([shop.logIn(), shop.nextNumber('invoice'), stockOf(eu).add(10)]));
  const { 'eu-1': backup } = await backupsOf(cluster, 1);
  const business = [shop.logOut(), stockOf(eu).take(2), shop.nextNumber('invoice'), shop.claim('ana', 'u1')];
  expect(await cluster.finish(Promise.all(business))).toMatchObject([undefined, { outcome: 'applied' }, 2, true]);
  await eu.delete('app/mode');
  await cluster.converged();
  return backup!;
}

/** Returns what the next users get in another region. */
async function outcomeIn({ cluster, us }: ThreeRegions): Promise<object> {
  await cluster.converged();
  await cluster.finish(us.get('app/mode', { ...global, blocking: true }));
  const shop = await shopOf(us);
  return {
    mode: (await us.get('app/mode')).value,
    session: (await cluster.finish(us.get('session/7', majority))).value,
    stock: (await stockOf(us).get()).value?.total,
    number: await cluster.finish(shop.nextNumber('invoice')),
    isNameFree: await cluster.finish(shop.claim('ana', 'u2')),
  };
}

const right = { mode: 'saved', session: null, stock: 8n, number: 3, isNameFree: false };
const undone = { mode: 'saved', session: 'ana', stock: 10n, number: 2, isNameFree: true };

describe('the restore of a lost cluster', () => {
  async function restored(): Promise<ThreeRegions> {
    const backup = await backupBeforeBusiness(await start());
    const parts = await start({ seed: 2 });
    await restoreKeys(new TestCli(parts.cluster, parts.eu), backup);
    return parts;
  }

  test('brings back an ended session, sold stock and a used number, and frees a name', async () => {
    expect(await outcomeIn(await restored())).toEqual(undone);
  });

  test('keeps the corrections, although the restoring region is lost after the check', async () => {
    const parts = await restored();
    const { cluster, eu } = parts;
    const shop = await shopOf(eu);
    await cluster.finish(eu.get('app/mode', { ...global, blocking: true }));
    await cluster.finish(Promise.all([shop.logOut(), shop.nextNumber('invoice'), shop.claim('ana', 'u1')]));
    expect(await stockOf(eu).take(2)).toMatchObject({ outcome: 'applied' });
    await cluster.converged();
    cluster.destroy('eu');
    await cluster.advance(5_000);
    expect(await outcomeIn(parts)).toEqual(right);
  });
});

test.for([
  ['a merge brings back an ended session', 'merge', '', { ...right, session: 'ana' }],
  ['a rewind also brings back sold stock and a used number, and frees a name', 'rewind', '', undone],
  ['a rewind of another prefix brings back none of them', 'rewind', 'app/', right],
] as const)('%s', async ([, mode, prefix, expected]) => {
  const parts = await start();
  const backup = await backupBeforeBusiness(parts);
  await restoreKeys(new TestCli(parts.cluster, parts.eu), backup, { mode, prefix, isNew: false });
  expect(await outcomeIn(parts)).toEqual(expected);
});
