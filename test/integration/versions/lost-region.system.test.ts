import { join } from 'node:path';
import { expect, test } from 'vitest';
import { inThisProcess } from '../../support/harness/in-this-process.ts';
import { readJson, unpack } from './folders.ts';
import { discarded, survivingRegion, type Sessions } from './lost-region.ts';
import { startRegion } from './regions.ts';
import { storedPartition } from './stored-partition.ts';

test.each(['release-0.6-discarded', 'release-0.7-discarded', 'release-0.8-discarded'])(
  'the region of %s reports the loss to a session that saw its discarded entry, before and after finalizing',
  async (fixture) => {
    const folder = unpack(fixture);
    const { header } = await storedPartition(join(folder, 'region-2-1'), discarded.partition);
    expect(header.discardedFrom?.size).toBe(1);

    const region = await startRegion({ ...survivingRegion, folder, launcher: inThisProcess });
    const { before, after } = readJson<Sessions>(fixture, 'recorded.json');
    const read = async (token: string): Promise<string> => {
      const warnings: string[] = [];
      const onWarning = (message: string) => warnings.push(message);
      const db = await region.client(region.nodes, { token, timing: { catchUpMs: 100 }, onWarning });
      const first = await db.get(discarded.key);
      if (first.behind === true) await expect.poll(() => warnings).toEqual([expect.stringContaining('were lost')]);
      expect((await db.get(discarded.key)).behind).toBeUndefined();
      return `${first.value}, ${warnings.length} lost`;
    };
    expect([await read(before), await read(after)]).toEqual(['old, 0 lost', 'old, 1 lost']);
    await region.nodes[0]?.order('/admin/upgrade', { finalize: true });
    expect([await read(before), await read(after)]).toEqual(['old, 0 lost', 'old, 1 lost']);
    expect((await (await region.client()).conflicts(discarded.key)).entries).toMatchObject([
      { loser: { value: 'new' } },
    ]);
  },
);
