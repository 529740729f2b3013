import { chmodSync, chownSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { A, hostOf } from './testing/agent-host.ts';
import { directoryWarnings, type DirectoryUse } from './directory-warnings.ts';
import { VersionedDirectory } from './versioned-directory.ts';

async function warningsOf(path: string, use: DirectoryUse): Promise<string[]> {
  const options = { layout: use.layout, fileMode: 0o640, executable: [], decrypts: [], onCleanupError: () => {} };
  const directory = await VersionedDirectory.open(path, options);
  directory.close();
  return directoryWarnings(directory, use).map(({ kind }) => kind);
}

test('only a new directory that gets the link layout by default, and whose application must watch it, has a warning', async () => {
  const host = hostOf('link');
  const uses: DirectoryUse[] = [
    { isNotified: false },
    { isNotified: true },
    { isNotified: false, layout: 'link' },
    { isNotified: false, layout: 'volume' },
  ];
  const warnings = await Promise.all(uses.map((use, index) => warningsOf(join(host.root, `${index}`), use)));
  expect(warnings).toEqual([['layout'], [], [], []]);
  await host.start();
  await host.install(A);
  host.stop();
  expect(await warningsOf(host.dir, { isNotified: false })).toEqual([]);
});

test('a sticky --dir has a warning, and a subdirectory of it has none', async () => {
  const { dir } = hostOf('volume');
  const use = { isNotified: false, layout: 'volume' } as const;
  mkdirSync(dir);
  chmodSync(dir, 0o1777);
  expect([await warningsOf(dir, use), await warningsOf(join(dir, 'files'), use)]).toEqual([['sticky'], []]);
});

// Only root can give a directory away.
test.skipIf(process.geteuid?.() !== 0)(
  "a link in another user's sticky directory has a warning (skipped without root)",
  async () => {
    const { root, dir } = hostOf('link');
    chmodSync(root, 0o1777);
    expect(await warningsOf(dir, { isNotified: true })).toEqual([]);
    chownSync(root, 12_345, -1);
    expect(await warningsOf(dir, { isNotified: true })).toEqual(['sticky']);
  },
);
