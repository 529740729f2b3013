import { mkdirSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { temporaryDirectory } from '../../support/harness/cleanup.ts';
import { endpointOf, skerry, startRegion } from '../../support/harness/in-process.ts';

test('backup collect finds every node through one endpoint, names those that it misses, and never overwrites', async () => {
  const region = await startRegion(['a', 'b', 'c']);
  await region.set('a', 'k', 'v');
  const parent = temporaryDirectory();
  const collect = (name: string, ...flags: string[]): ReturnType<typeof skerry> =>
    skerry(endpointOf(region, 'a'), ['backup', 'collect', join(parent, name), ...flags]);
  const filesIn = (name: string): string[] =>
    readdirSync(join(parent, name), { recursive: true, encoding: 'utf8' }).toSorted();
  const nodeFiles = ['a', 'b', 'c'].map((node) => `nodes/region-1+${node}.jsonl`);

  mkdirSync(join(parent, 'all'));
  expect(await collect('all')).toMatchObject({
    code: 0,
    out: expect.stringMatching(/^saved 3 of 3 nodes.*\nmerged 1 key/),
    err: '',
  });
  expect(filesIn('all')).toEqual(['merged.jsonl', 'nodes', ...nodeFiles]);
  expect(filesIn('all').map((file) => statSync(join(parent, 'all', file)).mode & 0o077)).toEqual(Array(5).fill(0));
  expect(await collect('all')).toMatchObject({ code: 1, err: expect.stringContaining('is not empty') });

  expect(await collect("it's", '--without', 'no such')).toMatchObject({
    code: 1,
    err: expect.stringMatching(
      /no backup has the key.*\n.*skerry backup merge .*it'\\''s\/nodes'\/\*\.jsonl --without 'no such'\n$/,
    ),
  });
  expect(filesIn("it's")).toEqual(['nodes', ...nodeFiles]);

  await region.kill('c');
  expect(await collect('two')).toMatchObject({
    code: 4,
    out: expect.stringMatching(/^saved 2 of 3 nodes.*\nmerged 1 key/),
    err: expect.stringContaining('region-1/c was not saved: unreachable'),
  });
});
