import { describe, expect, test } from 'vitest';
import { whyNoBuilds } from '../../support/harness/builds.ts';
import { cleanedUp } from '../../support/harness/cleanup.ts';
import { Cluster } from '../../support/harness/cluster.ts';
import { outputOf } from '../../support/harness/program.ts';
import { earlierVersions, expectLoads, jsonOf, patience, Service, startNode } from './service.ts';

/** Both forms of `rollout status` and `rollout ls` of 0.4 work, and show this state of the latest rollout. */
async function expectShown(service: Service, state: string): Promise<void> {
  const { summaries } = await service.status('0.4');
  const [latest] = summaries;
  expect(latest?.state).toBe(state);
  // The releases agree on every field that 0.4 knows.
  expect((await service.status('0.8')).summaries).toMatchObject(summaries);
  expect(await jsonOf(service.run('0.4', 'rollout ls -o json'))).toEqual({
    rollouts: [{ prefix: 'shop/', summary: latest }],
  });
  for (const line of ['rollout ls', 'rollout status shop/'])
    expect(await outputOf(service.run('0.4', line))).toMatch(new RegExp(`${latest?.id}.* ${state}`));
}

// Skipped where the releases cannot be built, as in a shallow clone.
describe.skipIf(whyNoBuilds(...earlierVersions) !== null)('the CLI of 0.4 (skipped without the git history)', () => {
  test('can show and abort a rollout that has the record types of 0.5, such as heartbeats, stop notices and reports after a failover', async () => {
    const cluster = cleanedUp(await Cluster.start({ sizes: [1, 1] }));
    const service = await Service.in(cluster.region(0));
    await cluster.level();
    const [stopping, staying] = await Promise.all([
      service.binding('0.8', { name: 'stopping' }),
      service.binding('0.4', { name: 'staying' }),
      service.binding('0.8', { name: 'moving', home: cluster.region(1) }),
    ]);
    await outputOf(service.apply('0.8', '2', '100%'));
    await service.settled();
    await expectShown(service, 'promoted');

    await cluster.region(1).stop();
    const allRecords = async (): Promise<string> => {
      const { rollout, report } = await service.records();
      return Object.entries({ ...rollout, ...report }).join('\n');
    };
    await expect.poll(allRecords, patience).toContain('"via":"region-1"');
    const controller = service.apply('0.8', '3', '3,100% --gate --hold');
    await service.atGate(controller);
    const successor = await service.binding('0.8', { name: 'successor' });
    await stopping.stop();
    await expectLoads([successor], ['2', '3']);
    service.openGate(1);
    await service.atGate(controller, 2);

    const records = await allRecords();
    for (const record of [
      /^controller\/archive\//m,
      /^controller\/attendance\//m,
      /^heartbeat\//m,
      /^events\/\w+\/call\//m,
      /^instance\/.*"confirms":/m,
      /^instance\/.*"via":.*"earlier":/m,
      /^stopped\//m,
      /^selection\/.*"replaces":/m,
    ])
      expect(records).toMatch(record);
    await expectShown(service, 'running');
    const { open, regions } = await service.status('0.4');
    // It knows neither notices nor earlier processes, so the stopped instance is gone, and the one that moved appears twice.
    expect(open?.tally).toEqual({ selected: 4, healthy: 3, pending: 0, gone: 1 });
    const instances = regions.flatMap(({ region, groups }) =>
      groups.flatMap(({ instances, rollout }) => instances.map(({ name }) => [region, name, rollout].join())),
    );
    expect(instances.toSorted()).toEqual([
      `region-1,staying,${open?.id}`,
      `region-1,successor,${open?.id}`,
      'region-2,moving,',
      `region-2,moving,${open?.id}`,
    ]);

    service.openGate(2);
    await outputOf(controller);
    await expectShown(service, 'held');
    expect(await service.rollout('0.4', 'promote').ended).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('stopping failed: it disappeared'),
    });
    expect(await jsonOf(service.rollout('0.4', 'abort'))).toMatchObject({ state: 'aborted' });
    await expectLoads([staying], ['1', '2', '3', '2']);
    await expectLoads([successor], ['2', '3', '2']);
  });

  test('reads a rollout whose stage selected no instance, and promotes that rollout only with --force', async () => {
    const service = await Service.in(await startNode('0.8'));
    service.write('override/app', 'overridden');
    await outputOf(service.apply('0.8', '1'));
    const instance = await service.binding('0.4', { layers: ['default', 'override'] });
    expect(await jsonOf(service.apply('0.8', '2', '1 --hold'))).toMatchObject({ rollout: { selected: 0 } });
    await expectShown(service, 'held');
    expect((await service.status('0.4')).open).toMatchObject({ stages: [{ state: 'passed', selected: 0 }] });
    expect(await service.rollout('0.4', 'promote').ended).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('only 0 of 0'),
    });
    await outputOf(service.rollout('0.4', 'promote --force'));
    await expectShown(service, 'promoted');
    expect(instance.loads()).toEqual(['overridden']);
  });
});
