/* The advice of docs/deploy.md on when to admit clients to a new region. */
import { expect, test } from 'vitest';
import { TestCli } from '../../../packages/apps/cli/src/testing/test-cli.ts';
import { coreOf, machineOf, sectionOf, start } from './page.ts';

test('a region that copies a busy cluster shows partial transactions once it is synchronized, but none after region sync', async () => {
  const [, sync = ''] =
    /`skerry (region sync)` in each other region/.exec(sectionOf('deploy.md', 'Add a region')) ?? [];
  const { cluster, eu } = await start({ partitions: 2, limits: { regionLogBytesMax: 65_536 } });
  // Anti-entropy copies the keys in order, and needs several pages for those in the middle.
  const keys = ['a', 'b', 'y', 'z'];
  await cluster.finish(Promise.all(Array.from({ length: 300 }, (_, at) => eu.set(`m/${at}`, 'x'.repeat(10_000)))));
  await cluster.converged();
  cluster.stop('ap');
  const machine = machineOf(cluster, 'ap-1');
  machine.wipe();
  machine.bootstrap = [machine.name];
  cluster.cut('ap');
  await cluster.restart('ap');
  const ap = await cluster.connect('ap', { failover: false });
  cluster.heal();

  const write = async (): Promise<void> => {
    await cluster.finish(eu.txn({ then: keys.map((set) => ({ set, value: String(cluster.nowMs) })) }));
    await cluster.advance(10);
  };
  const isWhole = async (): Promise<boolean> => {
    const { results } = await cluster.finish(ap.txn({ then: keys.map((get) => ({ get })) }));
    return new Set(results.map(({ value }) => value)).size === 1;
  };
  while (!coreOf(cluster, 'ap-1').status.isSynchronized) await write();
  expect(await isWhole()).toBe(false);

  const cli = new TestCli(cluster, eu);
  for (const home of ['us', 'eu']) expect(await cli.line(`${sync} --home ${home}`)).toMatchObject({ code: 0 });
  for (let step = 0; step < 30; step++) expect(await write().then(isWhole)).toBe(true);
});
