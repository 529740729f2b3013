import { closeSync, openSync, readFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { StorageCorruptError, type StorageReader } from '@skerry/replica';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { dataFileName } from './environment.ts';
import type { FolderStorage } from './lmdb-storage.ts';
import { openFolder } from './open-folder.ts';
import { treeOf } from './open-storage.ts';
import { RecordedEvents, temporaryFolder } from './testing/folders.ts';
import { openTree } from './testing/trees.ts';

const pageBytes = 4_096;
const value = new Uint8Array(200);
/** A key of 15 characters is stored with 16 bytes, so one flipped bit can make its length 0. */
const key = (i: number): string => `kv/${String(2 * i).padStart(12, '0')}`;
const keys = Array.from({ length: 60 }, (_, i) => key(i));

async function filledFolder(): Promise<string> {
  const folder = temporaryFolder();
  const storage = await openTree({ folder, events: new RecordedEvents() });
  await storage.submit(keys.map((one) => ({ key: one, value })));
  await storage.close();
  return folder;
}

/** Also counts the cursors that the storage opens, which cost ten times as much as a lookup. */
function open(folder: string, budgetMs: number): Promise<{ storage: FolderStorage; cursors: () => number }> {
  const options = { folder, events: new RecordedEvents(), verify: { budgetMs } };
  return openFolder(options, async (opened) => {
    const getRange = vi.spyOn(opened.environment, 'getRange');
    const storage = treeOf(opened, options);
    onTestFinished(() => storage.close());
    return { storage, cursors: () => getRange.mock.calls.length };
  });
}

/** Every copy of a key in the file, also as a separator in the branch page. */
function offsetsOf(data: Buffer, text: string): number[] {
  const offsets = [];
  for (let at = data.indexOf(text); at !== -1; at = data.indexOf(text, at + 1)) offsets.push(at);
  return offsets;
}

/** Returns the reads that gave a wrong result instead of an error. */
function wrongReads(reader: StorageReader, around: number): string[] {
  const wrong: string[] = [];
  const check = (what: string, isRight: () => boolean): void => {
    try {
      if (!isRight()) wrong.push(what);
    } catch (error) {
      if (!(error instanceof StorageCorruptError)) throw error;
    }
  };
  for (const one of keys) check(`get ${one}`, () => reader.get(one) !== undefined);
  for (const [from, to] of [
    [around - 2, around],
    [around - 1, around + 1],
    [around, around + 1],
    [around + 1, around + 3],
  ] as const)
    for (const reverse of [false, true])
      check(`scan ${from} to ${to}, reverse: ${reverse}`, () => {
        const found = Array.from(reader.scan({ from: key(from), to: key(to), reverse }), (record) => record.key);
        return (reverse ? found.toReversed() : found).join() === keys.slice(from, to).join();
      });
  return wrong;
}

describe('a flipped bit in a stored key', () => {
  it.each([
    ['after the startup check has verified it', 60_000],
    ['that no check has verified yet', 0],
  ])('%s never hides a record from a get or a scan', async (_, budgetMs) => {
    const folder = await filledFolder();
    const path = join(folder, dataFileName);
    const data = readFileSync(path);
    const { storage } = await open(folder, budgetMs);
    const view = storage.view();
    // LMDB maps the file, so it sees this damage at once.
    const file = openSync(path, 'r+');
    onTestFinished(() => closeSync(file));
    const separator = keys.findLastIndex((one) => offsetsOf(data, one).some((at) => isInBranch(data, at)));
    expect(separator).toBeGreaterThan(2);

    const wrong = [];
    for (const index of [separator - 1, separator, separator - 4, keys.length - 1])
      for (const start of offsetsOf(data, key(index)))
        // The low byte of the key's length, its namespace, and its last two characters.
        for (const at of [start - 3, start - 1, start + 13, start + 14])
          for (const bit of [0, 1, 2, 4]) {
            writeSync(file, Uint8Array.of((data[at] as number) ^ (1 << bit)), 0, 1, at);
            const reads = [...wrongReads(storage, index), ...wrongReads(view, index)];
            wrong.push(...reads.map((read) => `key ${index}, byte ${at - start}, bit ${bit}: ${read}`));
            writeSync(file, data, at, 1, at);
          }
    expect(wrong.slice(0, 10)).toEqual([]);
  });
});

function isInBranch(data: Buffer, offset: number): boolean {
  return data.readUInt16LE(offset - (offset % pageBytes) + 18) === 1;
}

describe('a read of a missing key', () => {
  const readMissing = (storage: FolderStorage, suffix: string): unknown[] =>
    keys.flatMap((one) => storage.get(one + suffix) ?? []);
  const finishScrub = (storage: FolderStorage): void => {
    while (!storage.scrub({ budgetMs: 0 }).wrapped);
  };

  it('needs no cursor once the startup check or the scrub has seen all keys', async () => {
    const folder = await filledFolder();
    for (const budgetMs of [60_000, 0]) {
      const { storage, cursors } = await open(folder, budgetMs);
      if (budgetMs === 0) finishScrub(storage);
      const before = cursors();
      expect(readMissing(storage, 'x')).toEqual([]);
      expect(cursors() - before).toBe(0);
      expect(keys.filter((one) => storage.get(one) === undefined)).toEqual([]);
      await storage.close();
    }
  });

  it('does not hide a key that is written later, or while the scrub starts a pass', async () => {
    const { storage } = await open(await filledFolder(), 60_000);
    for (const one of keys.slice(0, 5)) {
      await storage.submit([{ key: one, value: null }]);
      finishScrub(storage);
      expect(storage.get(one)).toBeUndefined();
      const written = storage.submit([{ key: one, value }]);
      await Promise.resolve();
      finishScrub(storage);
      await written;
      expect(storage.get(one)).toEqual(value);
    }
  });

  it('verifies the neighbors of a deleted key once, until the next commit', async () => {
    const { storage, cursors } = await open(await filledFolder(), 60_000);
    await storage.submit([{ key: key(7), value: null }]);
    const before = cursors();
    for (let i = 0; i < 10; i++) expect(storage.get(key(7))).toBeUndefined();
    expect(cursors() - before).toBe(2);
    await storage.submit([{ key: key(7), value }]);
    expect(storage.get(key(7))).toEqual(value);
  });
});
