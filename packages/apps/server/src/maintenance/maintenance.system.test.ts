import { replicaId } from '@skerry/base';
import { describe, expect, test } from 'vitest';
import type { RunningServer } from '../server.ts';
import { names, regionWithKey, untilRolled, untilUnready, waitMs } from '../testing/maintained-region.ts';
import { TestClient } from '../testing/test-client.ts';
import { until } from '../testing/until.ts';

describe('maintenance', () => {
  test('a restarted node is not ready until it reaches every running member, and then stays ready', async (context) => {
    const region = await regionWithKey(context);
    await region.adminPost('a', '/admin/transfer', { to: 'a' });
    await region.adminPost('c', '/chaos/cut', { peers: ['b'] });
    await region.kill('b');
    await region.startNode('b', { bootstrap: names });
    await region.untilReady('b');
    await untilUnready(region, 'b', 'not connected to c');
    await region.adminPost('c', '/chaos/heal', {});
    await untilRolled(region, 'b');

    for (const name of ['a', 'c']) await region.kill(name);
    await until('b has no quorum', async () => (await region.readiness('b')).status === 503, waitMs);
    expect((await region.readiness('b', 'rolling')).status).toBe(200);
  });

  test('a stopping node keeps the quorum until the missing voter is back, which is not ready until it has applied what it missed', async (context) => {
    const region = await regionWithKey(context);
    await region.kill('c');
    let isSafe = false;
    const safe = region.node('b').server?.untilSafeToStop();
    void safe?.then(() => (isSafe = true));
    await until('b waits', () => region.logLines.some((line) => line.includes('delaying the shutdown')), waitMs);
    expect(await region.set('b', 'k', 'w')).toMatchObject({ status: 200 });
    for (let at = 0; at < 20; at++) await region.set('a', 'large', String(at).padEnd(400_000));
    const missed = region.node('a').server?.status().partitions[0]?.applied as number;
    expect(isSafe).toBe(false);
    await region.startNode('c', { bootstrap: names });
    while ((await region.readiness('c')).status !== 200);
    expect(region.node('c').server?.status().partitions[0]?.applied).toBeGreaterThanOrEqual(missed);
    await safe;
    expect(await region.get('c', 'k', 'consistent=false')).toBe('w');
  });

  test('a stopping node releases its clients when it learns that it was removed', async (context) => {
    const region = await regionWithKey(context);
    const server = region.node('a').server as RunningServer;
    const client = await TestClient.greeted(server.clientUrl);
    const operation = { kind: 'get', key: 'k', consistent: false } as const;
    // No node ever has this write, so the first read stays open.
    const after = {
      waitMs: null,
      partitions: [{ partition: 0, positions: [], dots: [{ replica: replicaId(7), sequence: 1 }] }],
    };
    client.send({ kind: 'request', requestId: 1, operation, timeoutMs: null, after });
    client.request(2, operation);
    await until('the second read', () => client.answers().length > 0, waitMs);
    const stopped = server.stop();
    const isRemoved = async (): Promise<boolean> =>
      (await region.adminPost('b', '/admin/members', { remove: ['a'] })).status === 200;
    await until('a is removed', isRemoved, waitMs);
    await until('the connection is closed', () => client.closed !== null, waitMs);
    await stopped;
    expect(client.answers()).toMatchObject([{ requestId: 2 }]);
    expect(client.of('goodbye')).toMatchObject([{ code: 'STOPPING' }]);
  });
});
