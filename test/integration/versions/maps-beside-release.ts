// Programs of 0.6, which knows no maps, against a finalized cluster that has some.
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { binOf } from '../../support/harness/builds.ts';
import { killedAtEnd, temporaryDirectory } from '../../support/harness/cleanup.ts';
import { startAgent } from '../../support/harness/cli.ts';
import type { Cluster } from '../../support/harness/cluster.ts';
import { outputIn } from '../../support/harness/in-process.ts';
import type { Region } from '../../support/harness/region.ts';
import { releasedClient } from './expiry-beside-release.ts';
import { runCli } from './folders.ts';

const eventually = { timeout: 30_000 };

/** The released client, CLI and agent see a map as a register that holds its JSON, and their backup keeps it a map. */
export async function expectMapsShownAsRegisters(region: Region): Promise<void> {
  const [bin, db, old] = [await binOf('0.6'), await region.client(), await releasedClient(region, '0.6')];
  const cwd = temporaryDirectory();
  await db.map('crm/cart').update({ tea: 1 }, { expiresInMs: 3_600_000 });
  await db.map('crm/user').update({ name: 'Ana' });
  const env = { SKERRY_ENDPOINTS: region.nodes[0]?.clientUrl ?? '' };
  killedAtEnd(startAgent(['--prefix', 'crm/', '--dir', 'files'], { bin, cwd, env }));
  const file = join(cwd, 'files', 'user');
  const delivered = (): string | null => (existsSync(file) ? readFileSync(file, 'utf8') : null);
  const watch = old.watch('crm/', { prefix: true, cursor: '' });
  const expectSeen = async (value: string): Promise<void> => {
    for (let isSeen = false; !isSeen;) {
      const { value: batch } = await watch.next();
      if (batch === undefined) throw new Error('the watch has ended');
      isSeen = batch.events.some((event) => event.key === 'crm/user' && event.value === value);
    }
    expect((await old.get('crm/user')).value).toBe(value);
    expect((await old.list('crm/')).entries.map((entry) => entry.value)).toEqual(['{"tea":1}', value]);
    await expect.poll(delivered, eventually).toBe(value);
  };
  const json = '{"name":"Ana","plan":"pro"}';
  await expectSeen('{"name":"Ana"}');
  await db.map('crm/user').update({ plan: 'pro' });
  await expectSeen(json);
  await watch.return();
  await expect(old.set('crm/user', '{}')).rejects.toMatchObject({ code: 'WRONG_TYPE' });

  const backup = join(cwd, 'backup.jsonl');
  const [listed, watched, saved] = await Promise.all([
    runCli(bin, region, ['kv', 'ls', 'crm/']),
    runCli(bin, region, ['kv', 'watch', 'crm/user', '--from-state', '--count', '1']),
    runCli(bin, region, ['backup', 'save', backup, '--prefix', 'crm/']),
  ]);
  for (const output of [listed, watched]) expect(output).toContain(json);
  expect(saved).toContain('saved 2 keys');
  const restore = ['backup', 'restore', backup, '--prefix', 'crm/', '--mode', 'merge'];
  await db.deletePrefix('crm/');
  await outputIn(region, restore);
  expect((await db.list('crm/')).entries).toMatchObject([
    { view: { map: { tea: 1 } }, expiresAtMs: expect.any(Number) as number },
    { view: { map: { name: 'Ana', plan: 'pro' } } },
  ]);
  await db.deletePrefix('crm/');
  await runCli(bin, region, restore);
  expect((await db.list('crm/')).entries).toMatchObject([{ key: 'crm/user', value: json }]);
}

/** The released client reads the conflict of a field as one between two registers. */
export async function expectFieldConflictRead(cluster: Cluster): Promise<void> {
  const [home, ...others] = cluster.regions as readonly [Region, Region, ...Region[]];
  const [near, far, old] = [await home.client(), await others[0].client(), await releasedClient(home, '0.6')];
  for (const other of others) await cluster.cut(home, other);
  await near.map('crm/user').update({ plan: 'free', name: 'Ana' });
  await far.map('crm/user').update({ plan: 'pro' });
  await cluster.heal();
  await expect
    .poll(async () => (await old.conflicts('crm/')).entries, eventually)
    .toMatchObject([
      {
        reason: 'overwrote',
        loser: { type: 'register', value: '{"plan":"free"}' },
        winner: { value: '{"plan":"pro"}' },
      },
    ]);
}

/** Below cluster version 0.7, every node refuses a map, whichever release it runs, and writes nothing. */
export async function expectMapsRefused(region: Region): Promise<void> {
  for (const node of region.nodes) {
    const db = await region.pinned(node);
    for (const consistent of [true, false])
      await expect(db.map('crm/user').update({ a: 1 }, { consistent })).rejects.toMatchObject({
        code: 'UPGRADE_FIRST',
      });
    expect((await db.list('crm/')).entries).toEqual([]);
    await db.close();
  }
}
