import { expect, test } from 'vitest';
import { endpointOf, skerry, startRegion } from '../../support/harness/in-process.ts';

const names = ['a', 'b', 'c'];

test('an upgrade is reported, refused while a node is down, and finalized', async () => {
  const region = await startRegion(names, { clusterVersion: '0.8' });
  const run = (line: string) => skerry(endpointOf(region, 'a'), line.split(' '));
  await expect
    .poll(async () => (await run('upgrade status')).out)
    .toMatch(/c +0\.9\n\n.* is 0\.8, .*skerry upgrade finalize\n$/);
  expect((await run('status')).err).toContain('The upgrade to 0.9 waits to be finalized');
  await region.kill('c');
  expect(await run('upgrade finalize --timeout 500')).toMatchObject({ code: 3 });
  expect(await run('upgrade finalize')).toMatchObject({
    code: 2,
    err: expect.stringMatching(/UPGRADE_FIRST: nothing was finalized: .*node c of \S+ is unreachable/),
  });
  await region.startNode('c', { bootstrap: names });
  await region.untilReady('c');
  const { code, out } = await run('upgrade finalize -o json');
  expect([code, JSON.parse(out)]).toMatchObject([0, { state: 'finalized', clusterVersion: '0.9', obstacles: [] }]);
  expect((await run('status')).err).toMatch(/^(?![^]*waits to be)[^]*clusterVersion has no effect/);
});
