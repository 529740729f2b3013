import { nodeFeatures, typedStepsFeature } from '@skerry/protocol';
import { expect, it } from 'vitest';
import { FakeCluster, track } from '../testing/fake-cluster.ts';

it('a node of 0.6 receives no typed step, but still receives other transactions', async () => {
  const cluster = new FakeCluster();
  const features = nodeFeatures.features.filter((name) => name !== typedStepsFeature);
  cluster.afterWelcome = () => [{ ...nodeFeatures, features }];
  cluster.onRequest = () => ({ kind: 'txn', timeout: false, outcome: 'applied', succeeded: true, results: [] });
  const db = await cluster.connect();
  const refused = [
    track(db.txn({ then: [{ counter: 'k', add: 1 }] })),
    track(db.txn({ then: [{ get: 'k' }], else: [{ read: 'k', type: 'set' }] })),
  ];
  const sent = track(db.txn({ then: [{ get: 'k' }] }));
  await cluster.host.settle();
  for (const { error } of refused) expect(error).toMatchObject({ code: 'UPGRADE_FIRST', definite: true });
  expect([sent.value?.valid, cluster.requests.length]).toEqual([true, 1]);
});
