import { expect, onTestFinished, test } from 'vitest';
import { removeTestDirectory } from '../../../../../test/support/directories.mjs';
import { TestRegion } from '../testing/region.ts';
import { until } from '../testing/until.ts';

test('a node that was down during a rebuild forms a quorum with the rebuilt node', { timeout: 30_000 }, async () => {
  const names = ['a', 'b', 'c', 'd', 'e'];
  const region = await TestRegion.start(names, { partitions: 2 });
  onTestFinished(() => region.stop());
  for (const name of names) await region.untilReady(name);
  for (const name of ['b', 'c']) await region.kill(name);
  removeTestDirectory(region.node('c').dataFolder);
  const rebuilt = await region.startNode('c', { join: true });
  const { replica } = await region.adminStatus('c');
  const add = [{ node: 'c', peerUrl: rebuilt.peerUrl, replica }];
  expect(await region.adminPost('a', '/admin/members', { add })).toMatchObject({ status: 200 });
  await region.untilReady('c');
  const votes = (): boolean => rebuilt.status().partitions.every(({ voters }) => voters.some((node) => node === 'c'));
  await until('c votes', votes, 10_000);
  expect(await region.adminPost('a', '/admin/transfer', { to: 'c' })).toMatchObject({ status: 200 });
  // Node a cannot reach b, so only c can lead the remaining majority and tell b of the replacement.
  expect(await region.adminPost('a', '/chaos/cut', { peers: ['b'] })).toMatchObject({ status: 200 });
  for (const name of ['d', 'e']) await region.kill(name);
  await region.startNode('b', { bootstrap: names });
  await region.untilReady('b');
  expect(await region.set('b', 'k', 'v')).toMatchObject({ status: 200 });
});
