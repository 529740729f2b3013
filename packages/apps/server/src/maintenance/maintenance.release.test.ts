import { describe, expect, test } from 'vitest';
import { removeTestDirectory } from '../../../../../test/support/directories.mjs';
import { names, regionWithKey, untilRolled, untilUnready } from '../testing/maintained-region.ts';
import type { TestRegion } from '../testing/region.ts';

async function wipe(region: TestRegion, name: string): Promise<void> {
  await region.kill(name);
  removeTestDirectory(region.node(name).dataFolder);
}

describe('maintenance after an outage or a lost disk', () => {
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
