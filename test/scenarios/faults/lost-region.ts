import { cpSync, renameSync } from 'node:fs';
import { withCluster, type Cluster } from '../../support/harness/cluster.ts';
import type { Region } from '../../support/harness/region.ts';
import { pause, until } from '../../support/harness/until.ts';
import { removeTestDirectory } from '../../support/directories.mjs';
import { hurtAgainAndAgain, type Hurt } from '../lib/fault-run.ts';
import { allRegionsProblems } from '../lib/regions-alike.ts';
import type { Scenario } from '../lib/scenario.ts';

const trials = 8;
const tombstoneKeepMs = 500;

/** Fault F15: what was deleted meanwhile does not come back with it (I11). */
export const lostRegion: Scenario = {
  name: 'lost-region',
  summary: 'a region is away for longer than tombstones live, is evicted meanwhile, or comes back from an old backup',
  trials,
  run: (context) =>
    withCluster({ sizes: [3, 1], settings: { timing: { tombstoneKeepMs } } }, (cluster) =>
      hurtAgainAndAgain(
        cluster.region(0),
        {
          hurts: hurtsOf(cluster),
          afterwards: (prefix) => allRegionsProblems(cluster, prefix),
          wanted: ['back from a backup', 'told of its backup', 'evicted and back'],
        },
        { ...context, fullTrials: trials },
      ),
    ),
};

function hurtsOf(cluster: Cluster): Hurt[] {
  const [home, away] = [cluster.region(0), cluster.region(1)];
  const stopAll = async (): Promise<void> => {
    await Promise.all(away.nodes.map((node) => node.stop()));
  };
  const startAll = async (): Promise<void> => {
    for (const node of away.nodes) node.start();
    await cluster.joined();
  };
  return [
    {
      name: 'away for longer than tombstones live',
      lastsMs: 3 * tombstoneKeepMs,
      make: async () => {
        await stopAll();
        return startAll;
      },
    },
    {
      name: 'evicted while away',
      lastsMs: 3 * tombstoneKeepMs,
      make: async ({ sometimes }) => {
        await stopAll();
        const leader = await home.leader();
        await leader.order('/admin/regions', { evict: away.name });
        return async () => {
          for (const node of away.nodes) node.start();
          await until('the region to be back', () => cluster.isLevel().catch(() => false), 5_000).catch(() => {});
          await cluster.joined();
          sometimes('evicted and back');
        };
      },
    },
    {
      name: 'restored from a backup',
      lastsMs: 500,
      make: async ({ sometimes, callers }) => {
        await stopAll();
        backUp(away);
        await startAll();
        const { calls } = callers;
        await until('calls beyond the backup', () => callers.calls > calls + 500);
        await pause(2 * tombstoneKeepMs);
        await stopAll();
        putBack(away);
        return async () => {
          await startAll();
          sometimes('back from a backup');
        };
      },
    },
    restoredAndTold(cluster),
  ];
}

/** It writes before it hears of the other region, which has what it wrote after the backup. */
function restoredAndTold(cluster: Cluster): Hurt {
  const away = cluster.region(1);
  let count = 0;
  const restart = async (meanwhile: () => void, args: readonly string[] = []): Promise<void> => {
    await Promise.all(away.nodes.map((node) => node.stop()));
    meanwhile();
    for (const node of away.nodes) node.start({ args });
    await away.ready();
  };
  const add = async (key: string, element: string): Promise<void> => {
    const db = await away.client(away.nodes, { failover: false });
    await db.setOf(key).add(element);
    await db.setOf(key).add(`${element}, without a quorum`, { consistent: false });
    await db.close();
  };
  return {
    name: 'restored, and started with --restored',
    lastsMs: 500,
    make: async ({ sometimes, problem }) => {
      const key = `restored/${++count}`;
      const isAt = async (region: Region, size: number): Promise<boolean> => {
        const db = await region.client(region.nodes, { failover: false });
        const { value } = await db.setOf(key).values();
        await db.close();
        return value?.length === size;
      };
      await restart(() => backUp(away));
      await add(key, 'before');
      await until('the other region to have it', () => isAt(cluster.region(0), 2));
      await cluster.isolate(away);
      await restart(() => putBack(away), ['--restored']);
      await add(key, 'after');
      return async () => {
        await cluster.heal();
        await cluster.joined();
        for (const region of cluster.regions)
          await until(`all four elements in ${region.name}`, () => isAt(region, 4)).catch((error: Error) =>
            problem(error.message),
          );
        sometimes('told of its backup');
      };
    },
  };
}

function backUp({ nodes }: Region): void {
  for (const { dataFolder } of nodes) cpSync(dataFolder, `${dataFolder}.backup`, { recursive: true });
}

function putBack({ nodes }: Region): void {
  for (const { dataFolder } of nodes) {
    removeTestDirectory(dataFolder);
    renameSync(`${dataFolder}.backup`, dataFolder);
  }
}
