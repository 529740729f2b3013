import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { cleanedUp } from '../../support/harness/cleanup.ts';
import { plantedBin } from '../../support/harness/planted-build.ts';
import { Region } from '../../support/harness/region.ts';
import { deathsUntilHalted } from './endless-entry.ts';

test('I35: an entry that never finishes ends the process twice and then halts, and a corrected build resumes', async () => {
  const region = cleanedUp(await Region.plan({ nodes: 1, settings: { applyCpuMsMax: 400 } }));
  const node = region.node('n1');
  const bin = plantedBin(region.folder, { kind: 'loop', value: 'endless' });
  node.start({ bin, args: ['--new-region'] });
  await region.ready();
  const db = await region.client();
  await db.set('before', 'kept');
  expect(existsSync(join(node.dataFolder, 'REPLAY')), 'normal operation writes no marker').toBe(false);

  const write = db.set('bad', 'endless');
  expect(await deathsUntilHalted(node, bin)).toBe(2);
  expect(node.log).toMatch(/"level":"fatal".*entry \d+ of partition 0 has not finished after 400 ms of CPU time/);
  expect(await db.get('before', { consistent: false })).toMatchObject({ value: 'kept', behind: true });

  await node.stop();
  node.start();
  expect(await write).toMatchObject({ outcome: 'applied' });
  expect((await db.get('bad')).value).toBe('endless');
});
