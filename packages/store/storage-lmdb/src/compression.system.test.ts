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

describe('record compression', () => {
  it.each([2_000, 65_536, inflatedBytesMax])(
    'shrinks %i bytes of JSON to less than half, and decodes to the same bytes',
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
    ['would occupy as many pages when compressed', key, Buffer.concat([noise(2_200), Buffer.alloc(1_800)])],
    ['is a log entry', 'l/0000/000000000001', json(65_536)],
  ])('leaves a value uncompressed if it %s', (_, under, value) => {
    expect(storedOf(value, under).equals(encodeBatch([{ key: under, value }]).values[0] as Buffer)).toBe(true);
  });

  it('the checksum detects every single-bit flip in a compressed record', () => {
    const stored = storedOf(json(2_000));
    for (let bit = 0; bit < 8 * stored.length; bit++) {
      const damaged = Buffer.from(stored);
      damaged[bit >> 3] = (damaged[bit >> 3] as number) ^ (1 << (bit & 7));
      expect(() => decodeValue(storedKey, damaged)).toThrow(`record "${key}" does not match its checksum`);
    }
  });

  it('no single-bit flip in up to 16 MiB makes a plain record look compressed, or the reverse', () => {
    // The effect of a bit flip on a CRC depends only on its distance from the end. Step the register once per bit.
    const polynomial = crc32(Uint8Array.of(0x80)) ^ crc32(Uint8Array.of(0));
    let difference = polynomial;
    for (let bit = 0; bit < 8 * 2 ** 24 && difference !== ~0; bit++)
      difference = (difference >>> 1) ^ (difference & 1 ? polynomial : 0);
    expect(difference).not.toBe(~0);
  });

  it.each([
    ['more than its declared length', 4_096, 4_097],
    ['less than its declared length', 4_096, 4_095],
    ['more than the size limit', inflatedBytesMax + 1, inflatedBytesMax + 1],
  ])('reports the key of a record that has a valid checksum but decompresses to %s', (_, says, has) => {
    const value = Buffer.concat([Buffer.alloc(4), brotliCompressSync(Buffer.alloc(has))]);
    value.writeUInt32BE(says);
    const stored = encodeBatch([{ key, value, isCompressed: true }]).values[0] as Buffer;
    expect(checkValue(storedKey, stored).isCompressed).toBe(true);
    expect(() => decodeValue(storedKey, stored)).toThrow(`record "${key}" cannot be decompressed`);
  });
});

describe('storage with compressed values', () => {
  /** After compression, the first value fits in a leaf page, and the second needs overflow pages. */
  const records = [4_096, 65_536].map((bytes) => ({ key: `${key}/${bytes}`, value: json(bytes) }));
  const range = { from: 's/', to: 's0' };

  /** Writes the records, then enough filler that their journal file is checkpointed and deleted. */
  async function folderWithRecords(): Promise<string> {
    const folder = temporaryFolder();
    const storage = await openStorage({ folder, events: new RecordedEvents(), journalFileBytes: 32 * 1_024 });
    await storage.submit(records);
    while (existsSync(join(folder, 'journal-1')) || existsSync(join(folder, 'journal-2')))
      await storage.submit([{ key: 'filler', value: new Uint8Array(16_000) }]);
    await storage.close();
    return folder;
  }

  it('compresses at the checkpoint, and get, scan and view return the original values after a restart', async () => {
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
  });

  it.each(records)('reports a flipped bit in $key during the startup check, a read and a scrub', async (record) => {
    const folder = await folderWithRecords();
    // The startup check always reads the first page, so the damage must come later.
    const events = new RecordedEvents();
    const storage = await openStorage({ folder, events });
    const file = readFileSync(join(folder, dataFileName));
    const stored = storedOf(record.value, record.key);
    // Free pages may hold stale copies of the record, so corrupt every occurrence.
    for (let at = file.indexOf(stored); at >= 0; at = file.indexOf(stored)) file[at] = (file[at] as number) ^ 0x40;
    writeFileSync(join(folder, dataFileName), file, { flag: 'r+' });
    const named = { where: expect.stringContaining(record.key) as string };
    await expect(verifyFolder(folder, { budgetMs: 60_000 })).rejects.toMatchObject(named);
    expect(() => storage.get(record.key)).toThrow(StorageCorruptError);
    expect(() => storage.scrub({ budgetMs: 60_000 })).toThrow(StorageCorruptError);
    expect(events.corrupt).toMatchObject([named, named]);
    await storage.close();
  });
});
