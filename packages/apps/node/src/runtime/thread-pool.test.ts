import { expect, it } from 'vitest';
import { withPoolThread } from './thread-pool.ts';

it('work for clients occupies two threads at most, in order, and a failure frees its thread', async () => {
  const started: number[] = [];
  let [running, runningMax] = [0, 0];
  const work = async (index: number): Promise<void> => {
    started.push(index);
    runningMax = Math.max(runningMax, ++running);
    await Promise.resolve();
    running--;
    if (index % 2 === 0) throw new Error('the signature is invalid');
  };
  const indexes = Array.from({ length: 20 }, (_, index) => index);
  await Promise.allSettled(indexes.map((index) => withPoolThread(() => work(index))));
  expect([started, runningMax]).toEqual([indexes, 2]);
});
