import { expect, test } from 'vitest';
import { ByteSemaphore } from './byte-semaphore.ts';
import { forEachLimited } from './pool.ts';

test('no more is under way than its bytes allow, but for one item that is larger', async () => {
  const sizes = [4, 4, 4, 20, 4, 1, 1, 1];
  let bytes = 0;
  const seen: number[] = [];
  const options = { limit: 3, bytesMax: 8, bytesOf: (size: number) => size, signal: new AbortController().signal };
  await forEachLimited(sizes, options, async (size) => {
    bytes += size;
    seen.push(bytes);
    await new Promise((resolve) => setImmediate(resolve));
    bytes -= size;
  });
  expect(seen).toHaveLength(sizes.length);
  expect(seen.filter((each) => each > 8)).toEqual([20]);
});

test('a gate lets no more bytes through at a time, in order, and what is larger alone', async () => {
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
