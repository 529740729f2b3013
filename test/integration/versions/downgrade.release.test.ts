import { describe, expect, test } from 'vitest';
import { binOf, whyNoBuilds } from '../../faults/lib/builds.ts';
import { missing, type Kept } from '../../faults/lib/kept.ts';
import { readJson, settings, unpack } from './folders.ts';
import { filesOf, startRegion } from './regions.ts';
import { contentsOf } from './releases.ts';

describe('server --downgrade', () => {
  // Skipped where the release cannot be built, as in a shallow clone.
  test.skipIf(whyNoBuilds('0.2') !== null)(
    'accepts an upgraded region, and 0.2 then has all its data (skipped without the git history)',
    async () => {
      const bin = await binOf('0.2');
      const region = await startRegion({ folder: unpack('release-0.2'), settings });
      const kept = readJson<Kept>('release-0.2', 'kept.json');
      expect(await missing(region, kept)).toEqual([]);
      const db = await region.client();
      await db.set('new/register', 'after the upgrade', { message: 'needs history' });
      await db.boundedCounter('more/stock').take(1);
      await region.settled();
      const contents = await contentsOf(db);
      await region.stop();
      for (const node of region.nodes) {
        const before = filesOf(node);
        expect(await node.downgrade()).toBe(0);
        expect(node.log).toContain(
          'is ready for version 0.4, 0.3 or 0.2 and needed no conversion. Version 0.1 cannot open it',
        );
        expect(filesOf(node)).toEqual(before);
        node.start({ bin });
      }
      await region.ready();
      await region.settled();
      for (const node of region.nodes) expect(await contentsOf(await region.pinned(node))).toEqual(contents);
      expect(await missing(region, kept)).toEqual([]);
    },
  );
});
