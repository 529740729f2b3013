import { crc32 as crc32InScript } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import { crc32 } from './record.ts';

describe("the storage's crc32", () => {
  it.each([
    ['an empty array', new Uint8Array(0)],
    ['an empty array on an empty buffer', new Uint8Array(new ArrayBuffer(0))],
    ['1,000 bytes', Uint8Array.from({ length: 1_000 }, (_, i) => i)],
  ])('matches the JavaScript implementation, with and without a seed, for %s', (_, bytes) => {
    for (const seed of [0, 7, 0xffff_ffff]) expect(crc32(bytes, seed)).toBe(crc32InScript(bytes, seed));
  });
});
