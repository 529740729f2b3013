import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { temporaryFolder } from '../testing/fake-node.ts';
import { planDevCluster } from './layout.ts';
import { waitUntilReady, type ReadinessOptions } from './readiness.ts';

const timeoutMs = 200;

/** Waits for one node, which is polled every 50 ms. `onLook` returns whether it is ready. */
async function wait(onLook: (count: number, logFile: string) => boolean): Promise<number> {
  using folder = temporaryFolder();
  const regions = planDevCluster({ sizes: [1], partitions: 1, dataDir: folder.path, basePort: 9_000, link: 'direct' });
  let count = 0;
  const options: ReadinessOptions = {
    isRunning: () => true,
    isReady: () => Promise.resolve(onLook(++count, join(folder.path, 'region-1-1.log'))),
    timeoutMs,
    signal: new AbortController().signal,
  };
  await waitUntilReady(regions, options);
  return count;
}

test("waitUntilReady waits beyond its timeout while a node's log keeps growing", async () => {
  const count = await wait((looks, logFile) => {
    appendFileSync(logFile, 'a line\n');
    return looks > 10;
  });
  expect(count).toBe(11);
});

test('waitUntilReady times out if the log is idle, and at a later limit if the log grows forever', async () => {
  await expect(wait(() => false)).rejects.toThrow(/^not ready after [2-9]\d\d ms: region-1-1/);
  const endless = wait((_, logFile) => {
    appendFileSync(logFile, 'a line\n');
    return false;
  });
  await expect(endless).rejects.toThrow(/^not ready after [2-9]\d{3} ms/);
});
