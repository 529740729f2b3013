import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { followPrefix } from '../binding/follow-prefix.ts';
import { FakeRollouts, keys } from '../testing/fake-rollouts.ts';

let cluster: FakeRollouts;

beforeEach(() => {
  vi.useFakeTimers();
  cluster = new FakeRollouts();
  cluster.set('shop/a', '1');
  cluster.latencyMs = 10;
});
afterEach(() => void vi.useRealTimers());

function startInstances(count: number): void {
  const followers = Array.from({ length: count }, (_, at) =>
    followPrefix(cluster.client, { prefix: 'shop/', instance: `web-${at}`, activate: () => {} }),
  );
  onTestFinished(() => void followers.map((follower) => follower.close()));
}

const marks = (): number => cluster.writes.filter((key) => key === keys.seen).length;

test('a fleet that starts all at once records with one write that an instance has been seen', async () => {
  startInstances(50);
  await vi.advanceTimersByTimeAsync(100);
  expect(marks()).toBe(1);
  startInstances(5);
  await vi.advanceTimersByTimeAsync(15_000);
  expect(marks()).toBe(1);
});

test('an instance writes the record after a delay if the instance with the first report does not', async () => {
  cluster.setUnseen(keys.report('0'), '{}');
  startInstances(1);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(marks()).toBe(0);
  await vi.advanceTimersByTimeAsync(12_000);
  expect(marks()).toBe(1);
});
