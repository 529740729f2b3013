import { nodeId } from '@skerry/base';
import { StorageCorruptError, StorageFailedError, type NodeStatus, type RequestHandle } from '@skerry/replica';
import { afterEach, describe, expect, test } from 'vitest';
import { expectTimeBelow } from '../../../../../test/support/timing.ts';
import { TestClient } from '../testing/test-client.ts';
import { startTestServer, type TestServer } from '../testing/test-server.ts';
import { until } from '../testing/until.ts';

const servers: TestServer[] = [];
afterEach(async () => {
  for (const server of servers.splice(0)) await server.kill();
});

async function start(...args: Parameters<typeof startTestServer>): Promise<TestServer> {
  const server = await startTestServer(...args);
  servers.push(server);
  return server;
}

async function call(
  server: TestServer,
  path: string,
  body?: object,
): Promise<{ status: number; body: Record<string, unknown> }> {
  const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
  const response = await fetch(server.adminUrl + path, body === undefined ? {} : init);
  return { status: response.status, body: (await response.json()) as Record<string, unknown> };
}

function led(leader: string | null, quorum = true): NodeStatus {
  return {
    node: nodeId('fake'),
    partitions: [
      {
        partition: 0,
        role: 'follower',
        term: 3,
        leader: leader === null ? null : nodeId(leader),
        commit: 5,
        applied: 4,
        firstIndex: 1,
        lastIndex: 6,
        pending: 2,
        voters: [nodeId('fake'), nodeId('b')],
        learners: [],
        quorum,
      },
    ],
    storageFull: false,
    peers: [],
  };
}

const emptyList = { kind: 'list', entries: [], next: null, timeout: false } as const;

describe('the health and status endpoints', () => {
  test('report a node without a quorum as alive and ready for local calls, but not for consistent calls', async () => {
    const server = await start();
    for (const status of [led(null), led('b', false)]) {
      server.core.nodeStatus = status;
      expect((await call(server, '/livez')).status).toBe(200);
      expect((await call(server, '/readyz?mode=local')).status).toBe(200);
      expect(await call(server, '/readyz?mode=consistent')).toMatchObject({ status: 503, body: { code: 'NO_LEADER' } });
    }
    server.core.nodeStatus = led('b');
    const reads: RequestHandle[] = [];
    server.core.onRequest = (_, handle) => (reads.push(handle) === 1 ? null : emptyList);
    expect((await call(server, '/readyz')).body['detail']).toBe('the node is catching up with the region');
    server.core.answer(reads[0] as RequestHandle, emptyList);
    await until('the node is ready', async () => (await call(server, '/readyz')).status === 200);
    expect(await call(server, '/readyz?mode=other')).toMatchObject({ status: 400, body: { code: 'BAD_REQUEST' } });
  });

  test('accept HEAD, which load balancers use, and refuse DELETE', async () => {
    const { adminUrl, core } = await start();
    core.nodeStatus = led(null);
    const ask = (path: string, method: string) => fetch(adminUrl + path, { method });
    expect((await ask('/livez', 'HEAD')).status).toBe(200);
    expect((await ask('/readyz', 'HEAD')).status).toBe(503);
    const refused = await ask('/livez', 'DELETE');
    expect([refused.status, refused.headers.get('allow')]).toEqual([405, 'GET, HEAD']);
  });

  test("serve the replica's metrics with the skerry_ prefix and a partition label", async () => {
    const server = await start();
    server.core.nodeStatus = led('fake');
    server.core.numbers = { commands_applied_total: 7, sessions: 3 };
    const text = await (await fetch(`${server.adminUrl}/metrics`)).text();
    const names = text
      .split('\n')
      .filter((line) => line !== '' && !line.startsWith('#'))
      .map((line) => line.split(/[{ ]/)[0]);
    expect(names.filter((name) => !name?.startsWith('skerry_'))).toEqual([]);
    expect(text).toMatch(/skerry_commands_applied_total\{[^}]*node="fake"[^}]*\} 7/);
    expect(text).toMatch(/skerry_partition_leader\{[^}]*partition="0"[^}]*\} 1/);
    expect(text).toMatch(/skerry_nodejs_eventloop_lag_seconds/);
    server.core.numbers = { commands_applied_total: 8, sessions: 1 };
    expect(await (await fetch(`${server.adminUrl}/metrics`)).text()).toMatch(
      /skerry_commands_applied_total\{[^}]*\} 8/,
    );
  });

  test('identify the node in /status', async () => {
    const server = await start();
    expect((await call(server, '/status')).body).toMatchObject({
      node: 'fake',
      region: 'region-1',
      cluster: 'test',
      replica: 1,
      version: '1.2.3',
      clientUrl: server.clientUrl,
      stopping: false,
    });
  });
});

describe('admin commands', () => {
  test('a membership change and a leadership transfer reach the replica', async () => {
    const server = await start();
    server.core.onRequest = () => ({ kind: 'done' });
    const add = [{ node: 'c', peerUrl: 'ws://c:1', replica: 5 }];
    expect((await call(server, '/admin/members', { add, remove: ['b'] })).status).toBe(200);
    expect((await call(server, '/admin/transfer', { partition: 0, to: 'b' })).status).toBe(200);
    expect(server.core.of('request').map(({ request }) => request.operation)).toEqual([
      {
        kind: 'changeMembers',
        add: [{ node: 'c', peerUrl: 'ws://c:1', clientUrl: '', adminUrl: '', learner: false, replica: 5 }],
        remove: ['b'],
      },
      { kind: 'transferLeadership', partition: 0, to: 'b' },
    ]);
  });

  test.each([
    ['/admin/members', {}, 'BAD_REQUEST'],
    ['/admin/members', { add: [{ node: 'a/b', peerUrl: 'ws://c:1' }] }, 'BAD_REQUEST'],
    ['/admin/members', { remove: ['b'], now: true }, 'UNKNOWN_FIELD'],
    ['/chaos/cut', { peers: ['b'] }, 'FAULT_INJECTION_OFF'],
    ['/chaos/heal', {}, 'FAULT_INJECTION_OFF'],
    ['/chaos/cut', { regions: ['region-2'] }, 'FAULT_INJECTION_OFF'],
  ])('%s %j is refused with %s', async (path, body, code) => {
    const server = await start();
    expect((await call(server, path, body)).body).toMatchObject({ code });
    expect(server.core.of('request')).toEqual([]);
  });

  test('injected network cuts are listed and healed, and an empty heal request heals all of them', async () => {
    const server = await start({ unsafeFaultInjection: true });
    const order = async (action: string, body: object): Promise<unknown> =>
      (await call(server, `/chaos/${action}`, body)).body;
    expect(await order('cut', { peers: ['b', 'c'] })).toEqual({ cut: ['b', 'c'], cutRegions: [] });
    expect(await order('cut', { regions: ['r2', 'r3'] })).toEqual({ cut: ['b', 'c'], cutRegions: ['r2', 'r3'] });
    expect(await order('heal', { peers: ['b'] })).toEqual({ cut: ['c'], cutRegions: ['r2', 'r3'] });
    expect(await order('heal', { regions: ['r2'] })).toEqual({ cut: ['c'], cutRegions: ['r3'] });
    expect(await order('heal', {})).toEqual({ cut: [], cutRegions: [] });
    expect(await call(server, '/chaos/cut', {})).toMatchObject({ status: 400 });
    expect(await call(server, '/chaos/cut', { regions: ['a/b'] })).toMatchObject({ status: 400 });
  });
});

describe('starting a node', () => {
  test('closes the storage if a port is already in use', async () => {
    const first = await start();
    let closed = 0;
    const { port } = new URL(first.clientUrl);
    const close = async () => void closed++;
    await expect(startTestServer({ clientPort: Number(port) }, { close })).rejects.toThrow('EADDRINUSE');
    expect(closed).toBe(1);
  });

  test('never bootstraps a cluster from a data directory that began to join one, even with other flags', async () => {
    const joining = await start({ join: true, bootstrap: [], peers: [{ node: 'b', peerUrl: 'ws://127.0.0.1:1' }] });
    expect(joining.coreOptions.bootstrap).toBeNull();
    const again = await start({}, { get: (key) => (key === 'server/joined' ? Uint8Array.of(1) : undefined) });
    expect(again.coreOptions.bootstrap).toBeNull();
    expect((await start()).coreOptions.bootstrap).toEqual(['fake']);
  });
});

describe('stopping a node', () => {
  test('a graceful stop transfers leadership, completes open requests, and closes connections with STOPPING', async () => {
    const server = await start();
    server.core.nodeStatus = led('fake');
    const busy = await TestClient.greeted(server.clientUrl);
    const idle = await TestClient.greeted(server.clientUrl);
    busy.request(1, { kind: 'get', key: 'k', consistent: true });
    await until('the request', () => server.core.of('request').length === 1);
    const handle = server.core.of('request')[0]?.handle ?? -1;

    const stopped = server.stop();
    await until('a transfer', () =>
      server.core.of('request').some(({ request }) => request.operation.kind === 'transferLeadership'),
    );
    expect((await call(server, '/readyz?mode=local')).body).toMatchObject({ code: 'STOPPING' });
    // Until another node is the leader, this node serves normally.
    server.core.onRequest = ({ operation }) => (operation.kind === 'conflicts' ? { kind: 'done' } : null);
    idle.request(1, { kind: 'conflicts', prefix: '', limit: 1 });
    await until('an answer', () => idle.answers().length === 1);
    expect(idle.answers()).toEqual([{ requestId: 1, kind: 'done' }]);
    server.core.nodeStatus = led('b');
    await idle.untilClosed();
    expect(idle.of('goodbye')).toMatchObject([{ code: 'STOPPING' }]);
    expect(busy.closed).toBeNull();
    busy.request(2, { kind: 'status' });
    await until('a refusal', () => busy.answers().length === 1);
    expect(busy.answers()).toEqual([{ requestId: 2, kind: 'error', code: 'STOPPING' }]);
    server.core.answer(handle, { kind: 'done' });
    await stopped;
    await busy.untilClosed();
    expect(busy.answers()[1]).toEqual({ requestId: 1, kind: 'done' });
    expect(busy.of('goodbye')).toMatchObject([{ code: 'STOPPING' }]);
  });

  test('a stop finishes within stopMsMax although no node takes over and requests stay open', async () => {
    const server = await start({ stopMsMax: 300 });
    server.core.nodeStatus = led('fake');
    const client = await TestClient.greeted(server.clientUrl);
    client.request(1, { kind: 'get', key: 'k', consistent: true });
    await until('the request', () => server.core.of('request').length === 1);
    const before = performance.now();
    await server.stop();
    expectTimeBelow(performance.now() - before, 3_000);
    await client.untilClosed();
    expect(client.of('goodbye')).toMatchObject([{ code: 'STOPPING' }]);
  });

  test('a disk failure stops the node immediately, and closes connections without responses', async () => {
    let fails = false;
    const submit = (): Promise<void> => (fails ? Promise.reject(new StorageFailedError('EIO')) : Promise.resolve());
    const server = await start({}, { submit });
    const client = await TestClient.greeted(server.clientUrl);
    fails = true;
    server.core.onRequest = (_request, handle) => {
      server.core.write([{ key: 'k', value: null }]);
      // Respond in a later turn, like a replica that assumed the write had succeeded.
      setImmediate(() => setImmediate(() => server.core.answer(handle, { kind: 'done' })));
      return null;
    };
    client.request(1, { kind: 'status' });
    await client.untilClosed();
    expect(server.fatals).toMatchObject([{ kind: 'storageFailed', exitCode: 74 }]);
    expect(client.of('answer')).toEqual([]);
    await expect(fetch(`${server.adminUrl}/livez`)).rejects.toThrow();
  });

  test('corruption that the background scrub finds stops the node, and the error names the record', async () => {
    let rotten = false;
    const server = await start(
      { scrubIntervalMs: 1 },
      {
        scrub: () => {
          if (rotten) throw new StorageCorruptError('checksum', 'key log/3');
          return { recordsChecked: 1, bytesChecked: 1, wrapped: true };
        },
      },
    );
    rotten = true;
    await until('the end', () => server.fatals.length === 1);
    expect(server.fatals[0]).toMatchObject({ kind: 'storageCorrupt', exitCode: 65 });
    expect(server.fatals[0]?.message).toContain('key log/3');
  });

  test('the replica is notified when the disk becomes full, and when it has space again', async () => {
    const server = await start();
    server.storageEvents.onFull(true);
    server.storageEvents.onFull(false);
    expect(server.core.of('storageFull').map(({ full }) => full)).toEqual([true, false]);
  });
});
