import { createHash } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { brotliCompressSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { StorageCorruptError } from '@skerry/replica';
import { inflatedBytesMax } from './compression.ts';
import { dataFileName } from './environment.ts';
import { verifyFolder } from './guard.ts';
import { openStorage } from './open-storage.ts';
import { checkValue, crc32, decodeValue, encodeBatch, encodeCompressing, encodeKey } from './record.ts';
import { RecordedEvents, temporaryFolder } from './testing/folders.ts';

const key = 's/0000/0/k/config';
const storedKey = encodeKey(key);

function json(bytes: number): Uint8Array {
  const services = Array.from({ length: bytes / 16 }, (_, i) => ({ name: `service-${i}`, port: (i * 7_919) % 65_536 }));
  return new TextEncoder().encode(JSON.stringify(services).slice(0, bytes));
}

const storedOf = (value: Uint8Array, under = key): Buffer =>
  encodeCompressing([{ key: under, value }]).values[0] as Buffer;

/** Incompressible bytes that are the same in every run. */
const noise = (outputLength: number): Buffer => createHash('shake128', { outputLength }).digest();

describe('a record', () => {
  it.each([2_000, 65_536, inflatedBytesMax])(
    'of %i bytes of JSON takes less than half, and reads the same',
    (bytes) => {
      const value = json(bytes);
      const stored = storedOf(value);
      expect(stored.length).toBeLessThan(bytes / 2);
      const read = decodeValue(storedKey, stored);
      expect(Buffer.compare(read, value)).toBe(0);
      expect(read.slice().buffer, 'a slice is a copy').not.toBe(read.buffer);
    },
  );

  it.each([
    ['is small', key, json(1_999)],
    ['is very large', key, new Uint8Array(inflatedBytesMax + 1)],
    ['is random', key, noise(65_536)],
    ['would take its page all the same', key, Buffer.concat([noise(2_200), Buffer.alloc(1_800)])],
    ['is an entry of the log', 'l/0000/000000000001', json(65_536)],
  ])('is stored as in format 7 if it %s', (_, under, value) => {
    expect(storedOf(value, under).equals(encodeBatch([{ key: under, value }]).values[0] as Buffer)).toBe(true);
  });

  it('is refused by its checksum, whichever bit of its compressed form flips', () => {
    const stored = storedOf(json(2_000));
    for (let bit = 0; bit < 8 * stored.length; bit++) {
      const damaged = Buffer.from(stored);
      damaged[bit >> 3] = (damaged[bit >> 3] as number) ^ (1 << (bit & 7));
      expect(() => decodeValue(storedKey, damaged)).toThrow(`record "${key}" does not match its checksum`);
    }
  });

  it('never passes for the other form by one flipped bit, up to 16 MiB', () => {
    // What a flip does to a CRC depends on its distance from the end alone: one step of the register for each bit.
    const polynomial = crc32(Uint8Array.of(0x80)) ^ crc32(Uint8Array.of(0));
    let difference = polynomial;
    for (let bit = 0; bit < 8 * 2 ** 24 && difference !== ~0; bit++)
      difference = (difference >>> 1) ^ (difference & 1 ? polynomial : 0);
    expect(difference).not.toBe(~0);
  });

  it.each([
    ['more than it says', 4_096, 4_097],
    ['less than it says', 4_096, 4_095],
    ['more than any record is inflated to', inflatedBytesMax + 1, inflatedBytesMax + 1],
  ])('is named if its checksum holds and it has %s', (_, says, has) => {
    const value = Buffer.concat([Buffer.alloc(4), brotliCompressSync(Buffer.alloc(has))]);
    value.writeUInt32BE(says);
    const stored = encodeBatch([{ key, value, isCompressed: true }]).values[0] as Buffer;
    expect(checkValue(storedKey, stored).isCompressed).toBe(true);
    expect(() => decodeValue(storedKey, stored)).toThrow(`record "${key}" cannot be decompressed`);
  });
});

describe('a storage', () => {
  /** Compressed, the first one lies among others in a leaf, and the second on pages of its own. */
  const records = [4_096, 65_536].map((bytes) => ({ key: `${key}/${bytes}`, value: json(bytes) }));
  const range = { from: 's/', to: 's0' };

  /** So much is written behind the records that their file of the journal is gone. */
  async function folderWithRecords(): Promise<string> {
    const folder = temporaryFolder();
    const storage = await openStorage({ folder, events: new RecordedEvents(), journalFileBytes: 32 * 1_024 });
    await storage.submit(records);
    while (existsSync(join(folder, 'journal-1')) || existsSync(join(folder, 'journal-2')))
      await storage.submit([{ key: 'filler', value: new Uint8Array(16_000) }]);
    await storage.close();
    return folder;
  }

  it(
    'compresses at the checkpoint, and shows plain values to get, scan and view after a start',
    { tags: 'slow' },
    async () => {
      const folder = await folderWithRecords();
      const file = readFileSync(join(folder, dataFileName));
      for (const { value } of records) expect(file.includes(Buffer.from(value))).toBe(false);
      const storage = await openStorage({ folder, events: new RecordedEvents(), verify: { budgetMs: 60_000 } });
      const view = storage.view();
      for (const reader of [storage, view]) {
        expect([...reader.scan(range)]).toEqual(records);
        for (const record of records) expect(reader.get(record.key)).toEqual(record.value);
      }
      expect(storage.scrub({ budgetMs: 60_000 }).wrapped).toBe(true);
      view.close();
      await storage.close();
    },
  );

  it.each(records)('names $key if a bit of it has flipped: at the start, in a read, in the scrub', async (record) => {
    const folder = await folderWithRecords();
    const file = readFileSync(join(folder, dataFileName));
    const stored = storedOf(record.value, record.key);
    // Pages that are free again may have copies.
    for (let at = file.indexOf(stored); at >= 0; at = file.indexOf(stored)) file[at] = (file[at] as number) ^ 0x40;
    writeFileSync(join(folder, dataFileName), file);
    const named = { where: expect.stringContaining(record.key) as string };
    await expect(verifyFolder(folder, { budgetMs: 60_000 })).rejects.toMatchObject(named);
    const events = new RecordedEvents();
    const storage = await openStorage({ folder, events, verify: { budgetMs: 0 } });
    expect(() => storage.get(record.key)).toThrow(StorageCorruptError);
    expect(() => storage.scrub({ budgetMs: 60_000 })).toThrow(StorageCorruptError);
    expect(events.corrupt).toMatchObject([named, named]);
    await storage.close();
  });
});
