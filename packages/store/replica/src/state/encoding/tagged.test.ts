import { ByteReader, ByteWriter, DecodeError, nodeId, replicaId } from '@skerry/base';
import { simpleConfig } from '@skerry/raft';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { decodeBatch, encodeBatch } from '../batch.ts';
import { commandBytes, type Command } from '../command.ts';
import { decodeHeader, emptyHeader, encodeHeader } from '../header.ts';
import { bytes, count, decoded, encoded, list, text } from './record.ts';
import { flag, skipTagged, tagged } from './tagged.ts';

interface Earlier {
  readonly name?: string;
  readonly isSet?: true;
}
interface Later extends Earlier {
  readonly sizes?: readonly number[];
  readonly blob?: Uint8Array;
}

const earlier = tagged<Earlier>({ name: [2, text], isSet: [300, flag] });
const later = tagged<Later>({ sizes: [1, list(count)], name: [2, text], blob: [3, bytes], isSet: [300, flag] });
const values = fc.record(
  { name: fc.string(), isSet: fc.constant(true as const), sizes: fc.array(fc.nat()), blob: fc.uint8Array() },
  { requiredKeys: [] },
);

describe('tagged fields', () => {
  it('are read as written, and an earlier reader gets exactly those that it knows', () => {
    fc.assert(
      fc.property(values, (value) => {
        const written = encoded(later, value);
        expect(decoded(later, written)).toEqual(value);
        expect(decoded(earlier, written)).toEqual({ name: value.name, isSet: value.isSet });
        const reader = new ByteReader(written);
        skipTagged(reader);
        expect(reader.remaining).toBe(0);
      }),
    );
  });

  it('take one byte when there are none', () => {
    expect(encoded(later, {})).toHaveLength(1);
  });

  it('fail only with a DecodeError, whatever the bytes', () => {
    const damaged = fc.tuple(values, fc.nat(), fc.nat(255)).map(([value, at, byte]) => {
      const written = encoded(later, value);
      return written.with(at % written.length, byte);
    });
    fc.assert(
      fc.property(fc.oneof(damaged, fc.uint8Array()), (input) => {
        for (const read of [later.read, skipTagged])
          try {
            read(new ByteReader(input));
          } catch (error) {
            expect(error).toBeInstanceOf(DecodeError);
          }
      }),
      { numRuns: 1_000 },
    );
  });
});

describe('a field of a later release is skipped', () => {
  const unknown = new ByteWriter()
    .varint(99)
    .bytes(Uint8Array.of(7, 8, 9))
    .finish();

  it('in a Raft command, and the next command is still read', () => {
    const command: Command = { kind: 'discardHeld', origin: replicaId(21) };
    const [code = 0, ...rest] = commandBytes(command);
    const grown = Uint8Array.of(code | 0x80, ...rest, 1, ...unknown);
    const header = { wallMs: 1, clampMs: 2, clusterMs: 3, replica: replicaId(4), valueBytesMax: 5 };
    expect(decodeBatch(encodeBatch(header, [grown, commandBytes(command)])).commands).toEqual([command, command]);
  });

  it('in the state header', () => {
    const clusterVersion = { release: 4, isOrdered: true };
    const written = encodeHeader({ ...emptyHeader(simpleConfig([nodeId('n1')]), 1, 1), clusterVersion });
    // The header ends with the number of fields and the four bytes of its only one.
    const grown = Uint8Array.of(...written.subarray(0, -5), 2, ...unknown, ...written.subarray(-4));
    expect(encodeHeader(decodeHeader(grown))).toEqual(written);
  });
});
