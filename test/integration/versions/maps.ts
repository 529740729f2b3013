// The fixtures `*-maps`: a node with maps, its backup and its export.
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { withRegion, type RegionOptions } from '../../support/harness/region.ts';
import { deadlineMs } from './expiry.ts';
import { fixturePath, pack, runCli } from './folders.ts';
import { binOfVersion, librariesOf, type Version } from './service.ts';

export const mapsRegion: RegionOptions = { nodes: 1, settings: { partitions: 1, journalFileBytes: 65_536 } };

export async function recordMaps(fixture: string, version: Version): Promise<void> {
  const directory = fixturePath(fixture);
  mkdirSync(directory);
  const [bin, { connect }] = [await binOfVersion(version), await librariesOf(version)];
  await withRegion({ ...mapsRegion, bin, connect }, async (region) => {
    await runCli(bin, region, ['upgrade', 'finalize']);
    const db = await region.client();
    await db.map('cart').update({ tea: 2 }, { expiresAtMs: deadlineMs });
    await db.map('deleted').update({ a: 1 });
    await db.delete('deleted');
    await db.map('empty').update({});
    await db.map('user').update({ ['__proto__']: [1], name: 'Ana', plan: 'free', coupon: 'A' });
    await db.map('user').update({ plan: { tier: 'pro' } }, { consistent: false });
    await db.map('user').remove('coupon');
    await runCli(bin, region, ['backup', 'save', join(directory, 'backup.jsonl')]);
    await runCli(bin, region, ['kv', 'export', join(directory, 'export.jsonl'), '--format', 'jsonl']);
    await region.stop();
    pack(region, fixture);
  });
}
