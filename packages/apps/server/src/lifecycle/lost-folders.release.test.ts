import { randomInt, SeededRandom } from '@skerry/base';
import { afterEach, describe, expect, test } from 'vitest';
import { removeTestDirectory } from '../../../../../test/support/directories.mjs';
import { TestRegion } from '../testing/region.ts';
import { TestClient } from '../testing/test-client.ts';
import { until } from '../testing/until.ts';

const names = ['a', 'b', 'c'];
let region: TestRegion | null = null;
afterEach(async () => {
  await region?.stop();
  expect(region?.fatals ?? []).toEqual([]);
  region = null;
});

/** Starts a region of three nodes, writes `k`, kills all nodes and deletes the data directories of those in `lost`. */
async function regionThatLost(lost: readonly string[]): Promise<TestRegion> {
  const made = await TestRegion.start(names);
  region = made;
  await made.untilLeader();
  expect(await made.set('a', 'k', 'v')).toMatchObject({ status: 200 });
  // Make sure that every node has the key, not only a majority.
  for (const name of names) expect(await made.get(name, 'k')).toBe('v');
  for (const name of names) await made.kill(name);
  for (const name of lost) removeTestDirectory(made.node(name).dataFolder);
  return made;
}

async function untilNotReady(made: TestRegion, name: string, because: string): Promise<void> {
  const deadline = performance.now() + 15_000;
  for (let said = await made.readiness(name); !said.detail.includes(because); said = await made.readiness(name)) {
    expect(said.status, `${name} is ready`).not.toBe(200);
    if (performance.now() > deadline) throw new Error(`${name} says: ${said.detail}`);
  }
}

/** Checks that the node rejects reads, which would be wrong, and writes, which would later be lost. */
async function expectToServeNobody(made: TestRegion, name: string): Promise<void> {
  for (const mode of ['local', 'consistent']) expect((await made.readiness(name, mode)).status).toBe(503);
  expect(await made.set(name, 'new', 'x', 'consistent=false')).toMatchObject({
    status: 503,
    body: { detail: expect.stringContaining('--rebuild') as string },
  });
  expect(await made.get(name, 'k', 'consistent=false')).toBeUndefined();
  const client = await TestClient.open(made.node(name).server?.clientUrl ?? '');
  await client.untilClosed();
  const detail = expect.stringContaining('--rebuild') as string;
  expect(client.of('goodbye')).toMatchObject([{ code: 'WRONG_INCARNATION', detail }]);
}

async function members(made: TestRegion, name: string): Promise<string[]> {
  const response = await fetch(`${made.node(name).server?.adminUrl}/admin/members`);
  return ((await response.json()) as { members: { node: string }[] }).members.map(({ node }) => node);
}

async function startIn(made: TestRegion, order: readonly string[], lost: readonly string[]): Promise<void> {
  for (const [at, name] of order.entries()) {
    const before = order.slice(0, at);
    const areTwoEmpty = before.length === 2 && before.every((other) => lost.includes(other));
    // The two empty nodes are a majority, so give them time to find each other.
    if (areTwoEmpty) for (const other of before) await untilNotReady(made, other, `${name} has not been reached yet`);
    await made.startNode(name, { bootstrap: names });
  }
}

const orders = names.flatMap((first) =>
  names
    .filter((name) => name !== first)
    .map((second) => [first, second, names.find((name) => name !== first && name !== second) ?? '']),
);
const losses = [['a'], ['b'], ['c'], ['a', 'b'], ['a', 'c'], ['b', 'c'], names];
const cases = losses.flatMap((lost) => orders.map((order) => ({ lost, order })));

/** Picks a sample, because all cases take minutes. Set `LOST_FOLDERS=all` to run them all. */
function chosen(): typeof cases {
  if (process.env['LOST_FOLDERS'] === 'all') return cases;
  const random = new SeededRandom(20);
  return [1, 2, 3].map((count) => {
    const alike = cases.filter(({ lost }) => lost.length === count);
    return alike[randomInt(random, 0, alike.length)] ?? cases[0]!;
  });
}

describe('a region of three nodes', { timeout: 60_000 }, () => {
  for (const { lost, order } of chosen())
    test(`that lost the data directories of ${lost.join(', ')} and starts in the order ${order.join(', ')} keeps all data that is left on a disk`, async () => {
      const made = await regionThatLost(lost);
      await startIn(made, order, lost);
      const living = names.filter((name) => !lost.includes(name));
      if (living.length === 0) {
        // No node remembers the old region, so the nodes create a new one.
        for (const name of names) await made.untilReady(name);
        expect(await made.get('a', 'k')).toBeNull();
        return;
      }
      for (const name of lost) {
        await untilNotReady(made, name, 'has lost its data');
        await expectToServeNobody(made, name);
      }
      const [survivor = '', ...more] = living;
      if (more.length === 0) {
        expect(await made.readiness(survivor)).toMatchObject({
          status: 503,
          detail: expect.stringContaining('restarted without data') as string,
        });
        await made.kill(survivor);
        await made.startNode(survivor, { bootstrap: names }, 'soleSurvivor');
      }
      for (const name of living) await made.untilReady(name);
      for (const name of living) expect(await made.get(name, 'k')).toBe('v');
    });

  test("detects that its founding node lost its data, although that node's settings name no peers", async () => {
    const made = await TestRegion.plan(names, { peers: [] });
    region = made;
    await made.startNode('a', { bootstrap: ['a'] });
    await made.untilReady('a');
    const peers = [{ node: 'a', peerUrl: `ws://127.0.0.1:${made.node('a').ports[1]}` }];
    for (const name of ['b', 'c']) {
      await made.startNode(name, { join: true, peers });
      await untilNotReady(made, name, 'is joining the region');
      const { replica, peerUrl, clientUrl, adminUrl } = await made.adminStatus(name);
      const member = { node: name, peerUrl, clientUrl, adminUrl, replica };
      expect(await made.adminPost('a', '/admin/members', { add: [member] })).toMatchObject({ status: 200 });
      await made.untilReady(name);
    }
    await until('three voters', () => made.node('b').server?.status().partitions[0]?.voters.length === 3, 10_000);
    expect(await made.set('a', 'k', 'v')).toMatchObject({ status: 200 });
    await made.kill('a');
    removeTestDirectory(made.node('a').dataFolder);
    await made.startNode('a', { bootstrap: ['a'] });
    await untilNotReady(made, 'a', 'has lost its data');
    expect(await made.get('b', 'k')).toBe('v');
  });

  test('remembers a lost data directory across a restart, when no peer can report the loss again', async () => {
    const made = await regionThatLost(['b', 'c']);
    await startIn(made, ['a', 'b', 'c'], ['b', 'c']);
    for (const name of ['b', 'c']) await untilNotReady(made, name, 'has lost its data');
    for (const name of names) await made.kill(name);
    removeTestDirectory(made.node('a').dataFolder);
    for (const name of names) await made.startNode(name, { bootstrap: names });
    for (const name of ['b', 'c']) await expectToServeNobody(made, name);
    await untilNotReady(made, 'a', 'b has also lost its data');
  });

  test('continues with the data of one node after --sole-survivor, and adds the other nodes again, which refuse the recovery flags', async () => {
    const made = await regionThatLost(['a', 'c']);
    await expect(made.startNode('a', { bootstrap: names }, 'soleSurvivor')).rejects.toThrow('contains no data');
    await expect(made.startNode('a', { bootstrap: names }, 'restored')).rejects.toThrow('use --restored only');
    await made.startNode('b', { bootstrap: names }, 'soleSurvivor');
    await made.untilReady('b');
    expect(await made.get('b', 'k')).toBe('v');
    await until('it is the only member', () => made.logLines.some((line) => line.includes('now the only member')));
    expect(await members(made, 'b')).toEqual(['b']);
    await made.kill('b');
    // A flag left in the start command would remove the members that joined later.
    await expect(made.startNode('b', { bootstrap: names }, 'soleSurvivor')).rejects.toThrow('Start without it');
    await made.startNode('b', { bootstrap: names });
    await made.untilReady('b');
    expect(await made.set('b', 'k', 'later')).toMatchObject({ status: 200 });

    await made.startNode('a', { join: true });
    const { replica, peerUrl, clientUrl, adminUrl } = await made.adminStatus('a');
    const member = { node: 'a', peerUrl, clientUrl, adminUrl, replica };
    expect(await made.adminPost('b', '/admin/members', { add: [member] })).toMatchObject({ status: 200 });
    await made.untilReady('a');
    expect(await made.get('a', 'k')).toBe('later');
  });

  test('does not bootstrap while a voter is unreachable, unless the operator passes --new-region', async () => {
    const made = await TestRegion.plan(names);
    region = made;
    for (const name of ['a', 'b']) await made.startNode(name, { bootstrap: names });
    for (const name of ['a', 'b']) await untilNotReady(made, name, 'c has not been reached yet. Start all voters');
    // An operator who starts the nodes one at a time, waiting for each to be ready, would wait forever.
    expect((await made.readiness('a')).detail).toContain('podManagementPolicy: Parallel');
    for (const name of ['a', 'b']) {
      await made.kill(name);
      await made.startNode(name, { bootstrap: names }, 'newRegion');
    }
    await made.untilLeader();
    expect(await made.set('a', 'k', 'v')).toMatchObject({ status: 200 });
    // The flag is needed for only one start, because its result is stored. No peer has seen the late node before, so it
    // becomes a voter immediately.
    await made.kill('a');
    await made.startNode('a', { bootstrap: names });
    await made.startNode('c', { bootstrap: names });
    await made.untilReady('c');
    expect(await made.get('c', 'k')).toBe('v');
    await until('three nodes are connected', () => made.node('c').server?.status().peers.length === 2);
    await expect(made.startNode('a', { bootstrap: names }, 'newRegion')).rejects.toThrow();
  });
});
