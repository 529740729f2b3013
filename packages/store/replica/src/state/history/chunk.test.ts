import { regionId, replicaId } from '@skerry/base';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { ChunkWriter, decodeChunk, type LoggedChange } from './chunk.ts';

const orNull = <T>(arbitrary: fc.Arbitrary<T>): fc.Arbitrary<T | null> => fc.option(arbitrary, { nil: null, freq: 2 });
const replica = fc.constantFrom(0, 7, 2 ** 48 - 1).map(replicaId);
const stamp = fc.record({ wallMs: fc.integer({ min: 0, max: 2 ** 48 - 1 }), counter: fc.nat(65_535), replica });
const text = orNull(fc.constantFrom('', 'ann', 'größe'));
// The emoji differ only in their second surrogate.
const key = fc.string({ unit: fc.constantFrom('a', 'ü', '😀', '😁'), minLength: 1, maxLength: 3 });
const change = fc.record({
  key,
  region: orNull(fc.constantFrom('east', 'west').map(regionId)),
  writer: orNull(replica),
  note: orNull(fc.record({ author: text, message: text })),
  deletedAs: orNull(stamp),
  previous: orNull(
    fc.record({
      modRevision: fc.nat(1_000),
      createRevision: fc.nat(1_000),
      changeCount: fc.nat(1_000),
      stamp,
      value: orNull(fc.uint8Array()),
      isLeased: fc.boolean(),
      lease: fc.constantFrom(undefined, 'etcd.1f'),
      flags: fc.constantFrom(undefined, '18446744073709551615'),
      lockIndex: fc.constantFrom(undefined, 300),
    }),
  ),
});

it('a history chunk decodes to the changes that were added to it', () => {
  fc.assert(
    fc.property(fc.array(change, { minLength: 1 }), (drawn) => {
      const changes = drawn.map((one, at): LoggedChange => ({ ...one, revision: 2 ** 31 + (at >> 1) }));
      const writer = new ChunkWriter();
      for (const one of changes) writer.add(one);
      expect(decodeChunk(writer.finish({ wallMs: 1, clusterMs: 2 }).bytes).changes).toEqual(changes);
    }),
  );
});
