import type { Client, HistoryPage } from '@skerry/client';
import { describe, expect, test } from 'vitest';
import { missing, type Kept } from '../../scenarios/lib/kept.ts';
import { inThisProcess } from '../../support/harness/in-this-process.ts';
import { readJson, settings, unpack } from './folders.ts';
import { startRegion } from './regions.ts';

async function valuesOf(db: Client, key: string): Promise<(string | null)[]> {
  const values: (string | null)[] = [];
  for (let before: { before?: string } | null = {}; before !== null;) {
    const { entries, next }: HistoryPage = await db.history(key, before);
    values.push(...entries.map(({ value = null }) => value));
    before = next === null ? null : { before: next };
  }
  return values;
}

describe('history', { timeout: 120_000 }, () => {
  test.each(['0.1', '0.2'])('can be enabled under load on the data of version %s', async (release) => {
    const fixture = `release-${release}`;
    const region = await startRegion({ folder: unpack(fixture), settings, launcher: inThisProcess });
    const db = await region.client();
    expect((await db.historyStatus()).enabled).toBe(false);
    const written: string[] = [];
    let left = Number.POSITIVE_INFINITY;
    const write = async (): Promise<void> => {
      const value = `${written.length}`;
      await db.set('load', value);
      written.unshift(value);
    };
    await write();
    const load = (async () => {
      while (left-- > 0) await write();
    })();
    expect((await db.setHistory(true)).enabled).toBe(true);
    left = 20;
    await load;
    const listed = await valuesOf(db, 'load');
    expect(listed.length).toBeGreaterThan(20);
    expect(listed).toEqual(written.slice(0, listed.length));

    await db.set('kept/register-4', 'mistake');
    expect((await db.rollback('kept/register-4')).changes).toMatchObject([{ to: 'swapped' }]);
    expect(await missing(region, readJson<Kept>(fixture, 'kept.json'))).toEqual([]);
    region.requireNoCrash();
  });

  // `counted` was set to 0 to 199. `purged` was set twice, purged and deleted.
  test('in its first stored format stays readable', async () => {
    const region = await startRegion({
      nodes: 1,
      settings: { partitions: 1, journalFileBytes: 65_536 },
      folder: unpack('format-9-history'),
      launcher: inThisProcess,
    });
    const db = await region.client();
    const counted = Array.from({ length: 200 }, (_, i) => `${i}`);
    expect(await valuesOf(db, 'counted')).toEqual(counted.toReversed());
    expect((await db.get('counted', { revision: 5 })).value).toBe('3');
    expect((await db.history('purged')).entries).toMatchObject([
      { deleted: true },
      { value: 'public', message: 'PUBLIC' },
      { purged: true },
    ]);
  });
});
