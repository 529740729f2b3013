import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { cleanedUp } from '../../support/harness/cleanup.ts';
import type { RegionNode } from '../../support/harness/node.ts';
import { plantedBin } from '../../support/harness/planted-build.ts';
import { Region, type RegionOptions } from '../../support/harness/region.ts';
import { pause, until } from '../../support/harness/until.ts';
import { deathsUntilHalted } from './endless-entry.ts';

const asInit = ['unshare', '--pid', '--fork', '--kill-child', '--mount-proc'];
const canUnshare = spawnSync('unshare', [...asInit.slice(1), 'true']).status === 0;

/** Resolves to the only node of a region once it no longer responds. */
async function loopingNode(options: RegionOptions): Promise<RegionNode> {
  const region = cleanedUp(await Region.plan({ nodes: 1, ...options }));
  const node = region.node('n1');
  node.start({ bin: plantedBin(region.folder, { kind: 'loop', value: 'endless' }), args: ['--new-region'] });
  await region.ready();
  const db = await region.client();
  expect(await db.set('bad', 'endless', { blocking: false, timeoutMs: 100 })).toMatchObject({ outcome: 'undecided' });
  return node;
}

test('the watchdog does not count a pause, and ends a looping node that has received SIGTERM', async () => {
  const node = await loopingNode({ settings: { applyCpuMsMax: 5_000 } });
  node.pause();
  await pause(6_000);
  node.resume();
  await pause(1_000);
  expect(node.isRunning).toBe(true);
  expect(await node.stop()).toBeNull();
  expect(node.log).toContain('has not finished after 5000 ms of CPU time');
});

// Skipped where this user may not create a PID namespace.
test.skipIf(!canUnshare)(
  'the watchdog ends the first process of a container, which ignores its own SIGKILL',
  async () => {
    const node = await loopingNode({ settings: { applyCpuMsMax: 400 }, runner: () => asInit });
    expect(await node.ended).toBe(137);
  },
);

test('a follower halts before an entry that exhausts its memory, even if it first gets the entry after a crash', async () => {
  const region = cleanedUp(await Region.start({ env: () => ({ NODE_OPTIONS: '--max-old-space-size=200' }) }));
  const leader = await region.leader();
  const [follower = expect.unreachable()] = region.others(leader);
  await follower.kill();
  await (await region.client([leader])).set('bad', 'huge');

  const bin = plantedBin(region.folder, { kind: 'outOfMemory', value: 'huge' });
  follower.start({ bin });
  expect(await deathsUntilHalted(follower, bin)).toBe(2);
  expect(follower.log).toContain('out of memory');

  await follower.stop();
  follower.start();
  await region.ready();
  await until('the markers to end', () => !existsSync(join(follower.dataFolder, 'REPLAY')));
});
