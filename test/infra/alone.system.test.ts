import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { alone } from '../../infra/lib/alone.mjs';
import { createTestDirectory, removeTestDirectory } from '../support/directories.mjs';

test('the build lock admits one build at a time, and recovers from a killed build', async () => {
  const folder = createTestDirectory('alone');
  const said = vi.spyOn(console, 'error').mockImplementation(() => {});
  try {
    const file = join(folder, 'dist', '.building');
    let running = 0;
    let most = 0;
    const build = (): Promise<void> =>
      alone(async () => {
        most = Math.max(most, ++running);
        await new Promise((resolve) => setImmediate(resolve));
        running--;
      }, file);
    await build();
    // The largest number of a process, which none has.
    writeFileSync(file, String(2 ** 31 - 1));
    await Promise.all([build(), build(), build()]);
    expect(most).toBe(1);
    expect(existsSync(file)).toBe(false);
    await expect(alone(() => Promise.reject(new Error('broken')), file)).rejects.toThrow('broken');
    expect(existsSync(file)).toBe(false);
    expect(said).toHaveBeenCalledWith('Waiting for another build of this checkout…');
  } finally {
    said.mockRestore();
    removeTestDirectory(folder);
  }
});
