import { expect, test } from 'vitest';
import { ByteSemaphore } from './byte-semaphore.ts';

test('ByteSemaphore starts tasks in order within its byte limit, and runs a task that exceeds the limit by itself', async () => {
  const gate = new ByteSemaphore(8);
  let bytes = 0;
  const seen: [number, number][] = [];
  const sizes = [4, 4, 20, 1, 8, 2, 2];
  await Promise.all(
    sizes.map((size) =>
      gate.run(size, async () => {
        bytes += size;
        seen.push([size, bytes]);
        await new Promise((resolve) => setImmediate(resolve));
        bytes -= size;
      }),
    ),
  );
  expect(seen.map(([size]) => size)).toEqual(sizes);
  expect(seen.filter(([, sum]) => sum > 8)).toEqual([[20, 20]]);
});
