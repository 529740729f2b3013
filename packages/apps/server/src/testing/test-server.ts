import { replicaId } from '@skerry/base';
import { MemoryStorage, type CoreOptions, type StorageEvents } from '@skerry/replica';
import { loadConfig } from '../config/config.ts';
import type { Fatal } from '../../../node/src/runtime/fatal.ts';
import type { NodeStorage } from '../node/node-server.ts';
import { startServer, type RunningServer } from '../server.ts';
import { FakeCore } from '../../../node/src/testing/fake-core.ts';
import { silentLog } from '../../../node/src/testing/logs.ts';
import { instantStorage } from './mesh-harness.ts';

export interface TestServer extends RunningServer {
  readonly core: FakeCore;
  readonly fatals: Fatal[];
  readonly storageEvents: StorageEvents;
  readonly coreOptions: CoreOptions;
  /** The client port as an HTTP URL: `http://127.0.0.1:port`. */
  readonly httpUrl: string;
}

/** Starts a complete server on free loopback ports, with a scripted replica and in-memory storage. */
export async function startTestServer(
  options: Readonly<Record<string, unknown>> = {},
  storageChange: Partial<NodeStorage> = {},
): Promise<TestServer> {
  const core = new FakeCore();
  const fatals: Fatal[] = [];
  let storageEvents: StorageEvents | null = null;
  let coreOptions: CoreOptions | null = null;
  const config = loadConfig({
    file: {
      node: 'fake',
      region: 'region-1',
      cluster: 'test',
      dataFolder: '/nowhere',
      bootstrap: ['fake'],
      clientPort: 0,
      peerPort: 0,
      adminPort: 0,
      // A fake replica needs no frequent ticks.
      timing: { tickMs: 50 },
      ...options,
    },
  });
  const server = await startServer(
    config,
    // `newRegion` skips the bootstrap check, so the node serves immediately.
    { onFatal: (fatal) => fatals.push(fatal), order: config.join ? null : 'newRegion' },
    {
      log: silentLog(),
      version: '1.2.3',
      openStorage: async (events) => {
        storageEvents = events;
        return { ...testStorage(), ...storageChange };
      },
      makeCore: (made) => {
        coreOptions = made;
        return core;
      },
    },
  );
  if (storageEvents === null || coreOptions === null) throw new Error('the parts were not made');
  return {
    ...server,
    core,
    fatals,
    storageEvents,
    coreOptions,
    httpUrl: server.clientUrl.replace('ws:', 'http:'),
  };
}

function testStorage(): NodeStorage {
  const memory = new MemoryStorage();
  return {
    ...instantStorage(memory),
    identity: { replica: replicaId(1), incarnation: 'first', createdMs: 0, formatVersion: 1 },
    stats: async () => ({
      recordCount: 0,
      bytesUsed: 0,
      fileBytes: 0,
      mapBytes: 0,
      journalBytes: 0,
      syncCount: 0,
      lastSyncMs: 0,
      space: null,
      bytesWritten: 0,
      batchesWaiting: 0,
    }),
    scrub: () => ({ recordsChecked: 0, bytesChecked: 0, wrapped: true }),
    pendingForMs: () => 0,
  };
}
