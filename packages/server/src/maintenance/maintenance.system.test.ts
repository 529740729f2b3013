import { replicaId } from '@skerry/base';
import { describe, expect, test, type TestContext } from 'vitest';
import { removeTestDirectory } from '../../../../test/lib/directories.mjs';
import type { RunningServer } from '../server.ts';
import { TestRegion } from '../testing/region.ts';
import { TestClient } from '../testing/test-client.ts';
import { until } from '../testing/until.ts';

const names = ['a', 'b', 'c'];
const settings = { autoJoin: true, stopWaitMsMax: 60_000, stopMsMax: 3_600_000 };
const waitMs = 30_000;

async function regionWithKey({ onTestFinished }: TestContext): Promise<TestRegion> {
  const region = await TestRegion.start(names, settings);
  onTestFinished(() => region.stop());
  for (const name of names) await untilRolled(region, name);
  expect(await region.set('a', 'k', 'v')).toMatchObject({ status: 200 });
  for (const name of names) expect(await region.get(name, 'k')).toBe('v');
  return region;
}

function untilRolled(region: TestRegion, name: string): Promise<void> {
  return until(`${name} is ready`, async () => (await region.readiness(name, 'rolling')).status === 200, waitMs);
}

function untilUnready(region: TestRegion, name: string, reason: string): Promise<void> {
  const isReported = async (): Promise<boolean> => (await region.readiness(name, 'rolling')).detail.includes(reason);
  return until(`${name} reports "${reason}"`, isReported, waitMs);
}

async function wipe(region: TestRegion, name: string): Promise<void> {
  await region.kill(name);
  removeTestDirectory(region.node(name).dataFolder);
}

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

  test('without a quorum, a restarted node becomes ready only if its settings have worked before', async (context) => {
    const region = await regionWithKey(context);
    for (const name of names) await region.kill(name);
    const changed = { bootstrap: names, timing: { fenceGraceMs: 600 } };
    await region.startNode('b', changed);
    await region.adminPost('b', '/chaos/cut', { peers: ['a', 'c'] });
    await region.startNode('a', { bootstrap: names });
    await untilRolled(region, 'a');
    expect((await region.readiness('b', 'rolling')).status).toBe(503);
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

  test('a node that lost its data is rebuilt only once a majority is healthy, and a new node joins', async (context) => {
    const region = await regionWithKey(context);
    await region.kill('b');
    await wipe(region, 'c');
    await region.startNode('c', { bootstrap: names });
    await untilUnready(region, 'c', 'happens automatically');
    expect(region.logLines.filter((line) => line.includes('autoJoin:'))).toEqual([]);
    await region.startNode('b', { bootstrap: names });
    await untilRolled(region, 'c');
    expect(await region.get('c', 'k', 'consistent=false')).toBe('v');

    await region.add('d');
    await region.startNode('d', { bootstrap: [...names, 'd'] });
    await untilRolled(region, 'd');
    expect(region.node('d').server?.status().partitions[0]?.voters.toSorted()).toEqual([...names, 'd']);
    expect(region.fatals).toEqual([]);
  });

  test('two nodes that lost their data wait for --sole-survivor, and then rejoin', async (context) => {
    const region = await regionWithKey(context);
    for (const name of ['b', 'c']) await wipe(region, name);
    for (const name of ['b', 'c']) await region.startNode(name, { bootstrap: names });
    for (const name of ['b', 'c']) await untilUnready(region, name, 'has lost its data');
    await region.kill('a');
    await region.startNode('a', { bootstrap: names }, 'soleSurvivor');
    for (const name of ['b', 'c']) {
      await untilRolled(region, name);
      expect(await region.get(name, 'k', 'consistent=false')).toBe('v');
    }
  });
});
