import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { formatVersion, formatWithoutJournal } from '@skerry/storage-lmdb';
import { afterEach, describe, expect, test } from 'vitest';
import { thisVersion, type Release } from '../../support/harness/builds.ts';
import { missing, type Kept } from '../../scenarios/lib/kept.ts';
import { inThisProcess } from '../../support/harness/in-this-process.ts';
import { Region } from '../../support/harness/region.ts';
import { recordDocuments } from './documents.ts';
import { recordExpiry } from './expiry.ts';
import { readJson, settings, unpack } from './folders.ts';
import { recordGlobalCalls } from './global-calls.ts';
import { recordMaps } from './maps.ts';
import { expectClusterVersion, floor } from './regions.ts';
import { recordRelease } from './releases.ts';
import { recordLinkedRegions } from './linked-regions.ts';

let region: Region | null = null;

afterEach(async () => {
  await region?.stop();
  region?.remove();
  region = null;
});

/*
 * To add the fixtures of a release:
 *
 * 1. Make it the previous release in `test/support/harness/builds.ts`.
 * 2. Run this file with `SKERRY_RECORD_FIXTURE=VERSION`, which records them and the frames with that release's own programs.
 * 3. Add them to `recordedReleases` in `folders.ts`, and to the other tables of the tests in this directory.
 *
 * For a new format between releases, give a name such as `format-9-NAME` instead, which records linked regions of this version.
 * A name that ends in `-expiry` records values with deadlines, and `-maps` or `-documents` records values of that type.
 * `-global` records the state of global calls.
 * Never record an existing fixture again to make a test pass.
 */
const wanted = process.env['SKERRY_RECORD_FIXTURE'];
if (wanted !== undefined) test(`the fixture ${wanted} is recorded`, () => record(wanted), 600_000);

function record(name: string): Promise<void> {
  if (name.endsWith('-expiry')) return recordExpiry(name, thisVersion);
  if (name.endsWith('-documents')) return recordDocuments(name, thisVersion);
  if (name.endsWith('-global')) return recordGlobalCalls(name, thisVersion);
  if (name.endsWith('-maps')) return recordMaps(name, thisVersion);
  return name.startsWith('format-') ? recordLinkedRegions(name, null) : recordRelease(name as Release);
}

/** Compatibility: data directories of every format, also of those that were never released. */
describe('data directories of earlier formats', { timeout: 120_000 }, () => {
  test.each([formatWithoutJournal, 8, formatVersion])(
    'open with all their data if they have format %i',
    async (format) => {
      region = await Region.plan({ folder: unpack(`format-${format}`), settings, launcher: inThisProcess });
      for (const node of region.nodes) node.start();
      await region.ready();
      const lost = await missing(region, readJson<Kept>(`format-${format}`, 'kept.json')).catch((error: unknown) => [
        String(error),
      ]);
      region.requireNoCrash();
      expect(lost).toEqual([]);
      await expectClusterVersion(region.nodes, floor);
      const db = await region.client();
      // What a newer build writes comes after all that the older one wrote.
      await db.set('kept/promoted', 'anew');
      await db.counter('kept/counter').add(1);
      expect((await db.get('kept/promoted')).value).toBe('anew');
      expect((await db.counter('kept/counter').get()).value).toBe(6n);
    },
  );

  test('are refused if the partition count or region differs from the original, although they store no settings', async () => {
    region = await Region.plan({ folder: unpack('release-0.1'), settings: { ...settings, partitions: 3 } });
    const [node] = region.nodes;
    if (node === undefined) throw new Error('a region has nodes');
    node.start();
    expect(await node.ended).toBe(78);
    expect(node.log).toContain('was created with --partitions 2, not 3');
    node.start({ args: ['--partitions', '2', '--region', 'elsewhere'] });
    expect(await node.ended).toBe(78);
    expect(node.log).toContain('contains the data of region faults, not elsewhere: start with --region faults');
  });

  const older = Array.from({ length: formatWithoutJournal - 1 }, (_, index) => index + 1);
  test.each(older)(
    'are left untouched and refused with upgrade instructions if they have format %i',
    async (format) => {
      region = await Region.plan({ folder: unpack(`format-${format}`), settings });
      const [node] = region.nodes;
      if (node === undefined) throw new Error('a region has nodes');
      const stored = (): Buffer => readFileSync(join(node.dataFolder, 'data.mdb'));
      const before = stored();
      node.start();
      expect(await node.ended).toBe(1);
      expect(node.log).toContain(
        `format ${format} according to SKERRY, but this version of Skerry supports only formats 7 to 9`,
      );
      expect(node.log).toContain('See docs/upgrading.md');
      expect(stored().equals(before)).toBe(true);
    },
  );
});
