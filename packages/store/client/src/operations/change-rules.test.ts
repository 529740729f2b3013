import { fixedStagesFeature, nodeFeatures } from '@skerry/protocol';
import { expect, it } from 'vitest';
import { FakeCluster, track } from '../testing/fake-cluster.ts';

it('a node of 0.6 receives no protection whose stages or bake time it would ignore', async () => {
  const cluster = new FakeCluster();
  const features = nodeFeatures.features.filter((name) => name !== fixedStagesFeature);
  cluster.afterWelcome = () => [{ ...nodeFeatures, features }];
  const db = await cluster.connect();
  const calls = [{ stages: ['1'] }, { minBakeMs: 1 }, { stages: [], minBakeMs: 0 }].map((fields) =>
    track(db.setChangeRule({ kind: 'protection', name: 'prod', keys: ['prod/**'], ...fields })),
  );
  await cluster.host.settle();
  for (const { error } of calls.slice(0, 2)) expect(error).toMatchObject({ code: 'UPGRADE_FIRST', definite: true });
  expect(cluster.requests).toHaveLength(1);
});
