import { reportLeaseMs } from '@skerry/delivery-records';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { followPrefix } from '../binding/follow-prefix.ts';
import { RolloutScene, keys } from '../testing/rollout-scene.ts';

let scene: RolloutScene;

beforeEach(async () => {
  scene = await RolloutScene.start();
  await scene.set('shop/a', '1');
});

function startInstances(count: number): void {
  const followers = Array.from({ length: count }, (_, at) =>
    followPrefix(scene.client, { prefix: 'shop/', instance: `web-${at}`, activate: () => {} }),
  );
  onTestFinished(async () => void (await Promise.all(followers.map((follower) => follower.close()))));
}

const marks = (): number => scene.spy.writes.filter(({ key }) => key === keys.seen).length;

test('a fleet that starts all at once records with one write that an instance has been seen', async () => {
  startInstances(50);
  await scene.cluster.advance(100);
  expect(marks()).toBe(1);
  startInstances(5);
  await scene.cluster.advance(15_000);
  expect(marks()).toBe(1);
});

test('an instance writes the record after a delay if the instance with the first report does not', async () => {
  const lease = await scene.operator.lease(reportLeaseMs, { key: keys.report('0') });
  await scene.operator.set(lease.key, '{}', { lease: lease.id });
  startInstances(1);
  await scene.cluster.advance(1_000);
  expect(marks()).toBe(0);
  await scene.cluster.advance(12_000);
  expect(marks()).toBe(1);
});
