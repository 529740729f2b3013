import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { binOf, whyNoBuilds } from '../../faults/lib/builds.ts';
import { missing, type Kept } from '../../faults/lib/kept.ts';
import type { RegionNode } from '../../faults/lib/region-node.ts';
import { Region, type RegionOptions } from '../../faults/lib/region.ts';
import { settings, unpack } from './folders.ts';
import { contentsOf, readJson } from './releases.ts';

function cleanedUp(region: Region): Region {
  onTestFinished(async () => {
    await region.stop();
    region.remove();
  });
  return region;
}

const start = async (options: RegionOptions): Promise<Region> => cleanedUp(await Region.start(options));

/** The hash of every file, except for the lock files. */
function filesOf({ dataFolder }: RegionNode): string[] {
  const hashOf = (name: string): string =>
    createHash('sha256')
      .update(readFileSync(join(dataFolder, name)))
      .digest('hex');
  const names = readdirSync(dataFolder).filter((name) => !/^LOCK|-lock$/.test(name));
  return names.map((name) => `${name} ${hashOf(name)}`);
}

/** Checks that the node is refused and its files are unchanged, and resolves to the features that were named. */
async function refusalOf(node: RegionNode): Promise<string[]> {
  const before = filesOf(node);
  expect(await node.downgrade()).toBe(1);
  expect(filesOf(node)).toEqual(before);
  expect(node.log).toContain('Nothing was changed');
  return node.log.match(/(?<=^ {2})\w+(?=: )/gm) ?? [];
}

describe('server --downgrade', { timeout: 120_000 }, () => {
  // Skipped where the release cannot be built, as in a shallow clone.
  test.skipIf(whyNoBuilds('0.2') !== null)('accepts an upgraded region, and 0.2 then has all its data', async () => {
    const bin = await binOf('0.2');
    const region = await start({ folder: unpack('release-0.2'), settings });
    const kept = readJson<Kept>('release-0.2', 'kept.json');
    expect(await missing(region, kept)).toEqual([]);
    const db = await region.client();
    await db.set('new/register', 'from 0.3', { message: 'needs history' });
    await db.boundedCounter('more/stock').take(1);
    await region.settled();
    const contents = await contentsOf(db);
    await region.stop();
    for (const node of region.nodes) {
      const before = filesOf(node);
      expect(await node.downgrade()).toBe(0);
      expect(node.log).toContain('is ready for version 0.2 and needed no conversion. Version 0.1 cannot open it');
      expect(filesOf(node)).toEqual(before);
      node.start({ bin });
    }
    await region.ready();
    await region.settled();
    for (const node of region.nodes) expect(await contentsOf(await region.pinned(node))).toEqual(contents);
    expect(await missing(region, kept)).toEqual([]);
  });

  test('names every feature that 0.2 cannot read', async () => {
    const region = cleanedUp(await Region.plan({ nodes: 1, folder: unpack('format-9-front-ends') }));
    expect(await refusalOf(region.node('n1'))).toEqual(['flags', 'lockRegions', 'revisions']);
  });

  test('finds an idempotency key that only the journal of a killed node has', async () => {
    const region = await start({ nodes: 1, settings: { history: false } });
    const node = region.node('n1');
    const url = `${node.clientUrl.replace('ws:', 'http:')}/v1/kv/k`;
    expect((await fetch(url, { method: 'PUT', body: 'v', headers: { 'Idempotency-Key': 'once' } })).ok).toBe(true);
    await node.kill();
    expect(await refusalOf(node)).toEqual(['idempotency']);
    node.start();
    await region.ready();
    expect((await (await region.client()).get('k')).value).toBe('v');
  });
});
