import { describe, expect, it } from 'vitest';
import { randomInt, SeededRandom } from '@skerry/base';
import { StorageCorruptError } from '@skerry/replica';
import { encodeFilePage, encodeRecord, pageBytes, readJournalFile, recordBytes, sectorBytes } from './format.ts';

const name = { journal: 7, file: 3 };
const fileBytes = 12 * pageBytes;
const texts = ['one', 'two'.repeat(2_000), 'three', 'four'.repeat(1_500), 'five'];

/** Builds a journal file from these batches, and returns it with the offset of each record. */
function fileOf(batches: readonly string[], isClosed = false): { content: Buffer; places: readonly number[] } {
  const content = Buffer.alloc(fileBytes);
  encodeFilePage(name, fileBytes).copy(content);
  const places: number[] = [];
  let at = pageBytes;
  const add = (kind: 'batch' | 'end', count: number, payload: Buffer): void => {
    places.push(at);
    Buffer.concat(encodeRecord(name, { kind, at, count }, [payload])).copy(content, at);
    at += recordBytes(payload.length);
  };
  for (const [index, text] of batches.entries()) add('batch', index + 1, Buffer.from(text));
  if (isClosed) add('end', batches.length, Buffer.alloc(0));
  return { content, places };
}

const read = (content: Buffer): readonly string[] =>
  readJournalFile(content, name).batches.map((batch) => batch.toString());

function readOrRefuse(content: Buffer): readonly string[] | 'refused' {
  try {
    return read(content);
  } catch (error) {
    if (error instanceof StorageCorruptError) return 'refused';
    throw error;
  }
}

describe('reading a journal file', () => {
  it('returns the written batches, and reports whether the file is closed', () => {
    expect(read(fileOf(texts).content)).toEqual(texts);
    expect(read(fileOf([]).content)).toEqual([]);
    expect(readJournalFile(fileOf(texts).content, name).isClosed).toBe(false);
    expect(readJournalFile(fileOf(texts, true).content, name).isClosed).toBe(true);
  });

  it('drops only the last record if a crash lost any of its sectors', () => {
    const random = new SeededRandom(1);
    const before = texts.slice(0, 3);
    const whole = fileOf(texts.slice(0, 4));
    const from = whole.places[3] as number;
    const sectors = Array.from({ length: recordBytes(6_000) / sectorBytes }, (_, index) => from + index * sectorBytes);
    for (let i = 0; i < 200; i++) {
      const content = Buffer.from(whole.content);
      const lost = sectors.filter(() => randomInt(random, 0, i % 12) === 0);
      for (const at of lost) content.fill(0, at, at + sectorBytes);
      // Losing sectors that hold only padding does not affect the record.
      const isWhole = lost.every((at) => at >= from + 40 + 6_000);
      expect(readOrRefuse(content), `without ${lost.join()}`).toEqual(isWhole ? texts.slice(0, 4) : before);
    }
  });

  it('returns all batches or reports corruption after any single-bit flip', () => {
    const random = new SeededRandom(2);
    for (const isClosed of [false, true]) {
      const { content, places } = fileOf(texts, isClosed);
      const refused = new Set<number>();
      for (let i = 0; i < 2_000; i++) {
        const at = randomInt(random, 0, (places.at(-1) as number) + 60);
        const bit = 1 << randomInt(random, 0, 7);
        content[at] = (content[at] as number) ^ bit;
        const found = readOrRefuse(content);
        if (found === 'refused') refused.add(at);
        else expect(found, `bit ${bit} of byte ${at}`).toEqual(texts);
        content[at] = (content[at] as number) ^ bit;
      }
      expect(refused.size).toBeGreaterThan(500);
    }
  });

  it('reports corruption if the last two records are damaged, because a crash can tear only one', () => {
    const { content, places } = fileOf(texts);
    const [fourth, fifth] = places.slice(3) as [number, number];
    const hurts: readonly ((at: number, to: Buffer) => void)[] = [
      (at, to) => to.fill(0, at, at + sectorBytes),
      (at, to) => to.writeUInt8(to.readUInt8(at + 41) ^ 1, at + 41),
      (at, to) => to.writeUInt8(to.readUInt8(at + 9) ^ 1, at + 9),
    ];
    for (const [i, hurt] of hurts.entries())
      for (const [j, other] of hurts.entries()) {
        // If one record loses its first sector and the next loses its header, they look like a single torn record.
        if (i === 0 && j !== 1) continue;
        const hurtTwice = Buffer.from(content);
        hurt(fourth, hurtTwice);
        other(fifth, hurtTwice);
        expect(readOrRefuse(hurtTwice), `hurt ${i} and ${j}`).toBe('refused');
      }
  });

  it('rejects a file that is truncated, empty, or has the wrong file or journal number', () => {
    const { content } = fileOf(texts);
    for (const other of [
      { ...name, file: 4 },
      { ...name, journal: 8 },
    ])
      expect(() => readJournalFile(content, other)).toThrow(StorageCorruptError);
    expect(readOrRefuse(content.subarray(0, fileBytes - pageBytes))).toBe('refused');
    expect(readOrRefuse(Buffer.alloc(0))).toBe('refused');
    expect(readOrRefuse(Buffer.alloc(fileBytes))).toBe('refused');
  });

  it('rejects a record that was copied to another offset', () => {
    const { content, places } = fileOf(texts);
    const at = places[2] as number;
    content.copy(content, at + pageBytes, at, at + pageBytes);
    expect(readOrRefuse(content)).toBe('refused');
  });
});
