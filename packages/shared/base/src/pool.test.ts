import { expect, test } from 'vitest';
import { forEachLimited } from './pool.ts';

test('forEachLimited keeps the items in flight within the byte limit, except for a single item that exceeds the limit', async () => {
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
