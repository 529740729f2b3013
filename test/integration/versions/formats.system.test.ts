import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { formatVersion, formatWithoutJournal } from '@skerry/storage-lmdb';
import { afterEach, describe, expect, test } from 'vitest';
import type { Release } from '../../faults/lib/builds.ts';
import { missing, type Kept } from '../../faults/lib/kept.ts';
import { Region } from '../../faults/lib/region.ts';
import { recordAgentDirectories } from './agent-directories.ts';
import { readJson, settings, unpack } from './folders.ts';
import { recordRelease } from './releases.ts';
import { recordLinkedRegions } from './linked-regions.ts';

let region: Region | null = null;

afterEach(async () => {
  await region?.stop();
  region?.remove();
  region = null;
});

/*
 * To add the fixtures of a release, list it in `test/faults/lib/builds.ts`, run this file with `SKERRY_RECORD_FIXTURE=VERSION`, and add
 * them to `folders.system.test.ts`, `linked-regions.system.test.ts` and `delivery.system.test.ts`. For a new format between releases, give a name such as `format-9-NAME`
 * instead, which records three regions of this version. `agent-VERSION` records the directories of this version's agent, for
 * `agent.system.test.ts`. Never record an existing fixture again to make a test pass.
 */
const wanted = process.env['SKERRY_RECORD_FIXTURE'] ?? '';
// The fixtures are committed, so this runs once for each of them.
test.runIf(wanted !== '')(
  'records the stored data of a release or format as a test fixture (skipped without SKERRY_RECORD_FIXTURE)',
  () => {
    if (wanted.startsWith('agent-')) return recordAgentDirectories(wanted);
    return wanted.startsWith('format-') ? recordLinkedRegions(wanted, null) : recordRelease(wanted as Release);
  },
  600_000,
);

/** Compatibility: data directories of every format, also of those that were never released. */
describe('data directories of earlier formats', { timeout: 120_000 }, () => {
  for (const [format, isDowngraded] of [
    [formatWithoutJournal, false],
    [8, false],
    [8, true],
    [formatVersion, false],
    [formatVersion, true],
  ] as const)
    test(
      `open with all their data if they have format ${format} (downgraded first: ${isDowngraded})`,
      // No release wrote format 8.
      { tags: isDowngraded || format === 8 ? 'slow' : [] },
      async () => {
        region = await Region.plan({ folder: unpack(`format-${format}`), settings });
        for (const node of region.nodes) {
          if (isDowngraded) {
            expect(await node.downgrade()).toBe(0);
            expect(readdirSync(node.dataFolder).filter((name) => name.startsWith('journal'))).toEqual([]);
            expect(node.log).toContain(`${node.dataFolder} has format 7`);
          }
          node.start();
        }
        await region.ready();
        const lost = await missing(region, readJson<Kept>(`format-${format}`, 'kept.json')).catch((error: unknown) => [
          String(error),
        ]);
        region.requireNoCrash();
        expect(lost).toEqual([]);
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
