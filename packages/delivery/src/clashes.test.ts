import { expect, test } from 'vitest';
import { apply } from './apply.ts';
import { findClashes } from './clashes.ts';
import { plan } from './plan.ts';
import { filesOf, MemoryStore } from './testing/memory-store.ts';

interface Case {
  readonly applied?: readonly string[];
  readonly written?: readonly string[];
  readonly files: readonly string[];
  readonly prune?: boolean;
  readonly drift?: 'keep' | 'overwrite';
}

test.each<[string, Case, string[]]>([
  ['a file becomes a directory', { applied: ['sites'], files: ['sites/one', 'sites/two'] }, ['sites']],
  ['a directory becomes a file', { applied: ['sites/eu/one'], files: ['sites'] }, ['sites']],
  ['the old key is pruned', { applied: ['sites'], files: ['sites/one'], prune: true }, []],
  ['a key that no apply wrote is in the way', { written: ['a/b'], files: ['a/b/c/d'], prune: true }, ['a/b']],
  ['both are unchanged files', { applied: ['a', 'a/b'], files: ['a', 'a/b'] }, ['a']],
  ['drift is kept', { applied: ['a'], written: ['a'], files: ['a/b'], prune: true, drift: 'keep' }, ['a']],
  ['drift is deleted', { applied: ['a'], written: ['a'], files: ['a/b'], prune: true, drift: 'overwrite' }, []],
  ['no file is involved', { written: ['a', 'a/b'], files: ['c'] }, []],
  ['names only begin alike', { applied: ['site'], files: ['sites/one', 'site.d/two'] }, []],
])('the clashes of files and directories are found when %s', async (_, input, expected) => {
  const { applied = [], written = [], files, prune = false, drift } = input;
  const store = new MemoryStore();
  const planOf = (paths: readonly string[]) =>
    plan(store.db, filesOf(paths.map((path) => [path, 'text'])), { prefix: 'shop/', prune });
  await apply(store.db, await planOf(applied), { allowMassDelete: true });
  for (const path of written) store.write(`shop/${path}`, 'hotfix');
  expect(findClashes(await planOf(files), drift).map(({ key }) => key)).toEqual(expected.map((path) => `shop/${path}`));
});
