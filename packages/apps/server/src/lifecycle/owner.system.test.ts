import type { StorageEvents } from '@skerry/replica';
import { openStorage } from '@skerry/storage-lmdb';
import { afterEach, describe, expect, test } from 'vitest';
import { loadConfig } from '../config/config.ts';
import type { NodeStorage } from '../node/node-server.ts';
import { startServer } from '../server.ts';
import { silentLog } from '../../../node/src/testing/logs.ts';
import { TestRegion } from '../testing/region.ts';

let region: TestRegion | null = null;
afterEach(async () => {
  await region?.stop();
  region = null;
});

/** Starts one node, writes a key and stops the node. */
async function stoppedNode(): Promise<TestRegion> {
  const made = await TestRegion.start(['a'], { partitions: 2 });
  region = made;
  await made.untilLeader();
  expect(await made.set('a', 'k', 'v')).toMatchObject({ status: 200 });
  await made.kill('a');
  return made;
}

describe('a data directory', () => {
  test('is refused with a different setting, the error gives a remedy, and it still opens with the original settings', async () => {
    const made = await stoppedNode();
    for (const [field, value, message] of [
      ['partitions', 4, 'was created with --partitions 2, not 4: start with --partitions 2'],
      ['region', 'south', 'contains the data of region region-1, not south: start with --region region-1'],
      ['cluster', 'other', 'contains the data of cluster test, not other: start with --cluster test'],
      ['node', 'b', 'contains the data of node a, not b: start with --node a'],
    ] as const) {
      const bootstrap = [field === 'node' ? value : 'a'];
      await expect(made.startNode('a', { bootstrap, [field]: value })).rejects.toMatchObject({
        name: 'FolderSettingsError',
        message: expect.stringContaining(message) as string,
      });
    }
    // A front end needs a single partition.
    await expect(made.startNode('a', { bootstrap: ['a'], partitions: 1, etcdPort: 0 })).rejects.toThrow(
      'restore a backup into a new region',
    );
    await made.startNode('a', { bootstrap: ['a'] });
    await made.untilLeader();
    expect(await made.get('a', 'k')).toBe('v');
  });

  test('of an earlier version is readable although the disk is full at the first start', async () => {
    const made = await TestRegion.start(['a'], { partitions: 2 });
    region = made;
    await made.untilLeader();
    expect(await made.set('a', 'k', 'v')).toMatchObject({ status: 200 });
    // Stop gracefully, so that all applied state is on disk before writes become impossible.
    await made.node('a').server?.stop();
    const { dataFolder, ports } = made.node('a');
    const [clientPort, peerPort, adminPort] = ports;
    const settings = { node: 'a', region: 'region-1', cluster: 'test', partitions: 2, bootstrap: ['a'] };
    const config = loadConfig({ file: { ...settings, dataFolder, clientPort, peerPort, adminPort } });
    const openFull = async (events: StorageEvents): Promise<NodeStorage> => {
      const storage = await openStorage({ folder: dataFolder, events });
      return {
        identity: storage.identity,
        get: (key) => (key === 'server/home' ? undefined : storage.get(key)),
        scan: (range) => storage.scan(range),
        view: () => storage.view(),
        // On a full disk, a write stays pending until space is available.
        submit: () => new Promise(() => {}),
        stats: () => storage.stats(),
        scrub: (options) => storage.scrub(options),
        pendingForMs: () => 0,
        close: () => storage.close(),
      };
    };
    const parts = { log: silentLog(), openStorage: openFull };
    made.node('a').server = await startServer(config, { onFatal: () => {} }, parts);
    expect(await made.get('a', 'k', 'consistent=false')).toBe('v');
    await made.kill('a');
  });
});
