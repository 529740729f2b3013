// docs/operations.md says that compaction is safe to interrupt.
import { cpSync, existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { compactionFolderName, dataFileName } from '../../../packages/store/storage-lmdb/src/environment.ts';
import { compactFolder, openStorage } from '../../../packages/store/storage-lmdb/src/index.ts';
import { temporaryDirectory } from '../../support/harness/cleanup.ts';
import { Child, childPath, journalFileBytes } from './processes.ts';

const events = { onFull: () => {}, onCorrupt: () => {} };

function copyOf(folder: string): string {
  const copy = join(temporaryDirectory(), 'data');
  cpSync(folder, copy, { recursive: true });
  return copy;
}

async function contentsOf(folder: string): Promise<string[]> {
  const storage = await openStorage({ folder, events, journalFileBytes });
  const records = Array.from(
    storage.scan({ from: '', to: 'z' }),
    ({ key, value }) => `${key}=${Buffer.from(value).toString()}`,
  );
  await storage.close();
  return records;
}

test('a compaction that is killed before any of its file operations loses no write, and can be repeated', async () => {
  const crashed = join(temporaryDirectory(), 'data');
  await new Child(process.execPath, [childPath, 'crashing', crashed]).end();
  const written = await contentsOf(copyOf(crashed));
  expect(written).toContain('last=299');

  const stages = new Set<string>();
  for (let killAt = 1; ; killAt++) {
    const folder = copyOf(crashed);
    const inodeOfDatabase = (): number => statSync(join(folder, dataFileName)).ino;
    const oldInode = inodeOfDatabase();
    const child = new Child(process.execPath, [childPath, 'compacting', folder], { KILL_AT: String(killAt) });
    await child.end();
    if (child.lines.includes('compacted')) break;
    expect(child.process.signalCode).toBe('SIGKILL');
    const hasCopy = existsSync(join(folder, compactionFolderName, dataFileName));
    stages.add(inodeOfDatabase() === oldInode ? (hasCopy ? 'copying' : 'not begun') : 'replaced');

    expect(await contentsOf(copyOf(folder)), `killed at ${killAt}`).toEqual(written);
    await compactFolder(folder);
    expect(await contentsOf(folder), `killed at ${killAt}, and repeated`).toEqual(written);
  }
  expect([...stages]).toEqual(['not begun', 'copying', 'replaced']);
});
