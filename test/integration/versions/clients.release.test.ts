import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { binOf, loadConnect, previousRelease, whyNoBuilds } from '../../support/harness/builds.ts';
import { skerryBin } from '../../support/harness/cli.ts';
import { TwoRegions } from '../region/two-regions.ts';
import { runCli } from './folders.ts';
import { startRegion } from './regions.ts';

const local = { consistent: false } as const;
const keysOf = (prefix: string): string[] => Array.from({ length: 8 }, (_, at) => `${prefix}${at}`);
const noBuilds = whyNoBuilds(previousRelease);

// Skipped where the release cannot be built, as in a shallow clone.
describe.skipIf(noBuilds !== null)(
  'against nodes of this version that forward requests (skipped without the git history)',
  { timeout: 300_000 },
  () => {
    let regions: TwoRegions;
    beforeAll(async () => {
      regions = await TwoRegions.start(true);
    });
    afterAll(() => regions.stop());

    test('a client of the previous release reads its own writes, and is told when it is behind', async () => {
      const open = await loadConnect(previousRelease);
      const prefix = 'shop/';
      const keys = keysOf(prefix);
      const west = await regions.client('west', {}, open);
      for (const key of keys) {
        await west.set(key, 'first');
        await west.set(key, 'old', local);
        expect(await west.get(key, local)).toMatchObject({ value: 'old' });
        expect(await west.swap(key, 'other', 'first')).toMatchObject({ outcome: 'refused', value: 'old' });
      }
      await regions.link('cut');
      const east = await regions.client('east', {}, open);
      for (const key of keys) await east.set(key, 'new');
      const db = await regions.client('west', { token: east.token(), timing: { catchUpMs: 100 } }, open);
      for (const key of keys) expect(await db.get(key)).toMatchObject({ value: 'old', behind: true });
      expect(await db.list(prefix, local)).toMatchObject({ behind: true, entries: { length: keys.length } });
      expect(await db.txn({ then: [{ get: keys[0]! }] })).toMatchObject({ results: [{ value: 'old' }] });
      expect(await db.conflicts(prefix)).toHaveProperty('entries');
      const waiting = keys.map((key) => db.get(key, { catchUpMs: 60_000 }));
      await regions.link('heal');
      for (const response of await Promise.all(waiting))
        expect([response.value, response.behind]).toEqual(['new', undefined]);
      const watched = new Map<string, unknown>();
      for await (const { events, reset } of db.watch(prefix, { prefix: true, cursor: '' })) {
        for (const { key, value } of events) watched.set(key, value);
        if (reset === 'last') break;
      }
      expect(Object.fromEntries(watched)).toEqual(Object.fromEntries(keys.map((key) => [key, 'new'])));
    });
  },
);

// Skipped where the release cannot be built, as in a shallow clone.
test.skipIf(noBuilds !== null)(
  'the CLI of the previous release reads, writes, shows the status and saves a backup on a finalized node (skipped without the git history)',
  async () => {
    const [bin, region] = [await binOf(previousRelease), await startRegion({ nodes: 1 })];
    const run = (line: string): Promise<string> => runCli(bin, region, line.split(' '));
    await runCli(skerryBin, region, ['upgrade', 'finalize']);
    await run('kv set shop/mode fast');
    expect((await (await region.client()).get('shop/mode')).value).toBe('fast');
    expect((await run('kv get shop/mode')).trim()).toBe('fast');
    expect(await run('kv ls shop/')).toContain('shop/mode');
    expect(await run('status')).toContain('leader');
    const backup = join(region.folder, 'backup.jsonl');
    await run(`backup save ${backup}`);
    await run('kv set shop/mode slow');
    await runCli(skerryBin, region, ['backup', 'restore', backup, '--mode', 'rewind', '--yes']);
    expect((await run('kv get shop/mode')).trim()).toBe('fast');
  },
);
