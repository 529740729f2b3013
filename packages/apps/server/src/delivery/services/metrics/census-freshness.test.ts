import type { NodeStatus } from '@skerry/replica';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { CensusFreshness } from './census-freshness.ts';

beforeEach(() => void vi.useFakeTimers({ toFake: ['performance'] }));
afterEach(() => void vi.useRealTimers());

function setUp() {
  const node = { quorum: true, storageFull: false, isQuiet: false };
  const freshness = new CensusFreshness({
    status: () => ({ storageFull: node.storageFull, partitions: [{ quorum: node.quorum }] }) as unknown as NodeStatus,
    isQuiet: () => node.isQuiet,
  });
  const read = vi.fn<() => Promise<void>>(() => Promise.resolve());
  return { node, read, ensure: () => freshness.ensure(read) };
}

test('a node that is awake makes one consistent read in 30 s, and a quiet one makes none', async () => {
  const { node, read, ensure } = setUp();
  for (let second = 0; second < 60; second++) {
    await ensure();
    vi.advanceTimersByTime(1_000);
  }
  expect(read).toHaveBeenCalledTimes(2);
  node.isQuiet = true;
  await ensure();
  expect(read).toHaveBeenCalledTimes(2);
});

test.each([{ quorum: false }, { storageFull: true }])(
  'a node with %o needs a consistent read, until one has succeeded',
  async (trouble) => {
    const { node, read, ensure } = setUp();
    await ensure();
    read.mockRejectedValueOnce(new Error('no quorum'));
    Object.assign(node, trouble);
    await expect(ensure()).rejects.toThrow('no quorum');
    Object.assign(node, { quorum: true, storageFull: false });
    await ensure();
    expect(read).toHaveBeenCalledTimes(3);
  },
);
