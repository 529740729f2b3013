import { randomInt, SeededRandom } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import { PlaceTable } from './place-table.ts';

/** Builds a place whose key is at a nonzero offset, in a view that itself has a nonzero offset in its buffer. */
function placeFor(key: string, length: number) {
  const bytes = Buffer.from(`...??${key}value`).subarray(3);
  const keyBytes = Buffer.byteLength(key);
  return { memory: { bytes, buffer: bytes.buffer, byteOffset: bytes.byteOffset }, keyBytes, at: 2 + keyBytes, length };
}

describe('PlaceTable', () => {
  // The two UTF-8 bytes of "é" equal the two UTF-16 code units of "Ã©".
  const pieces = ['', 'a', 'b', 'v', 'é', 'Ã©', '😀', '\ufeff', 'long/'.repeat(14)];

  it.each([
    ['with the default hash function', undefined, 6],
    ['when all keys collide', () => -1, 3],
  ])('behaves like a Map %s', (_, hashOf, piecesMax) => {
    const random = new SeededRandom(17);
    const draw = (most: number) =>
      Array.from({ length: randomInt(random, 0, most) }, () => pieces[randomInt(random, 0, pieces.length - 1)]).join(
        '',
      );
    const table = new PlaceTable(hashOf);
    const model = new Map();
    for (let step = 0; step < 4_000; step++) {
      const key = draw(piecesMax);
      model.set(key, placeFor(key, step - 1));
      table.set(key, model.get(key));
      const asked = draw(piecesMax);
      expect(table.has(asked)).toBe(model.has(asked));
      expect(table.get(asked)?.length).toBe(model.get(asked)?.length);
    }
    expect(model.size).toBeGreaterThan(256);
    expect(table.size).toBe(model.size);
    expect([...table.keys()]).toEqual([...model.keys()]);
    for (const [key, place] of model) expect(table.get(key)).toEqual(place);
    for (const prefix of pieces) {
      const startsSo = (key: string) => key.startsWith(prefix);
      expect([...table.keys(prefix)].filter(startsSo)).toEqual([...model.keys()].filter(startsSo));
    }
  });
});
