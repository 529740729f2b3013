import { statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { largeValue } from '../../scenarios/lib/kept.ts';
import { settings, unpack } from './folders.ts';
import { startRegion } from './regions.ts';

test('data directories of format 8 compress the many large values that they get after the upgrade', async () => {
  const region = await startRegion({
    folder: unpack('format-8'),
    settings: { ...settings, journalFileBytes: 262_144 },
  });
  const db = await region.client();
  const value = largeValue.repeat(10);
  const count = 200;
  for (let index = 0; index < count; index++) await db.set(`large/${index}`, value);
  await region.settled();
  for (const { dataFolder } of region.nodes)
    expect(statSync(join(dataFolder, 'data.mdb')).size).toBeLessThan((count * value.length) / 2);
  expect((await db.get('large/0')).value).toBe(value);
});
