// The fixture `format-9-maps`: a node with maps, its backup and its export.
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { outputIn } from '../../support/harness/in-process.ts';
import { withRegion, type RegionOptions } from '../../support/harness/region.ts';
import { deadlineMs } from './expiry.ts';
import { fixturePath, pack } from './folders.ts';

export const mapsRegion: RegionOptions = { nodes: 1, settings: { partitions: 1, journalFileBytes: 65_536 } };

export async function recordMaps(fixture: string): Promise<void> {
  const directory = fixturePath(fixture);
  mkdirSync(directory);
  await withRegion(mapsRegion, async (region) => {
    await outputIn(region, ['upgrade', 'finalize']);
    const db = await region.client();
    await db.map('cart').update({ tea: 2 }, { expiresAtMs: deadlineMs });
    await db.map('deleted').update({ a: 1 });
    await db.delete('deleted');
    await db.map('empty').update({});
    await db.map('user').update({ ['__proto__']: [1], name: 'Ana', plan: 'free', coupon: 'A' });
    await db.map('user').update({ plan: { tier: 'pro' } }, { consistent: false });
    await db.map('user').remove('coupon');
    await outputIn(region, ['backup', 'save', join(directory, 'backup.jsonl')]);
    await outputIn(region, ['kv', 'export', join(directory, 'export.jsonl'), '--format', 'jsonl']);
    await region.stop();
    pack(region, fixture);
  });
}
