/* The advice of docs/recipes.md on holders that outlive their locks. */
import type { Client, ConnectOptions } from '@skerry/client';
import { election, lock, update, type Hold } from '@skerry/recipes';
import { simulate } from '@skerry/testing';
import { describe, expect, test } from 'vitest';
import { blocksOf, lineOf, run, start } from './page.ts';

const [guardedWrite] = blocksOf('recipes.md', 'Fencing tokens', 'ts');
const write = (db: Client, hold: Hold): Promise<boolean> =>
  run<boolean>(`${guardedWrite} return true;`, { db, hold, update }).catch((error: unknown) => {
    if (error instanceof Error && error.message === 'the lock has a later holder') return false;
    throw error;
  });

describe('two processes of lock.mjs in different regions', () => {
  const [program] = blocksOf('recipes.md', 'Locks', 'js');
  const simulateBoth = (code: string): Promise<void> =>
    simulate({ regions: { 'region-1': 1, 'region-2': 1 }, runs: 8, seed: 1 }, async (cluster) => {
      const steps: string[] = [];
      const runIn = (region: string): Promise<void> =>
        run(code, {
          lock,
          connect: ({ endpoints: _, ...options }: ConnectOptions) => cluster.connect(region, options),
          setTimeout: (resolve: () => void, ms: number) => {
            steps.push(region);
            void cluster.sleep(ms).then(resolve);
          },
        });
      await cluster.withFaults(() => Promise.allSettled(['region-1', 'region-2'].map(runIn)));
      const turns = steps.filter((region, at) => region !== steps[at - 1]);
      expect(turns.length, 'the steps alternate').toBeLessThanOrEqual(2);
      expect(steps).not.toEqual([]);
    });

  test('never work at the same time under faults', () => simulateBoth(program));

  test('work at the same time with the scope region', async () => {
    const regional = program.replace("'report'", "'report', { scope: 'region' }");
    await expect(simulateBoth(regional)).rejects.toThrow('the steps alternate');
  });
});

test('a write with a fencing token succeeds until the next holder has written, in any region', async () => {
  const { cluster, eu, us } = await start({}, 30_000);
  const paused = await cluster.finish(lock(eu, 'report'));
  await cluster.advance(25_000);
  expect(await cluster.finish(write(eu, paused))).toBe(true);

  cluster.cut('eu');
  const next = await cluster.finish(lock(us, 'report'));
  expect(await cluster.finish(write(us, next))).toBe(true);
  // The first holder's region still shows its own token.
  const late = write(eu, paused);
  await cluster.advance(1_000);
  cluster.heal();
  expect(await cluster.finish(late)).toBe(false);
  await cluster.finish(next.release());
  expect(await cluster.finish(write(eu, paused))).toBe(false);
});

describe('after the eviction of a region whose clock was ahead', () => {
  test.for([
    ['the next holder of a regional lock gets a lower token', 'region', false],
    ['the next holder of a global lock gets a higher token', 'global', true],
  ] as const)('%s', async ([, scope, isHigher]) => {
    const { cluster, eu, us } = await start();
    if (scope === 'region') cluster.cut('eu');
    cluster.moveClock(50_000, 'eu');
    const first = await cluster.finish(lock(eu, 'report', { scope }));
    cluster.destroy('eu');
    cluster.disconnect(eu);
    await cluster.advance(5_000);
    await cluster.finish(us.evictRegion('eu'));
    const next = await cluster.finish(lock(us, 'report', { scope }));
    expect(next.token > first.token).toBe(isHigher);
  });
});

test('a write under a regional lock of an evicted region arrives after the next holder has missed it', async () => {
  const { cluster, eu, us } = await start();
  cluster.cut('eu');
  await cluster.finish(lock(eu, 'report', { scope: 'region' }));
  await eu.set('report/status', 'done');
  cluster.stop('eu');
  await cluster.advance(5_000);
  await cluster.finish(us.evictRegion('eu'));
  await cluster.finish(lock(us, 'report', { scope: 'region' }));
  expect((await us.get('report/status')).value).toBeNull();
  cluster.heal();
  await cluster.restart('eu');
  await cluster.advance(20_000);
  expect((await us.get('report/status')).value).toBe('done');
});

test('a leader that is cut off learns of its loss before another region elects its successor', async () => {
  const { cluster, eu, us } = await start();
  const [code] = blocksOf('recipes.md', 'Elect a leader', 'ts');
  const campaign = (db: Client, name: string): Promise<Hold> =>
    run(`${lineOf(code, 'election(').replace('worker-1', name)}${lineOf(code, '.campaign(')} return hold;`, {
      db,
      election,
    });
  const first = await cluster.finish(campaign(eu, 'worker-1'));
  const wasLostFirst = campaign(us, 'worker-2').then(() => first.lost.aborted);
  await cluster.advance(25_000);
  expect(first.lost.aborted).toBe(false);
  cluster.cut('eu');
  expect(await cluster.finish(wasLostFirst)).toBe(true);
});

describe('a lease', () => {
  const [code] = blocksOf('recipes.md', 'Leases', 'ts');

  // The worst moment for an outage is just before a renewal.
  test.for([0, 3_300])('survives an outage of two thirds of its TTL that begins after %i ms', async (afterMs) => {
    const { cluster, eu } = await start();
    const lost = await run<AbortSignal>(`${lineOf(code, 'db.lease(')}${lineOf(code, 'db.set(')} return lease.lost;`, {
      db: eu,
    });
    await cluster.advance(afterMs);
    const reconnect = cluster.disconnect(eu);
    await cluster.advance(6_600);
    reconnect();
    await cluster.advance(10_000);
    expect([lost.aborted, (await cluster.finish(eu.get('workers/7'))).value]).toEqual([false, 'up']);
  });
});
