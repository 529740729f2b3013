import { describe, expect, test } from 'vitest';
import { missingPrograms } from '../../scenarios/lib/disks.ts';
import { dyingAtSyncs } from '../../scenarios/lib/dying-at-syncs.ts';
import { missing, type Kept } from '../../scenarios/lib/kept.ts';
import { restartOn } from '../../scenarios/lib/rolling-upgrade.ts';
import { binOf, previousRelease, whyNoBuilds } from '../../support/harness/builds.ts';
import { cleanedUp } from '../../support/harness/cleanup.ts';
import { skerryBin } from '../../support/harness/cli.ts';
import type { RegionNode } from '../../support/harness/node.ts';
import { Region } from '../../support/harness/region.ts';
import { expectContents } from './contents.ts';
import { readJson, runCli, settings, unpack } from './folders.ts';
import { killedRegion } from './killed.ts';
import { expectRefusedStart, inspect, isKilledBy, stopAllAndMigrate } from './migration.ts';
import { expectClusterVersion, floor, startRegion } from './regions.ts';

// Skipped where the release cannot be built, as in a shallow clone.
describe.skipIf(whyNoBuilds(previousRelease) !== null)(
  'the first node of a rolling upgrade leaves its data unchanged and exits (skipped without the git history)',
  { timeout: 180_000 },
  () => {
    test('if the other members run below the floor, and joins them once they have finalized', async () => {
      const previous = await binOf(previousRelease);
      const region = await startRegion({ bin: previous, folder: unpack('release-0.7'), settings });
      const node = region.node('n3');
      await expectClusterVersion(region.nodes, '0.7');
      // After a kill, merely opening the storage would change its files.
      await node.kill();
      await expectRefusedStart(node);
      node.start();
      await region.ready();

      await runCli(previous, region, ['upgrade', 'finalize']);
      await restartOn(skerryBin, node);
      await expectClusterVersion(region.nodes, floor);
      expect(await missing(region, readJson<Kept>('release-0.7', 'kept.json'))).toEqual([]);
      region.requireNoCrash();
    });

    test('if a linked region runs below the floor, and both regions migrate at different times once all nodes have stopped', () =>
      stopAllAndMigrate('direct'));
  },
);

/** Kills a node one sync later in each run, until it has migrated. Returns whether a kill left the migration half done. */
async function migrateDespiteKills(): Promise<boolean> {
  const fixture = 'release-0.8-killed-unfinalized';
  const region = cleanedUp(await Region.plan({ ...killedRegion, folder: unpack(fixture) }));
  const [victim, second, third] = region.nodes as [RegionNode, RegionNode, RegionNode];
  const [dyingAt, recorded] = [dyingAtSyncs(region.folder), await inspect(victim)];
  // The third node is down, so no entry is committed without the victim.
  second.start();
  let wasInterrupted = false;
  for (let step = 2; await isKilledBy(dyingAt(step), victim); step += 2) {
    const { header, lastIndex } = await inspect(victim);
    const isOld = header.clusterVersion.release === recorded.header.clusterVersion.release;
    wasInterrupted ||= isOld && lastIndex > recorded.lastIndex;
  }

  await victim.kill();
  for (const node of [victim, third]) node.start();
  await region.ready();
  await expectClusterVersion(region.nodes, floor);
  await expectContents(region, fixture);
  region.requireNoCrash();
  await region.stop();
  return wasInterrupted;
}

// Skipped where there is no C compiler.
test.skipIf(missingPrograms(['cc']).length > 0)(
  'a node that is killed again and again during its migration loses nothing (skipped without a C compiler)',
  { timeout: 180_000 },
  async () => {
    // The number of syncs varies with the election, so all kills of a round can miss the migration. Every round must keep the data.
    let wasInterrupted = false;
    for (let round = 0; round < 5 && !wasInterrupted; round++) wasInterrupted = await migrateDespiteKills();
    expect(wasInterrupted).toBe(true);
  },
);
