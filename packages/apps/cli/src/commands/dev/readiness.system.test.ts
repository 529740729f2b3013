import { once } from 'node:events';
import { appendFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { temporaryFolder } from '../../testing/fake-node.ts';
import { planDevCluster } from './layout.ts';
import { isReadyByStatus, waitUntilReady, type ReadinessOptions } from './readiness.ts';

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

test("a node with a link is ready only once it knows the other region's nodes", async () => {
  const nodes: object[] = [];
  const regions = [
    { state: 'self', nodes: [{}] },
    { state: 'up', nodes },
  ];
  const status = { partitions: [{ leader: 'a', quorum: true }], links: [{ up: true }], regions };
  const server = createServer((_, response) => response.end(JSON.stringify(status))).listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const [region] = planDevCluster({ sizes: [1], partitions: 1, dataDir: '.', basePort: 9_000, link: 'direct' });
  const node = { ...region!.nodes[0]!, adminPort: (server.address() as AddressInfo).port };
  const isReady = (): Promise<boolean> => isReadyByStatus(node, 1, {});
  expect(await isReady()).toBe(false);
  nodes.push({});
  expect(await isReady()).toBe(true);
});
