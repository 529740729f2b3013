import { nodeId, partitionId, regionId, replicaId } from '@skerry/base';
import { knowsAddedFields, protocolVersion } from '@skerry/protocol';
import type { RegionDirectoryEntry, Seen } from '@skerry/replica';
import { afterEach, describe, expect, test } from 'vitest';
import { TestClient } from '../testing/test-client.ts';
import { startTestServer, type TestServer } from '../testing/test-server.ts';
import { until } from '../testing/until.ts';
import { AppliedPositionsTracker } from '../../../node/src/clients/seen.ts';

/** Builds a `Seen` with, for each partition, the applied entries of origin 5 and the promoted writes of replica 1. */
function seen(version: number, ...partitions: readonly (readonly [applied: number, settled: number])[]): Seen {
  return {
    version,
    partitions: partitions.map(([applied, settled], partition) => ({
      partition: partitionId(partition),
      positions: [{ origin: replicaId(5), sequence: applied }],
      promoted: { replica: replicaId(1), sequence: settled },
    })),
  };
}

/** Returns a copy with different positions in the last partition. */
function withPositions(
  { version, partitions }: Seen,
  ...positions: readonly (readonly [origin: number, sequence: number])[]
): Seen {
  const last = partitions.length - 1;
  const changed = positions.map(([origin, sequence]) => ({ origin: replicaId(origin), sequence }));
  return {
    version,
    partitions: partitions.map((partition, at) => (at === last ? { ...partition, positions: changed } : partition)),
  };
}

describe('the update of applied positions for a client', () => {
  const view = (...states: readonly Seen[]): AppliedPositionsTracker => {
    const made = new AppliedPositionsTracker();
    for (const state of states) made.set(state);
    return made;
  };

  test('contains every partition the first time that it is sent', () => {
    const state = seen(0, [3, 0], [4, 0]);
    expect(view(state).since(-1)).toEqual({ kind: 'seen', partitions: state.partitions });
  });

  test.each([
    ['applied an entry', seen(8, [3, 1], [5, 2])],
    ['settled a write', seen(8, [3, 1], [4, 3])],
    ['has another origin', withPositions(seen(8, [3, 1], [4, 2]), [6, 4])],
    ['knows one more origin', withPositions(seen(8, [3, 1], [4, 2]), [5, 4], [6, 1])],
  ])('contains only the partition that %s', (_, after) => {
    const made = view(seen(7, [3, 1], [4, 2]), after);
    expect(made.version).toBe(8);
    expect(made.since(7)).toEqual({ kind: 'seen', partitions: [after.partitions[1]] });
  });

  test('accumulates the changes of all versions that the client missed', () => {
    const last = seen(9, [1, 0], [4, 0], [6, 0]);
    const made = view(seen(7, [0, 0], [4, 0], [5, 0]), seen(8, [1, 0], [4, 0], [5, 0]), last);
    expect(made.since(7).partitions).toEqual([last.partitions[0], last.partitions[2]]);
    expect(made.since(8).partitions).toEqual([last.partitions[2]]);
  });
});

const servers: TestServer[] = [];
afterEach(async () => {
  for (const server of servers.splice(0)) await server.kill();
});

async function start(): Promise<TestServer> {
  const server = await startTestServer();
  servers.push(server);
  return server;
}

describe('a client', () => {
  test('receives the applied positions after the welcome, and before the first response of a turn that changed them', async () => {
    const server = await start();
    server.core.onRequest = () => ({ kind: 'done' });
    server.core.applied = seen(1, [3, 0]);
    const other = await TestClient.greeted(server.clientUrl);
    other.request(1, { kind: 'status' });
    await until('an answer', () => other.of('answer').length === 1);
    const client = await TestClient.greeted(server.clientUrl);
    await until('what it has applied', () => client.of('seen').length === 1);
    expect(client.messages.map(({ kind }) => kind)).toEqual(['welcome', 'seen']);
    expect(client.of('seen')[0]?.partitions).toEqual(seen(1, [3, 0]).partitions);
    const ask = (...requestIds: number[]) =>
      client.send(
        ...requestIds.map(
          (requestId) => ({ kind: 'request', requestId, operation: { kind: 'status' }, timeoutMs: null }) as const,
        ),
      );
    ask(1);
    await until('an answer', () => client.of('answer').length === 1);
    server.core.applied = seen(2, [4, 0]);
    ask(2, 3);
    await until('the other answers', () => client.of('answer').length === 3);
    expect(client.messages.map(({ kind }) => kind)).toEqual(['welcome', 'seen', 'answer', 'seen', 'answer', 'answer']);
    expect(client.of('seen')[1]?.partitions).toEqual(seen(2, [4, 0]).partitions);
    // A client that gets no response gets no `seen` message either.
    expect(other.of('seen').length).toBe(1);
  });

  test("has its session's positions passed to the replica with a read", async () => {
    const server = await start();
    const client = await TestClient.greeted(server.clientUrl);
    const after = {
      positions: [{ origin: replicaId(5), sequence: 3 }],
      dots: [{ replica: replicaId(6), sequence: 1 }],
    };
    const operation = { kind: 'read', key: 'k', type: 'counter', consistent: false } as const;
    client.send({ kind: 'request', requestId: 1, operation, timeoutMs: 50, after });
    await until('the request', () => server.core.of('request').length === 1);
    expect(server.core.of('request')[0]?.request).toMatchObject({ operation, timeoutMs: 50, after });
  });

  test('gets the feature list with the welcome, and only if it has asked for it', async () => {
    const server = await start();
    const [plain, current] = [await TestClient.greeted(server.clientUrl), await TestClient.open(server.clientUrl)];
    current.send({ kind: 'hello', protocolVersion, cluster: null }, knowsAddedFields);
    for (const client of [plain, current]) {
      await until('a welcome', () => client.of('welcome').length === 1);
      expect(client.of('features')).toHaveLength(client === current ? 1 : 0);
    }
    const firstFrame = current.messages.slice(0, current.frameSizes[0]).map(({ kind }) => kind);
    expect(firstFrame).toEqual(expect.arrayContaining(['welcome', 'features']));
  });

  test('receives the regions and their client URLs, without evicted regions', async () => {
    const server = await start();
    const region = (name: string, ...clientUrls: string[]): RegionDirectoryEntry => ({
      region: regionId(name),
      self: name === 'region-1',
      evicted: name === 'gone',
      nodes: clientUrls.map((clientUrl, at) => ({
        node: nodeId(`${name}-${at}`),
        clientUrl,
        peerUrl: 'ws://p',
        adminUrl: 'http://a',
      })),
      urls: [],
    });
    const client = await TestClient.greeted(server.clientUrl);
    expect(client.of('welcome')[0]?.regions).toEqual([{ region: 'region-1', clientUrls: [] }]);
    server.core.announceRegions([
      region('region-1', 'ws://a'),
      region('gone', 'ws://b'),
      region('region-2', 'ws://c', ''),
    ]);
    client.request(1, { kind: 'status' });
    const regions = [
      { region: 'region-1', clientUrls: ['ws://a'] },
      { region: 'region-2', clientUrls: ['ws://c'] },
    ];
    await until('the regions', () => client.of('members').length === 1);
    expect(client.of('members')[0]?.regions).toEqual(regions);
    expect((await TestClient.greeted(server.clientUrl)).of('welcome')[0]?.regions).toEqual(regions);
  });
});
