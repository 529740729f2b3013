import { partitionId, replicaId } from '@skerry/base';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import {
  covers,
  halvesOf,
  hasKey,
  fromClientForm,
  sliceNumberOf,
  parentOf,
  partitionCountMax,
  rankOf,
  toClientForm,
  sliceOf,
} from './slice.ts';

const slices = fc
  .record({ roots: fc.integer({ min: 1, max: 1_024 }), depth: fc.integer({ min: 0, max: 4 }), at: fc.nat() })
  .map(({ roots, depth, at }) => {
    const modulus = roots * 2 ** depth;
    return { roots, slice: { id: partitionId(at % modulus), modulus } };
  });

it('each key of a hash range is in exactly one of its halves', () => {
  fc.assert(
    fc.property(slices, fc.string(), ({ roots, slice }, key) => {
      const halves = halvesOf(slice);
      expect(halves.filter((half) => hasKey(half, key))).toHaveLength(hasKey(slice, key) ? 1 : 0);
      expect(halves.map((half) => [covers(slice, half), covers(half, slice)])).toEqual([
        [true, false],
        [true, false],
      ]);
      expect(parentOf(halves[1].id, roots)).toEqual(slice);
    }),
  );
});

it('a hash range can be recovered from its number, and from the dots that clients see', () => {
  const replica = fc.integer({ min: 0, max: 2 ** 48 - 1 }).map(replicaId);
  fc.assert(
    fc.property(slices, replica, fc.integer({ min: 0, max: 2 ** 40 - 1 }), ({ roots, slice }, name, sequence) => {
      expect(sliceOf(sliceNumberOf(slice, roots), roots)).toEqual(slice);
      const [dot, position] = [
        { replica: name, sequence },
        { origin: name, sequence },
      ];
      const rank = rankOf(slice, roots);
      expect(fromClientForm.dot(toClientForm.dot(dot, rank))).toEqual(dot);
      expect(fromClientForm.position(toClientForm.position(position, rank))).toEqual(position);
      expect(fromClientForm.slice(toClientForm.dot(dot, rank), slice.id % roots, roots)).toEqual(slice);
      if (slice.modulus === roots)
        expect([toClientForm.dot(dot, rank), toClientForm.position(position, rank)]).toEqual([dot, position]);
    }),
  );
});

it('the maximum partition count falls as the number of regions grows', () => {
  expect([1, 2, 3, 4, 5, 9, 10, 22].map((regions) => partitionCountMax(8, regions))).toEqual([
    256, 128, 64, 64, 32, 32, 16, 8,
  ]);
});
