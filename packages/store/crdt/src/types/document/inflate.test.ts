import { constants, deflateRawSync } from 'node:zlib';
import { DecodeError } from '@skerry/base';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { inflateStart } from './inflate.ts';

it('returns the start of what zlib compressed, in stored, fixed and dynamic blocks', () => {
  const piece = fc.tuple(fc.uint8Array({ maxLength: 12 }), fc.nat(60));
  const options = fc.constantFrom({ level: 0 }, { strategy: constants.Z_FIXED }, {}, { memLevel: 1 });
  fc.assert(
    fc.property(fc.array(piece, { maxLength: 12 }), options, fc.nat(8_000), (pieces, how, bytesMax) => {
      const half = Buffer.concat(pieces.flatMap(([bytes, times]) => Array.from({ length: times }, () => bytes)));
      const data = Buffer.concat([half, half]);
      expect(data.subarray(0, bytesMax).equals(inflateStart(deflateRawSync(data, how), bytesMax))).toBe(true);
    }),
  );
});

it('returns at most the limit for arbitrary bytes, or throws a DecodeError', () => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 200, size: 'max' }), (bytes) => {
      let length = 0;
      try {
        ({ length } = inflateStart(bytes, 100));
      } catch (error) {
        if (!(error instanceof DecodeError)) throw error;
      }
      expect(length).toBeLessThanOrEqual(100);
    }),
    { numRuns: 300 },
  );
});
