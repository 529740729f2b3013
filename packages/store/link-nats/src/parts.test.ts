import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { PartJoiner, splitParts } from './parts.ts';

const bytes = fc.uint8Array({ maxLength: 50 });
const size = fc.integer({ min: 1, max: 60 });

function numbered(length: number): Uint8Array {
  return Uint8Array.from({ length }, (_, i) => i);
}

describe('message parts', () => {
  test('respect the size limit, and reassemble to the original bytes', () => {
    fc.assert(
      fc.property(bytes, size, (whole, partSize) => {
        const parts = splitParts(whole, partSize);
        expect(parts.every((part) => part.bytes.length <= partSize && part.total === whole.length)).toBe(true);
        const joiner = new PartJoiner(50);
        const results = parts.map((part) => joiner.add('a', part));
        expect(results.pop()).toEqual(whole);
        expect(results.every((result) => result === 'waiting')).toBe(true);
      }),
    );
  });

  test('reassemble correctly if some are duplicated or the sender starts over', () => {
    const [a, b, c] = splitParts(numbered(25), 10);
    if (a === undefined || b === undefined || c === undefined) throw new Error('three parts');
    const joiner = new PartJoiner(100);
    expect([a, b, b, a, b].map((part) => joiner.add('x', part))).toEqual(Array(5).fill('waiting'));
    expect(joiner.add('x', c)).toEqual(numbered(25));
    expect(joiner.add('x', c)).toBe('broken');
  });

  test('do not reassemble if one is missing or they belong to different messages', () => {
    const [a, b, c] = splitParts(numbered(25), 10);
    const [d] = splitParts(numbered(30), 10);
    if (a === undefined || b === undefined || c === undefined || d === undefined) throw new Error('four parts');
    const joiner = new PartJoiner(100);
    expect([joiner.add('x', a), joiner.add('x', c)]).toEqual(['waiting', 'broken']);
    expect([joiner.add('x', a), joiner.add('y', b)]).toEqual(['waiting', 'broken']);
    expect([joiner.add('x', a), joiner.add('y', d), joiner.add('x', b)]).toEqual(['waiting', 'waiting', 'broken']);
  });

  test.each([
    ['larger than the limit', { offset: 0, total: 101, bytes: numbered(10) }],
    ['longer than their declared total', { offset: 0, total: 9, bytes: numbered(10) }],
    ['empty although their total is not', { offset: 0, total: 9, bytes: numbered(0) }],
    ['missing their offset and total', { offset: Number.NaN, total: Number.NaN, bytes: numbered(1) }],
    ['at a negative offset', { offset: -1, total: 9, bytes: numbered(1) }],
  ])('that are %s are rejected', (_, part) => {
    expect(new PartJoiner(100).add('x', part)).toBe('broken');
  });
});
