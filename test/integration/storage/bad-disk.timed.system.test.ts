import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';
import { expectTimeBelow } from '../../support/timing.ts';
import { openStorage } from '../../../packages/store/storage-lmdb/src/index.ts';
import { HangingDisks } from '../../scenarios/lib/hanging-disk.ts';
import { Child, childPath, hasCommand } from './processes.ts';

const events = { onFull: () => {}, onCorrupt: () => {} };
let folder = '';
beforeEach(async () => {
  folder = createTestDirectory('storage');
  const storage = await openStorage({ folder: join(folder, 'node'), events });
  await storage.submit([{ key: 'kept', value: new Uint8Array([1]) }]);
  await storage.close();
});
afterEach(() => removeTestDirectory(folder));

describe.skipIf(!hasCommand('fiu-run'))('a sync that fails with EIO (skipped without fiu-run)', () => {
  it('rejects this batch and all later ones, keeps them invisible, and causes no unhandled rejection', async () => {
    // Records of the journal are written and synced by one call. failinfo is the errno: 5 is EIO.
    const faults = 'enable name=posix/io/rw/pwritev,failinfo=5';
    const child = new Child('fiu-run', [
      '-x',
      '-c',
      faults,
      process.execPath,
      childPath,
      'failing',
      join(folder, 'node'),
    ]);
    await child.end();
    const rejected = ['a', 'b', 'c', 'd'].map((key) => `${key} StorageFailedError`);
    expect(child.lines).toEqual([...rejected, 'visible false', 'end']);
    const storage = await openStorage({ folder: join(folder, 'node'), events });
    expect([...storage.scan({ from: '', to: 'z' })].map((record) => record.key)).toEqual(['kept']);
    await storage.close();
  });
});

describe.skipIf(!hasCommand('cc'))('a sync that hangs (skipped without a C compiler)', () => {
  it('does not block the event loop, leaves the batch pending and invisible, and reports how long it has been pending', async () => {
    const env = HangingDisks.build(folder)?.env('node') ?? {};
    const hangFile = env['HANG_FILE'] ?? '';
    const child = new Child(process.execPath, [childPath, 'hanging', join(folder, 'node')], env);
    await child.end();
    rmSync(hangFile, { force: true });
    expect(child.lines).toHaveLength(2);
    const [during, after] = child.lines.map((line) => JSON.parse(line) as Record<string, number | boolean>);
    expect(during).toMatchObject({ resolved: false, visible: false, before: true });
    expect(during?.['pendingMs']).toBeGreaterThanOrEqual(400);
    expectTimeBelow(Number(during?.['blockedMs']), 100);
    expect(during?.['turns']).toBeGreaterThan(50);
    expect(after).toEqual({ resolved: true, pendingMs: 0, visible: true });
    expect(existsSync(hangFile)).toBe(false);
  });
});
