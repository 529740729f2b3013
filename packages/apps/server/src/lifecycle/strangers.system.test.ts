import { afterEach, describe, expect, test } from 'vitest';
import { removeTestDirectory } from '../../../../../test/support/directories.mjs';
import { TestRegion } from '../testing/region.ts';
import { until } from '../testing/until.ts';

const names = ['a', 'b', 'c'];
let region: TestRegion | null = null;
afterEach(async () => {
  await region?.stop();
  expect(region?.fatals ?? []).toEqual([]);
  region = null;
});

/** Checks that the node neither reports a key as missing nor accepts a write that would never be promoted. */
async function expectToBeNoFounder(made: TestRegion, name: string): Promise<void> {
  const deadline = performance.now() + 6_000;
  for (
    let said = await made.readiness(name, 'local');
    !said.detail.includes('--join');
    said = await made.readiness(name, 'local')
  )
    if (performance.now() > deadline) throw new Error(`${name} says: ${said.status} ${said.detail}`);
  expect(await made.get(name, 'k', 'consistent=false')).toBeUndefined();
  expect(await made.set(name, 'new', 'x', 'consistent=false')).toMatchObject({ status: 503 });
}

describe('a node with an empty data directory that is not a member of the existing region', { timeout: 40_000 }, () => {
  test('does not bootstrap a region although its settings list it as a founder, as when a StatefulSet grows, or after it was removed', async () => {
    const made = await TestRegion.start(names);
    region = made;
    await made.untilLeader();
    await made.set('a', 'k', 'v');
    await made.add('d');
    await made.startNode('d', { bootstrap: [...names, 'd'] });
    await expectToBeNoFounder(made, 'd');
    await made.kill('d');

    expect(await made.adminPost('a', '/admin/members', { remove: ['c'] })).toMatchObject({ status: 200 });
    await made.kill('c');
    removeTestDirectory(made.node('c').dataFolder);
    await made.startNode('c', { bootstrap: names });
    await expectToBeNoFounder(made, 'c');
  });

  test("does not form a quorum with another empty node while the region's sole survivor runs", async () => {
    const made = await TestRegion.start(names);
    region = made;
    await made.untilLeader();
    await made.set('a', 'k', 'v');
    for (const name of names) await made.kill(name);
    for (const name of ['b', 'c']) removeTestDirectory(made.node(name).dataFolder);
    await made.startNode('a', { bootstrap: names }, 'soleSurvivor');
    await made.untilReady('a');
    await until(
      'it is the only member',
      () => made.logLines.some((line) => line.includes('now the only member')),
      10_000,
    );
    for (const name of ['b', 'c']) await made.startNode(name, { bootstrap: names });
    for (const name of ['b', 'c']) await expectToBeNoFounder(made, name);
    expect(await made.get('a', 'k')).toBe('v');
  });
});
