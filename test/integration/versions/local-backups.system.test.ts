import { join } from 'node:path';
import { expect, test } from 'vitest';
import { outputIn } from '../../support/harness/in-process.ts';
import { inThisProcess } from '../../support/harness/in-this-process.ts';
import { fixturePath } from './folders.ts';
import { startRegion } from './regions.ts';

test.each(['release-0.8-local'])(
  'the local backups of %s merge and restore with their unreplicated and pending writes',
  async (fixture) => {
    const region = await startRegion({ nodes: 1, launcher: inThisProcess });
    const files = ['region-1.jsonl', 'region-2.jsonl'].map((name) => join(fixturePath(fixture), name));
    const merged = join(region.folder, 'merged.jsonl');
    // Two nodes of the first region were down.
    await outputIn(region, ['backup', 'merge', merged, ...files, '--allow-incomplete']);
    await outputIn(region, ['backup', 'restore', merged, '--as', 'new']);
    expect((await (await region.client()).list('')).entries).toMatchObject([
      { key: 'cart', view: { map: { milk: 1, tea: 2 } } },
      { key: 'orders', view: { total: 3n } },
      { key: 'pending', value: 'new' },
      { key: 'shared', value: 'old' },
      { key: 'unreplicated', value: 'new' },
    ]);
  },
);
