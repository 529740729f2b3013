import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { openStorage } from './index.ts';
import { temporaryFolder } from './testing/folders.ts';

it('creates its directory although another node creates their shared parent at the same moment', async () => {
  const parent = join(temporaryFolder(), 'lib');
  const { mkdirSync } = fs;
  const racing = vi.spyOn(fs, 'mkdirSync').mockImplementation((path, options) => {
    if (path === parent) mkdirSync(parent);
    return mkdirSync(path, options);
  });
  syncBuiltinESMExports();
  onTestFinished(() => {
    racing.mockRestore();
    syncBuiltinESMExports();
  });
  const events = { onFull: () => {}, onCorrupt: () => {}, onFailed: () => {} };
  await (await openStorage({ folder: join(parent, 'n1'), events })).close();
  expect(racing).toHaveBeenCalledWith(parent);
  expect(fs.readdirSync(join(parent, 'n1'))).toContain('SKERRY');
});
