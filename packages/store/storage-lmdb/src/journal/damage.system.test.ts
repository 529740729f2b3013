import { copyFileSync, existsSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { StorageCorruptError, type StorageWrite } from '@skerry/replica';
import type { FolderStorage } from '../lmdb-storage.ts';
import { canDowngrade } from '../downgrade.ts';
import { openStorage } from '../open-storage.ts';
import { RecordedEvents, temporaryFolder } from '../testing/folders.ts';
import { openTree } from '../testing/trees.ts';
import { pageBytes } from './format.ts';

const journalFileBytes = 8 * pageBytes;
/** Each such write occupies one page. A file holds six, in addition to its header page and its end record. */
const put = (number: number, bytes = 1): StorageWrite => ({
  key: `k${number}`,
  value: new Uint8Array(bytes).fill(number),
});

const open = (folder: string): Promise<FolderStorage> =>
  openStorage({ folder, events: new RecordedEvents(), journalFileBytes, verify: { budgetMs: 0 } });

async function fill(storage: FolderStorage, from: number, to: number): Promise<void> {
  for (let number = from; number <= to; number++) await storage.submit([put(number)]);
}

/**
 * Creates a directory with `count` batches. Closing changes nothing on disk, so the result is the same as after a kill.
 */
async function folderOf(count: number): Promise<string> {
  const folder = join(temporaryFolder(), 'node');
  const storage = await open(folder);
  await fill(storage, 1, count);
  await storage.close();
  return folder;
}

/** Returns the number of records in the directory or, if it is corrupt, the location of the corruption. */
async function found(folder: string): Promise<number | string> {
  try {
    const storage = await open(folder);
    const { length } = [...storage.scan({ from: 'k', to: 'l' })];
    await storage.close();
    return length;
  } catch (error) {
    if (error instanceof StorageCorruptError) return error.where;
    throw error;
  }
}

function change(folder: string, file: number, edit: (content: Buffer) => void): void {
  const path = join(folder, `journal-${file}`);
  const content = readFileSync(path);
  edit(content);
  writeFileSync(path, content);
}

const flip = (at: number) => (content: Buffer) => void content.writeUInt8(content.readUInt8(at) ^ 1, at);

describe('journal recovery', () => {
  it('accepts an undamaged journal', async () => {
    expect([await found(await folderOf(3)), await found(await folderOf(20))]).toEqual([3, 20]);
  });

  it('reports the newest file if it is zeroed, missing, or copied from another data directory', async () => {
    for (const count of [3, 6, 9]) {
      const folder = await folderOf(count);
      const newest = count > 6 ? 2 : 1;
      const path = join(folder, `journal-${newest}`);
      const whole = readFileSync(path);
      writeFileSync(path, Buffer.alloc(whole.length));
      expect(await found(folder)).toBe(`journal-${newest}, byte 0`);
      copyFileSync(join(await folderOf(count), `journal-${newest}`), path);
      expect(await found(folder)).toBe(`journal-${newest}, byte 0`);
      rmSync(path);
      expect(await found(folder)).toBe(`journal-${newest}`);
      writeFileSync(path, whole);
      expect(await found(folder)).toBe(count);
    }
  });

  it('reports corruption if the last two records are damaged, because a crash can tear only one', async () => {
    const folder = await folderOf(3);
    change(folder, 1, flip(2 * pageBytes + 45));
    change(folder, 1, flip(3 * pageBytes + 45));
    expect(await found(folder)).toBe(`journal-1, byte ${2 * pageBytes}`);
  });

  it('reports corruption if two files have swapped names', async () => {
    const folder = await folderOf(6);
    const [one, two, aside] = [join(folder, 'journal-1'), join(folder, 'journal-2'), join(folder, 'aside')];
    renameSync(one, aside);
    renameSync(two, one);
    renameSync(aside, two);
    expect(await found(folder)).toBe('journal-1, byte 0');
  });

  it('reports a database that predates the journal, and deletes no journal data', async () => {
    const folder = join(temporaryFolder(), 'node');
    await (await openTree({ folder, events: new RecordedEvents() })).close();
    const older = readFileSync(join(folder, 'data.mdb'));
    const storage = await open(folder);
    await fill(storage, 1, 3);
    await storage.close();
    const newer = readFileSync(join(folder, 'data.mdb'));
    writeFileSync(join(folder, 'data.mdb'), older);
    rmSync(join(folder, 'data.mdb-lock'));
    expect(await found(folder)).toBe('data.mdb and journal-1');
    await expect(canDowngrade(folder)).rejects.toBeInstanceOf(StorageCorruptError);
    writeFileSync(join(folder, 'data.mdb'), newer);
    rmSync(join(folder, 'data.mdb-lock'));
    expect(await found(folder)).toBe(3);
  });

  it('recovers all records or reports corruption when a bit flips in the transaction ID of a meta page', async () => {
    const transactionAt = 152;
    for (const page of [0, 1]) {
      const folder = await folderOf(3);
      const tree = readFileSync(join(folder, 'data.mdb'));
      tree.writeUInt8(tree.readUInt8(page * pageBytes + transactionAt) ^ 2, page * pageBytes + transactionAt);
      writeFileSync(join(folder, 'data.mdb'), tree);
      expect(String(await found(folder))).toMatch(/^(3$|data\.mdb)/);
    }
  });

  it('reports a missing file if the database is an old copy that needs deleted journal files', async () => {
    for (const before of [0, 3]) {
      const folder = await folderOf(before);
      const older = readFileSync(join(folder, 'data.mdb'));
      const storage = await open(folder);
      // This batch is larger than a journal file.
      await storage.submit([put(100, 3 * journalFileBytes)]);
      await fill(storage, 101, 130);
      await expect.poll(() => existsSync(join(folder, 'journal-1')), { timeout: 10_000 }).toBe(false);
      await storage.close();
      expect(await found(folder)).toBe(before + 31);
      writeFileSync(join(folder, 'data.mdb'), older);
      rmSync(join(folder, 'data.mdb-lock'));
      expect(await found(folder)).toBe('journal-1');
    }
  });
});

it('discarding a corrupt last record as a torn write leaves all earlier batches complete', async () => {
  const folder = join(temporaryFolder(), 'node');
  const storage = await open(folder);
  await storage.submit([put(1), put(2)]);
  await fill(storage, 3, 13);
  await storage.submit([{ key: 'k1', value: new Uint8Array([99]) }]);
  // Wait until the first file is checkpointed. The newest value of k1 is still only in the journal.
  await expect.poll(() => existsSync(join(folder, 'journal-1')), { timeout: 10_000 }).toBe(false);
  await storage.close();
  change(folder, 3, (content) => content.fill(0, pageBytes, 2 * pageBytes));
  const again = await open(folder);
  expect(['k1', 'k2', 'k13'].map((key) => again.get(key)?.[0])).toEqual([1, 2, 13]);
  await again.close();
});

it('a journal file that a crash left unfinished is removed at the next start', async () => {
  const folder = await folderOf(3);
  writeFileSync(join(folder, 'journal-9.new'), Buffer.alloc(pageBytes));
  expect(await found(folder)).toBe(3);
  expect(existsSync(join(folder, 'journal-9.new'))).toBe(false);
});
