/* The runbooks of docs/bad-writes.md for a halt. `../bad-writes` runs their commands against processes. */
import { plantBug, type PlantedBug, type VirtualCluster } from '@skerry/testing/internal';
import { describe, expect, test } from 'vitest';
import { startCli } from '../../../packages/apps/cli/src/testing/test-cli.ts';
import { backupsOf, merged, restoreKeys } from '../bad-writes/backups.ts';
import { blocksOf, global, machineOf, orTimeout, regions, sectionOf, start } from './page.ts';

const poison = { kind: 'throw', key: 'shop/limit', value: 'poison' } as const;
const names = Object.keys(regions);

/** The keys at which the running node of a region has halted. */
function haltedKeys(cluster: VirtualCluster, region: string): readonly string[] {
  const halts = machineOf(cluster, `${region}-1`).core?.status.outOfService() ?? [];
  return halts.flatMap((halt) => (halt.kind === 'halted' ? halt.keys : []));
}

const haltedIn = (cluster: VirtualCluster): string[] => names.filter((name) => haltedKeys(cluster, name).length > 0);

describe('a corrected build, installed in the order of the page,', () => {
  const order = Array.from(
    sectionOf('bad-writes.md', 'Resume a halted partition').matchAll(/^ +\d\. The ([a-z ]+)[,.]/gm),
    ([, group]) => group!,
  );

  async function expectResumed(cluster: VirtualCluster, bug: PlantedBug, origin: string): Promise<void> {
    const halted = haltedIn(cluster);
    const groups: Record<string, string[]> = {
      'healthy regions': names.filter((name) => name !== origin && !halted.includes(name)),
      'halted regions': halted.filter((name) => name !== origin),
      'region of origin': [origin],
    };
    expect(Object.values(groups).map(({ length }) => length)).toEqual([1, 1, 1]);
    for (const region of order.flatMap((group) => groups[group]!)) {
      bug.correct(region);
      await cluster.restart(region);
      await cluster.advance(15_000);
      expect(halted).toEqual(expect.arrayContaining(haltedIn(cluster)));
    }
    await cluster.converged();
    for (const region of names) {
      const { entries } = await cluster.finish((await cluster.connect(region)).list('shop/'));
      expect(entries.map(({ value }) => value)).toEqual(['poison', 'kept']);
    }
  }

  test('halts no further region after a global write has halted two', async () => {
    const { cluster, eu } = await start();
    await cluster.finish(eu.set('shop/quota', 'kept', { ...global, blocking: true }));
    await cluster.advance(3_000);
    const bug = plantBug(cluster, poison);
    await cluster.finish(orTimeout(eu.set('shop/limit', 'poison', global)));
    await cluster.advance(10_000);
    await expectResumed(cluster, bug, 'eu');
  });

  test('spares a region that was down, and keeps the pending write of a halted one', async () => {
    const { cluster, eu, us } = await start();
    const bug = plantBug(cluster, { ...poison, isRemoteOnly: true });
    cluster.stop('ap');
    await eu.set('shop/limit', 'poison');
    await cluster.advance(1_000);
    await cluster.finish(us.set('shop/quota', 'kept', { consistent: false }));
    await expectResumed(cluster, bug, 'eu');
  });
});

describe('the recovery without a corrected build', () => {
  test('keeps a global write, a protection and a freeze that were acknowledged just before all regions halted', async () => {
    const { cluster, eu, us, ap } = await start();
    await cluster.finish(eu.set('shop/limit', '5', { ...global, blocking: true }));
    await cluster.advance(3_000);
    plantBug(cluster, poison);
    await cluster.finish(us.swap('name/ana', 'u1', null, global));
    for (const region of names) cluster.cut(region);
    await cluster.finish(eu.setChangeRule({ kind: 'protection', name: 'prod', keys: ['prod/**'] }));
    const untilMs = Date.UTC(2_099);
    await cluster.finish(ap.setChangeRule({ kind: 'freeze', name: 'sale', keys: ['sale/**'], untilMs }));
    await cluster.finish(Promise.all([eu, us, ap].map((db) => orTimeout(db.set('shop/limit', 'poison')))));
    expect(haltedIn(cluster)).toEqual(names);

    const [backup] = await merged(await backupsOf(cluster, 1), ['shop/limit']);
    const cli = await startCli();
    await restoreKeys(cli, backup);
    expect(await cli.pairs()).toEqual(['name/ana=u1', 'shop/limit=5']);
    expect((await cli.line('backup verify -', { input: backup })).out).toMatch(/1 protection.*1 freeze/);
  });

  test('names a key that the first merge has missed, which the second merge leaves out entirely', async () => {
    const [collect, , again] = blocksOf('bad-writes.md', 'Recover without a corrected build', 'sh');
    const plantBugs = (cluster: VirtualCluster): void => {
      for (const key of ['shop/limit', 'shop/quota']) plantBug(cluster, { ...poison, key, isRemoteOnly: true });
    };
    const { cluster, eu } = await start();
    for (const key of ['shop/limit', 'shop/quota']) await eu.set(key, '5');
    await cluster.advance(3_000);
    plantBugs(cluster);
    for (const key of ['shop/limit', 'shop/quota']) await eu.set(key, 'poison');
    await eu.set('shop/title', 'kept');
    const backups = await backupsOf(cluster, 1);
    expect(haltedKeys(cluster, 'us')).toEqual(['shop/limit']);

    const recoverBy = async (command: string): Promise<object> => {
      const without = Array.from(command.matchAll(/--without (\S+)/g), ([, key]) => key!);
      const cli = await startCli({ nodes: [1, 1] });
      plantBugs(cli.cluster);
      const [backup, warnings] = await merged(backups, without);
      await restoreKeys(cli, backup);
      await cli.cluster.advance(3_000);
      return { warnings, halted: haltedKeys(cli.cluster, 'region-2'), pairs: await cli.pairs() };
    };
    expect(await recoverBy(collect)).toMatchObject({ halted: expect.arrayContaining(['shop/quota']) });
    expect(await recoverBy(again!)).toEqual({
      warnings: expect.stringContaining('left out entirely: shop/quota\n'),
      halted: [],
      pairs: ['shop/limit=5', 'shop/title=kept'],
    });
  });
});
