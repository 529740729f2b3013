import { readFileSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { StorageCorruptError } from '@skerry/replica';
import { createTestDirectory, removeTestDirectory } from '../../../../test/support/directories.mjs';
import { dataFileName } from './environment.ts';
import { verifyFolder } from './guard.ts';
import { RecordedEvents, temporaryFolder } from './testing/folders.ts';
import { openTree } from './testing/trees.ts';

const pageBytes = 4_096;
const recordCount = 3_000;
const value = (i: number): Uint8Array => new TextEncoder().encode(`value ${i} `.repeat(12));
const key = (i: number): string => `${i % 10 === 0 ? 'log' : 'kv'}/${String(i).padStart(6, '0')}`;

/** Creates an undamaged storage with small records, a few large ones, free pages, and a tree of three levels. */
async function fill(folder: string): Promise<void> {
  const storage = await openTree({ folder, events: new RecordedEvents() });
  for (let from = 0; from < recordCount; from += 500) {
    await storage.submit(Array.from({ length: 500 }, (_, i) => ({ key: key(from + i), value: value(from + i) })));
  }
  await storage.submit([0, 1, 2].map((i) => ({ key: `big/${i}`, value: new Uint8Array(20_000).fill(i) })));
  await storage.submit(Array.from({ length: 50 }, (_, i) => ({ key: key(i), value: null })));
  await storage.close();
}

/** The contents of the undamaged files, kept in memory because a temporary directory lasts for only one test. */
let sound: { readonly data: Buffer; readonly identity: Buffer };
beforeAll(async () => {
  const folder = createTestDirectory('storage');
  await fill(folder);
  sound = { data: readFileSync(join(folder, dataFileName)), identity: readFileSync(join(folder, 'SKERRY')) };
  removeTestDirectory(folder);
});

function folderWith(data: Uint8Array): string {
  const folder = temporaryFolder();
  writeFileSync(join(folder, dataFileName), data);
  writeFileSync(join(folder, 'SKERRY'), sound.identity);
  return folder;
}

/** Returns the offset of the last occurrence of `text` in the file, which is the most likely to be in a live page. */
function lastOffsetOf(text: string): number {
  const at = sound.data.lastIndexOf(text);
  expect(at).toBeGreaterThan(0);
  return at;
}

function flipped(offset: number, bit = 0): Buffer {
  const data = Buffer.from(sound.data);
  data[offset] = (data[offset] as number) ^ (1 << bit);
  return data;
}

const openWith = (folder: string, verify = {}): ReturnType<typeof openTree> =>
  openTree({ folder, events: new RecordedEvents(), verify });

describe('an undamaged data directory', () => {
  it('passes a full check, which counts every record and the identity', async () => {
    const report = await verifyFolder(folderWith(sound.data), { budgetMs: 60_000 });
    expect(report).toMatchObject({ complete: true, recordsChecked: recordCount + 3 - 50 + 1, unreadFrom: '' });
  });

  it('is checked within the time budget, except that critical prefixes are always checked; the scrubber checks the rest', async () => {
    const folder = folderWith(sound.data);
    const nothing = await verifyFolder(folder, { budgetMs: 0 });
    expect(nothing.complete).toBe(false);
    expect(nothing.recordsChecked, 'the page with the identity').toBeLessThan(40);
    const critical = await verifyFolder(folder, { budgetMs: 0, criticalPrefixes: ['log/'] });
    expect(critical.complete).toBe(false);
    expect(critical.recordsChecked).toBeGreaterThanOrEqual(recordCount / 10 - 5);
    expect(critical.recordsChecked).toBeLessThan(recordCount / 2);
    const storage = await openWith(folder, { budgetMs: 0 });
    let checked = 0;
    for (let wrapped = false; !wrapped;) {
      const progress = storage.scrub({ budgetMs: 0 });
      checked += progress.recordsChecked;
      wrapped = progress.wrapped;
    }
    // The last record that the startup check has read is read again, and the identity is not.
    expect(checked).toBe(recordCount + 3 - 50 - (nothing.recordsChecked - 2));
    await storage.close();
  });
});

describe('a flipped bit', () => {
  it('in a value is detected by the startup check, which reports the key', async () => {
    const folder = folderWith(flipped(lastOffsetOf('value 2001 ')));
    await expect(openWith(folder)).rejects.toMatchObject({
      name: 'StorageCorruptError',
      where: expect.stringContaining(key(2_001)),
    });
  });

  it('in a value that the startup check skipped is detected by get, scan, view and scrub', async () => {
    const events = new RecordedEvents();
    const folder = folderWith(flipped(lastOffsetOf('value 2001 ')));
    const storage = await openTree({ folder, events, verify: { budgetMs: 0 } });
    const view = storage.view();
    const reads = [
      () => storage.get(key(2_001)),
      () => view.get(key(2_001)),
      () => [...storage.scan({ from: '', to: 'z' })],
      () => [...storage.scan({ from: '', to: 'z', reverse: true })],
      () => [...view.scan({ from: 'kv', to: 'l' })],
      () => storage.scrub({ budgetMs: 10_000 }),
    ];
    for (const read of reads) expect(read).toThrow(StorageCorruptError);
    expect(events.corrupt).toHaveLength(reads.length);
    expect(events.corrupt.every((problem) => problem.where.includes(key(2_001)))).toBe(true);
    expect(storage.get(key(2_002))).toEqual(value(2_002));
    view.close();
    await storage.close();
  });

  it('in a record under a critical prefix is detected even with a time budget of zero', async () => {
    const folder = folderWith(flipped(lastOffsetOf('value 2000 ')));
    await expect(openWith(folder, { budgetMs: 0, criticalPrefixes: ['log/'] })).rejects.toBeInstanceOf(
      StorageCorruptError,
    );
  });

  it('in a key, a large value or either meta page is detected', async () => {
    const big = sound.data.indexOf(Buffer.alloc(64, 2));
    for (const offset of [lastOffsetOf(key(2_001)), big + 10, 24, pageBytes + 24]) {
      await expect(verifyFolder(folderWith(flipped(offset))), `offset ${offset}`).rejects.toBeInstanceOf(
        StorageCorruptError,
      );
    }
  });
});

describe('the startup check', () => {
  it('detects a corrupt separator key in a branch page, which would make lookups miss a record', async () => {
    const data = Buffer.from(sound.data);
    const metas = [24, pageBytes + 24].map((at) => data.subarray(at, at + 144));
    const newest = metas.reduce((a, b) => (a.readUInt32LE(128) > b.readUInt32LE(128) ? a : b));
    const root = newest.readUInt32LE(72 + 40) * pageBytes;
    expect(data.readUInt16LE(root + 18), 'the root is a branch page').toBe(1);
    const node = root + 24 + data.readUInt16LE(root + 24 + 2);
    const lastByte = node + 8 + data.readUInt16LE(node + 6) - 1;
    data[lastByte] = (data[lastByte] as number) + 1;
    await expect(openWith(folderWith(data))).rejects.toThrow('out of order');
  });
});

describe('a truncated or zeroed database file', () => {
  it('is rejected as corrupt at each tested length', async () => {
    const { length } = sound.data;
    for (const size of [Math.floor(length / 2 / pageBytes) * pageBytes, 2 * pageBytes, 100]) {
      const folder = folderWith(sound.data);
      truncateSync(join(folder, dataFileName), size);
      await expect(openWith(folder), `cut to ${size}`).rejects.toMatchObject({
        name: 'StorageCorruptError',
        where: expect.stringContaining(dataFileName),
      });
      expect(statSync(join(folder, dataFileName)).size).toBe(size);
    }
  });

  it('is rejected with IDENTITY_MISMATCH if it is empty and an identity file exists', async () => {
    const folder = folderWith(new Uint8Array());
    await expect(openWith(folder)).rejects.toMatchObject({ code: 'IDENTITY_MISMATCH' });
  });

  it('is rejected as corrupt if it contains only zeros', async () => {
    await expect(openWith(folderWith(Buffer.alloc(sound.data.length)))).rejects.toBeInstanceOf(StorageCorruptError);
  });
});
