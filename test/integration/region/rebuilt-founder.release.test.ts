import { connect, type Client } from '@skerry/client';
import { lock } from '@skerry/recipes';
import { expect, onTestFinished, test } from 'vitest';
import { TestRegion } from '../../../packages/apps/server/src/testing/region.ts';
import { startCli } from '../../support/harness/cli.ts';
import { removeTestDirectory } from '../../support/directories.mjs';

const majority = { regions: 'majority', blocking: false, timeoutMs: 500 } as const;
const global = { scope: 'global', ttlMs: 1_500 } as const;
const soon = { timeout: 5_000, interval: 20 };
const eventually = { timeout: 30_000, interval: 50 };

function urlOf({ nodes }: TestRegion, port: 0 | 1): string {
  return `ws://127.0.0.1:${nodes[0]?.ports[port]}`;
}

async function connectTo(...regions: TestRegion[]): Promise<Client> {
  const db = await connect({ endpoints: regions.map((region) => urlOf(region, 0)), region: 'r1', failover: false });
  onTestFinished(() => db.close());
  return db;
}

async function countingVoters(db: Client): Promise<string[]> {
  return (await db.voters()).voters.flatMap(({ region, counts }) => (counts ? region : []));
}

test('I19, I20: the first region of a cluster, rebuilt without its data, is no majority for clients that know the other regions, and rejoins', async () => {
  // The settings of r1 never name the other two regions.
  const plan = async (region: string): Promise<TestRegion> => {
    const planned = await TestRegion.plan(['n1'], { region, timing: { globalLockTtlMsMax: global.ttlMs } });
    onTestFinished(() => planned.stop());
    return planned;
  };
  const start = async (region: TestRegion, settings = {}): Promise<void> => {
    await region.found({ n1: settings });
    await region.readyUnsynchronized();
  };
  const [r1, r2, r3] = [await plan('r1'), await plan('r2'), await plan('r3')];
  await start(r1);
  const old = await connectTo(r1);
  await old.set('k', 'kept');
  const naming = (name: string, other: TestRegion): object => ({
    regions: [
      { region: 'r1', urls: [urlOf(r1, 1)] },
      { region: name, urls: [urlOf(other, 1)] },
    ],
  });
  await Promise.all([start(r2, naming('r3', r3)), start(r3, naming('r2', r2))]);
  expect((await old.regions()).map(({ region }) => region)).toEqual(['r1']);
  const add = startCli(['region', 'add', 'r2', '--peer', urlOf(r2, 1), '--endpoint', urlOf(r1, 0)]);
  expect((await add.ended).code).toBe(0);
  const warning = /he settings of n1 name no other region/;
  expect(add.output).toMatch(warning);
  expect(r1.logLines.join()).toMatch(warning);
  expect(JSON.stringify((await r1.adminStatus('n1'))['warnings'])).toMatch(warning);
  expect((await r2.adminStatus('n1'))['warnings']).toEqual([]);
  await expect.poll(() => countingVoters(old), eventually).toEqual(['r1', 'r2', 'r3']);
  expect(await old.replicated({ regions: 'all' })).toMatchObject({ valid: true });

  const setLinks = (action: string): Promise<unknown> =>
    Promise.all([r2, r3].map((region) => region.adminPost('n1', `/chaos/${action}`, { regions: ['r1'] })));
  await setLinks('cut');
  const hold = await lock(old, 'l', global);
  await r1.kill('n1');
  removeTestDirectory(r1.node('n1').dataFolder);
  await start(r1);
  // Nothing can tell this client that r1 is not alone.
  const unaware = await connectTo(r1);
  expect(await unaware.set('lone', 'v', majority)).toMatchObject({ valid: true, replicatedTo: ['r1'] });
  const informed = [old, await connectTo(r1, r2, r3)];
  const refused = informed.map(async (db) => {
    expect(await db.set('k', 'lone', majority)).toMatchObject({ valid: false, outcome: 'notApplied' });
    expect(await db.get('k', majority)).toMatchObject({ timeout: true });
    expect(await lock(db, 'l', { ...global, wait: false })).toBeNull();
  });
  await Promise.all(refused);
  expect(hold.held).toBe(true);

  const waiting = old.get('k', { regions: 'majority' });
  await setLinks('heal');
  await expect.poll(async () => (await unaware.regions()).length, soon).toBeGreaterThan(1);
  expect(await unaware.voters()).toMatchObject({ mayVote: false });
  expect(await waiting).toMatchObject({ value: 'kept' });
  await expect.poll(() => countingVoters(unaware), eventually).toEqual(['r1', 'r2', 'r3']);
  await hold.release();
});
