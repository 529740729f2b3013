import { cpSync, existsSync, readdirSync, statSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { temporaryDirectory } from '../../support/harness/cleanup.ts';
import { skerryBin } from '../../support/harness/cli.ts';
import { warmCodeCache } from '../../support/harness/code-cache.ts';

test('a node saves its code cache when it stops, and its next start accepts that cache', async () => {
  const root = temporaryDirectory();
  const [bundle, cache] = [dirname(skerryBin), join(root, 'bundle', 'compiled')];
  cpSync(bundle, dirname(cache), { recursive: true, filter: (path) => path !== join(bundle, 'compiled') });
  symlinkSync(join(bundle, '..', '..', 'node_modules'), join(root, 'node_modules'));
  const options = { bin: join(root, 'bundle', 'skerry.cjs'), nodes: 1 };
  const saved = () => readdirSync(cache).map((name) => [name, statSync(join(cache, name)).ino]);
  await warmCodeCache(options);
  expect(existsSync(cache)).toBe(true);
  const first = saved();
  expect(first).toEqual([[expect.stringMatching(/^server-/), expect.any(Number)]]);
  await warmCodeCache(options);
  expect(saved()).toEqual(first);
});
