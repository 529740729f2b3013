import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { leaseProblems } from '../../scenarios/lib/kept-extras.ts';
import { missing, type Kept } from '../../scenarios/lib/kept.ts';
import { thisVersion } from '../../support/harness/builds.ts';
import { outputIn } from '../../support/harness/in-process.ts';
import { inThisProcess } from '../../support/harness/in-this-process.ts';
import type { Region, RegionOptions } from '../../support/harness/region.ts';
import { contentsOf, expectContents, type Contents } from './contents.ts';
import { fixturePath, readJson, releasesFrom, settings, unpack } from './folders.ts';
import { expectClusterVersion, floor, startRegion } from './regions.ts';
import { accessRegion, type Tokens } from './releases.ts';

const open = (fixture: string, options: RegionOptions): Promise<Region> =>
  startRegion({ ...options, folder: unpack(fixture), launcher: inThisProcess });

/** Compatibility: the stored data of every release keeps working. `formats.system.test.ts` explains how to add a release. */
describe('stored data', { timeout: 120_000 }, () => {
  test.each(releasesFrom('0.1'))(
    'of version %s opens at the floor with all its content on every node, keeps it when it is finalized, and takes new writes',
    async (release) => {
      const partitions = release === '0.1' ? 2 : 4;
      const fixture = `release-${release}`;
      const kept = readJson<Kept>(fixture, 'kept.json');
      const region = await open(fixture, { settings });
      expect(await missing(region, kept)).toEqual([]);
      for (const status of await region.settled()) expect(status.partitions).toHaveLength(partitions);
      await expectClusterVersion(region.nodes, floor);
      await expectContents(region, fixture);
      await region.nodes[0]?.order('/admin/upgrade', { finalize: true });
      await expectClusterVersion(region.nodes, thisVersion);
      await expectContents(region, fixture);
      expect(await leaseProblems(region)).toEqual([]);
      const db = await region.client();
      await db.set('kept/promoted', 'again');
      expect((await db.get('kept/promoted')).value).toBe('again');
      expect((await db.counter('kept/counter').add(1)).value).toBe(6n);
      region.requireNoCrash();
    },
  );

  test.each(releasesFrom('0.2'))(
    'of version %s keeps its roles and tokens in force, and its backup restores every value',
    async (release) => {
      const fixture = `release-${release}-access`;
      const tokens = readJson<Tokens>(fixture, 'tokens.json');
      const region = await open(fixture, accessRegion);
      const asAdmin = (...args: string[]): Promise<string> =>
        outputIn(region, [...args, '--access-token', tokens.admin, '--output', 'json']);
      const connect = (accessToken: string) => region.client(region.nodes, { accessToken });
      expect(JSON.parse(await asAdmin('access', 'ls'))).toMatchObject(readJson<object>(fixture, 'access.json'));

      await asAdmin('backup', 'restore', join(fixturePath(`release-${release}`), 'backup.jsonl'), '--as', 'new');
      // A restore makes new writes, and leaves out keys that are attached to a lease.
      const saved = readJson<Contents>(`release-${release}`, 'contents.json').keys.filter(
        ({ key }) => key !== 'more/leased',
      );
      expect(valuesOf((await contentsOf(await connect(tokens.admin))).keys)).toEqual(valuesOf(saved));

      const reader = await connect(tokens.reader);
      expect((await reader.get('kept/register-4')).value).toBe('swapped');
      await expect(reader.get('more/empty')).rejects.toMatchObject({ code: 'FORBIDDEN' });
      await expect(reader.set('kept/register-4', 'changed')).rejects.toMatchObject({ code: 'FORBIDDEN' });
      const revoked = await fetch(`${region.nodes[0]?.adminUrl}/status`, {
        headers: { authorization: `Bearer ${tokens.revoked}` },
      });
      expect(revoked.status).toBe(401);
    },
  );
});

/** Leaves out what a restore may change: versions, causal contexts, and how a document's changes are divided into chunks. */
function valuesOf(keys: Contents['keys']): unknown {
  const text = JSON.stringify(keys, (name, value: unknown) => {
    if (name === 'version' || name === 'context') return undefined;
    return name === 'chunks' ? (value as { hex: string }[]).map(({ hex }) => hex).join('') : value;
  });
  return JSON.parse(text);
}
