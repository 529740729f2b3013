import { afterEach, expect, test, vi } from 'vitest';
import { removeTestDirectory } from '../../../../../test/support/directories.mjs';
import { expectTimeBelow } from '../../../../../test/support/timing.ts';
import { TestClient } from '../testing/test-client.ts';
import { TestRegion } from '../testing/region.ts';
import { until } from '../testing/until.ts';

const names = ['a', 'b', 'c'];
let region: TestRegion | null = null;
afterEach(async () => {
  await region?.stop();
  expect(region?.fatals ?? []).toEqual([]);
  region = null;
});

async function start(options: Readonly<Record<string, unknown>> = {}): Promise<TestRegion> {
  region = await TestRegion.start(names, options);
  await region.untilLeader();
  return region;
}

/** Waits until every member has announced its addresses and its incarnation. */
async function untilAnnounced(region: TestRegion): Promise<void> {
  const client = await TestClient.greeted(region.running()[0]?.server.clientUrl ?? '');
  const told = () => [...client.of('welcome'), ...client.of('members')].at(-1)?.members ?? [];
  await until(
    'addresses of all',
    () => told().length === 3 && told().every(({ clientUrl }) => clientUrl.startsWith('ws://')),
  );
  client.socket.terminate();
}

test('every node reads a write made at one node, clients learn the leaders, and a stopping leader transfers leadership before an election timeout', async () => {
  const region = await start({ partitions: 2 });
  expect(await region.set('a', 'k', 'v1')).toMatchObject({ status: 200, body: { outcome: 'applied' } });
  for (const name of names) expect(await region.get(name, 'k')).toBe('v1');
  const client = await TestClient.greeted(region.node('b').server?.clientUrl ?? '');
  const told = () => [...client.of('welcome'), ...client.of('members')].at(-1);
  await until(
    'members and leaders',
    () => told()?.members.length === 3 && told()?.leaders.every((leader) => leader !== null) === true,
  );
  client.socket.terminate();
  await untilAnnounced(region);

  const leader = await region.untilLeader();
  const other = names.find((name) => name !== leader) ?? '';
  const before = performance.now();
  const stopping = region.node(leader).server?.stop();
  await until(
    'another leader',
    () => ![leader, null, undefined].includes(region.node(other).server?.status().partitions[0]?.leader),
  );
  const handOverMs = performance.now() - before;
  await stopping;
  region.node(leader).server = null;
  expectTimeBelow(handOverMs, 200);
  expect(await region.get(other, 'k')).toBe('v1');
});

test('a region with fewer nodes than its replication factor warns how many nodes to add', async () => {
  region = await TestRegion.start(['a', 'b'], { partitions: 2, replication: 3 });
  const warnings = async () => (await region?.adminStatus('a'))?.['warnings'];
  await vi.waitFor(
    async () => expect(await warnings()).toMatchObject([{ todo: 'Add 1 more node with skerry member add.' }]),
    {
      timeout: 10_000,
    },
  );
});

test('a node that lost its data directory is refused until it is added as a member again', async () => {
  const region = await start();
  await untilAnnounced(region);
  await region.set('a', 'k', 'v');
  const lost = names.find((name) => name !== region.leader()) ?? '';
  const live = names.find((name) => name !== lost) ?? '';
  await region.kill(lost);
  removeTestDirectory(region.node(lost).dataFolder);
  await region.startNode(lost, { bootstrap: names });
  const refused = async () =>
    (await (await fetch(`${region.node(live).server?.adminUrl}/metrics`)).text()).includes('WRONG_INCARNATION');
  while (!(await refused()));
  expect(region.node(live).server?.status().peers).not.toContain(lost);

  await region.kill(lost);
  removeTestDirectory(region.node(lost).dataFolder);
  await region.startNode(lost, { join: true });
  const { replica, peerUrl, clientUrl, adminUrl } = await region.adminStatus(lost);
  const member = { node: lost, peerUrl, clientUrl, adminUrl, replica };
  expect(await region.adminPost(live, '/admin/members', { add: [member] })).toMatchObject({ status: 200 });
  await until(
    'it is a voter that caught up',
    () => {
      const { leader, voters, applied } = region.node(lost).server?.status().partitions[0] ?? {
        leader: null,
        voters: [],
        applied: 0,
      };
      return leader !== null && applied > 0 && voters.length === 3;
    },
    10_000,
  );
  await region.untilReady(lost);
  expect(await region.get(lost, 'k', 'consistent=false')).toBe('v');

  // Restart with the original flags: a node that has joined must not bootstrap the region again.
  await region.kill(lost);
  await region.startNode(lost, { bootstrap: names });
  await region.untilLeader();
  expect(await region.get(lost, 'k')).toBe('v');
});

test('a fourth node joins, and a member leaves', async () => {
  const region = await start();
  await region.set('a', 'k', 'v');
  await region.add('d');
  await region.startNode('d', { join: true });
  const { peerUrl, clientUrl, adminUrl } = await region.adminStatus('d');
  expect(
    await region.adminPost('a', '/admin/members', { add: [{ node: 'd', peerUrl, clientUrl, adminUrl }] }),
  ).toMatchObject({ status: 200 });
  await until('four voters', () => region.node('d').server?.status().partitions[0]?.voters.length === 4, 10_000);
  await region.untilReady('d');
  expect(await region.get('d', 'k')).toBe('v');
  expect(await region.adminPost('d', '/admin/members', { remove: ['a'] })).toMatchObject({ status: 200 });
  await until('three voters', () => region.node('d').server?.status().partitions[0]?.voters.length === 3, 10_000);
  expect(await region.adminPost('b', '/admin/members', { remove: ['a'] })).toMatchObject({
    body: { code: 'MEMBER_UNKNOWN' },
  });
}, 20_000);
