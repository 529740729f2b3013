import { expect, test } from 'vitest';
import { apply } from './apply.ts';
import { findClashes } from './clashes.ts';
import { plan } from './plan.ts';
import { connectToNewNode } from './testing/clients.ts';
import { filesOf } from './testing/files.ts';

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
  ['a file is encrypted, and its plain key stays', { applied: ['db.yaml'], files: ['db.sops.yaml'] }, ['db.yaml']],
  ['the plain key is pruned', { applied: ['db.yaml'], files: ['db.sops.yaml'], prune: true }, []],
  ['an encrypted key that no apply wrote is in the way', { written: ['key.age'], files: ['key'] }, ['key']],
  ['two encrypted files have one plain name', { files: ['a.sops.env', 'a.env.age'] }, ['a.env']],
  ['the twins are in different layers, or have no file', { written: ['k', 'k.age', 'x/a'], files: ['y/a.age'] }, []],
  ['names only begin alike', { applied: ['site'], files: ['sites/one', 'site.d/two'] }, []],
])('the clashes of names are found when %s', async (_, input, expected) => {
  const { applied = [], written = [], files, prune = false, drift } = input;
  const db = await connectToNewNode();
  const planOf = (paths: readonly string[]) =>
    plan(db, filesOf(paths.map((path) => [path, 'text'])), { prefix: 'shop/', prune });
  await apply(db, await planOf(applied), { allowMassDelete: true });
  for (const path of written) await db.set(`shop/${path}`, 'hotfix');
  expect(findClashes(await planOf(files), drift).map(({ key }) => key)).toEqual(expected.map((path) => `shop/${path}`));
});
