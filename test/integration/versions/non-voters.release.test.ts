import { expect, test } from 'vitest';
import { whyNoBuilds } from '../../support/harness/builds.ts';
import { cleanedUp } from '../../support/harness/cleanup.ts';
import { Cluster } from '../../support/harness/cluster.ts';
import { outputOf } from '../../support/harness/program.ts';
import { earlierVersions, expectLoads, jsonOf, patience, Service } from './service.ts';

/** Five regions of one node. The last two are non-voters. */
async function startCluster(): Promise<Cluster> {
  const cluster = await Cluster.start({
    sizes: [1, 1, 1, 1, 1],
    ofRegion: (name) => ({ settings: { voting: name < 'region-4' } }),
  });
  return cleanedUp(cluster);
}

// Skipped where the releases cannot be built, as in a shallow clone.
test.skipIf(whyNoBuilds(...earlierVersions) !== null)(
  'rollouts reach a non-voter while other regions are down (skipped without the git history)',
  async () => {
    const cluster = await startCluster();
    const home = cluster.region(3);
    const db = await home.client(home.nodes, { failover: false });
    const stop = async (index: number): Promise<void> => {
      await cluster.region(index).nodes[0]?.kill();
      await expect
        .poll(() => db.regions(), patience)
        .toContainEqual(expect.objectContaining({ region: cluster.region(index).name, state: 'down' }));
    };
    const service = await Service.in(cluster.region(0));
    const fleet = await Promise.all([
      service.binding('0.4', { name: 'in-voter', home: cluster.region(1) }),
      service.binding('0.4', { name: 'in-non-voter', home }),
    ]);
    expect(await jsonOf(service.run('0.4', 'region ls -o json'))).toMatchObject(
      [true, true, true, false, false].map((voter) => ({ voter })),
    );
    const promoted = { rollout: { state: 'promoted', selected: 2 } };

    await stop(4);
    expect(await jsonOf(service.apply('0.4', '2', '1,100%'))).toMatchObject(promoted);
    await expectLoads(fleet, ['1', '2']);
    await service.settled();

    // As many regions are up as vote, so a number would count only the voters.
    await stop(2);
    expect(await jsonOf(service.apply('0.8', '3', '1,100%'))).toMatchObject(promoted);
    await expectLoads(fleet, ['1', '2', '3']);

    const inNonVoter = ['--endpoint', home.nodes[0]?.clientUrl ?? ''];
    for (const version of ['0.4', '0.8'] as const)
      expect(await outputOf(service.run(version, 'lock --global job', [...inNonVoter, '--', 'echo', 'held']))).toBe(
        'held\n',
      );
    expect(await outputOf(service.run('0.8', 'region set-voting region-4 true --timeout 1m'))).toBe('done\n');
    expect(await db.set('k', 'v', { regions: 'majority' })).toMatchObject({
      replicatedTo: ['region-1', 'region-2', 'region-4'],
    });
  },
);
