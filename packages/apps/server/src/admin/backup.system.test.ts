import { expect, onTestFinished, test } from 'vitest';
import { TestRegion } from '../testing/region.ts';

test('a backup without a quorum contains the writes that the node has just acknowledged', async () => {
  const region = await TestRegion.start(['a'], {});
  onTestFinished(() => region.stop());
  await region.untilLeader();
  for (let round = 0; round < 5; round++) {
    await region.set('a', `key-${round}`, 'v');
    const backup = await fetch(`${region.node('a').server?.adminUrl}/admin/backup?consistent=false`);
    expect(await backup.text()).toContain(`"key-${round}"`);
  }
});
