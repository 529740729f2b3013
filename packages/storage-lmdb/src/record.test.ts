import { crc32 as crc32InScript } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import { crc32 } from './record.ts';

describe('the checksum of the storage', () => {
  it.each([
    ['no bytes', new Uint8Array(0)],
    ['no bytes in no memory', new Uint8Array(new ArrayBuffer(0))],
    ['some bytes', Uint8Array.from({ length: 1_000 }, (_, i) => i)],
  ])('is that of the replica, and goes on from a seed, over %s', (_, bytes) => {
    for (const seed of [0, 7, 0xffff_ffff]) expect(crc32(bytes, seed)).toBe(crc32InScript(bytes, seed));
  });
});
