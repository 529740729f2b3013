import { expect, test } from 'vitest';
import { inThisProcess } from '../../support/harness/in-this-process.ts';
import { expectContents } from './contents.ts';
import { unpack } from './folders.ts';
import { expectUnappliedLog, killedRegion } from './killed.ts';
import { expectClusterVersion, floor, startRegion } from './regions.ts';

test.each(['release-0.8-killed', 'release-0.8-killed-unfinalized'])(
  'the nodes of %s apply the acknowledged writes that are only in their logs, each once',
  async (fixture) => {
    // The check repairs the storage that it opens, so it has a copy of its own.
    const copy = unpack(fixture);
    for (const node of ['n1', 'n2', 'n3']) await expectUnappliedLog(`${copy}/${node}`);

    const region = await startRegion({ ...killedRegion, folder: unpack(fixture), launcher: inThisProcess });
    await expectClusterVersion(region.nodes, floor);
    await expectContents(region, fixture);
    const db = await region.client();
    const values = await Promise.all(['unapplied/register', 'deleted', 'swapped'].map((key) => db.get(key)));
    expect(values.map(({ value }) => value)).toEqual(['v', null, 'new']);
    expect((await db.counter('applied/counter').add(1)).value).toBe(8n);
    region.requireNoCrash();
  },
);
