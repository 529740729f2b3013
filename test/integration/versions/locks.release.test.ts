import { once } from 'node:events';
import { connect } from '@skerry/client';
import { lock, type LockOptions } from '@skerry/recipes';
import { expect, onTestFinished, test } from 'vitest';
import { restartOn } from '../../scenarios/lib/rolling-upgrade.ts';
import { loadLock, previousRelease, programsOf, whyNoBuilds } from '../../support/harness/builds.ts';
import { cleanedUp } from '../../support/harness/cleanup.ts';
import { skerryBin } from '../../support/harness/cli.ts';
import { Cluster } from '../../support/harness/cluster.ts';
import { pause, until } from '../../support/harness/until.ts';
import { LockContest, type Contender } from '../global/lock-contest.ts';
import { upgrade } from './rolling-upgrade.ts';

const ttlMs = 3_000;
const [holdMs, restMs] = [50, 200];
/** Each release's global lock is refused on one side of the finalization. */
const refusal = /UPGRADE_FIRST|upgrade the client/;

// Skipped where the release cannot be built, as in a shallow clone.
test.skipIf(whyNoBuilds(previousRelease) !== null)(
  'I20: during a rolling upgrade, clients of both releases never hold a lock together, and its tokens rise (skipped without the git history)',
  async () => {
    const previous = await programsOf(previousRelease);
    const settings = { partitions: 8, timing: { globalLockTtlMsMax: ttlMs } };
    const cluster = cleanedUp(await Cluster.start({ ...previous, sizes: [1, 1, 1], settings }));
    const libraries = {
      old: { connect: previous.connect, lock: await loadLock(previousRelease) },
      new: { connect, lock },
    };
    /** Once this is set, a holder of the previous release keeps the global lock until it loses it. */
    let isFinalizing = false;
    let isHeldByOld = false;
    const contender = async (release: 'old' | 'new', home: number, scope: LockOptions['scope']): Promise<Contender> => {
      const { name, nodes } = cluster.region(home);
      const endpoints = nodes.map(({ clientUrl }) => clientUrl);
      const db = await libraries[release].connect({ endpoints, region: name, failover: scope === 'global' });
      onTestFinished(() => db.close());
      return {
        name: `${release} client in ${name}`,
        acquire: (signal) =>
          libraries[release].lock(db, `job/${scope}`, { scope, ttlMs, signal }).catch((error: unknown) => {
            if (scope === 'global' && refusal.test(String(error))) return null;
            throw error;
          }),
        work: async ({ lost }) => {
          if (!isFinalizing || release === 'new' || scope === 'region') return pause(holdMs);
          isHeldByOld = true;
          if (!lost.aborted) await once(lost, 'abort');
        },
        rest: () => pause(restMs),
      };
    };
    const contestOf = async (scope: LockOptions['scope'], homes: readonly number[]): Promise<LockContest> => {
      const all = homes.flatMap((home) => [contender('old', home, scope), contender('new', home, scope)]);
      const contest = new LockContest(await Promise.all(all));
      onTestFinished(() => contest.stop());
      return contest;
    };
    const [global, regional] = [await contestOf('global', [0, 1]), await contestOf('region', [0])];
    const progress = (ofGlobal: string): Promise<unknown> =>
      Promise.all([global.progress(ofGlobal), regional.progress('old'), regional.progress('new')]);

    await progress('old');
    for (const node of cluster.nodes) {
      await restartOn(skerryBin, node);
      await progress('old');
    }
    const first = cluster.region(0);
    await expect
      .poll(() => upgrade(first, 'status'), { timeout: 30_000 })
      .toMatch(/all nodes run[^]*Connections from clients of 0\.8: \d+ to \S+ of region-1, \d+ to \S+ of region-2/);
    isFinalizing = true;
    await until('a holder of the previous release', () => isHeldByOld);
    await upgrade(first, 'finalize');
    await progress('new');

    await Promise.all([global.stop(), regional.stop()]);
    expect([...global.violations, ...regional.violations]).toEqual([]);
    for (const region of cluster.regions) region.requireNoCrash();
  },
);
