import { programLimits } from '@skerry/api';
import fc from 'fast-check';
import { Unpackr } from 'msgpackr';
import { describe, expect, it } from 'vitest';
import { decodeClientFrame, decodeServerFrame, encodeFrame } from './codec.ts';
import { ProtocolError } from './protocol-error.ts';
import type { ClientMessage, RequestMessage, ServerMessage } from './messages.ts';
import { clientMessages, serverMessages, wires } from '../testing/arbitraries.ts';
import { packWire, wireDepthMax, type Wire } from './message-pack.ts';
import { unpackWire } from '../testing/unpack.ts';

const get: RequestMessage = {
  kind: 'request',
  requestId: 7,
  operation: { kind: 'get', key: 'k', consistent: true },
  timeoutMs: null,
};

/** The messages, or the code of the error. */
function outcome<T>(decode: () => T): T | string {
  try {
    return decode();
  } catch (error) {
    if (error instanceof ProtocolError) return error.code;
    throw error;
  }
}

/** Returns a copy of `wire` in which the nested element that `choice` selects is replaced with `replacement`. */
function mutate(wire: Wire, choice: readonly number[], replacement: Wire): Wire {
  if (!Array.isArray(wire) || wire.length === 0 || choice.length === 0) return replacement;
  const copy: Wire[] = [...wire];
  const at = (choice[0] as number) % copy.length;
  copy[at] = mutate(copy[at] as Wire, choice.slice(1), replacement);
  return copy;
}

describe('a frame', () => {
  it('from a client decodes to the messages that were encoded', () => {
    fc.assert(
      fc.property(fc.array(clientMessages, { maxLength: 5 }), (messages) => {
        expect(decodeClientFrame(encodeFrame(messages))).toEqual(messages);
      }),
    );
  });

  it('from a server decodes to the messages that were encoded', () => {
    fc.assert(
      fc.property(fc.array(serverMessages, { maxLength: 5 }), (messages) => {
        expect(decodeServerFrame(encodeFrame(messages))).toEqual(messages);
      }),
    );
  });

  it('decodes byte fields as plain Uint8Array views, even if it is a Buffer', () => {
    const value = new Uint8Array([1, 2, 3]);
    const id = { client: '0'.repeat(32) as never, sequence: 1, answeredBelow: 1, retry: false };
    const frame = Buffer.from(
      encodeFrame([{ ...get, operation: { kind: 'set', key: 'k', value, consistent: true }, id }]),
    );
    const [message] = decodeClientFrame(frame) as [RequestMessage];
    const decoded = (message.operation as { value: Uint8Array }).value;
    expect(decoded.constructor).toBe(Uint8Array);
    expect(decoded.buffer).toBe(frame.buffer);
    expect([...decoded]).toEqual([1, 2, 3]);
  });

  it('is not overwritten when later frames are encoded', () => {
    const first = encodeFrame([get]);
    const copy = first.slice();
    for (let i = 0; i < 1_000; i++) encodeFrame([{ ...get, requestId: i }]);
    expect(first).toEqual(copy);
  });
});

/** Removes the nils at the end of each array, because a writer may either send or omit an absent added field. */
function trimmed(wire: Wire): Wire {
  return Array.isArray(wire) ? wire.slice(0, wire.findLastIndex((element) => element !== null) + 1).map(trimmed) : wire;
}

// `test/integration/versions/frames.test.ts` checks which values each field accepts.
it.each([
  ['client', clientMessages, decodeClientFrame],
  ['server', serverMessages, decodeServerFrame],
] as const)('an altered message of a %s is either refused or decoded without loss', (_, generated, decode) => {
  const messages: fc.Arbitrary<ClientMessage | ServerMessage> = generated;
  fc.assert(
    fc.property(messages, fc.array(fc.nat(), { maxLength: 6 }), wires, (message, path, junk) => {
      const wire = mutate(unpackWire(encodeFrame([message])), [0, ...path], junk);
      const result = outcome(() => decode(packWire(wire))[0]);
      if (typeof result !== 'object' || result.kind === 'refused') return;
      // A client skips the details of an error that it does not know.
      if (result.kind === 'answer' && 'details' in result.answer) return;
      expect(trimmed(unpackWire(encodeFrame([result])))).toEqual(trimmed(wire));
    }),
    { numRuns: 500 },
  );
});

describe('an invalid request in a valid frame', () => {
  const refused = (change: (wire: Wire[]) => void): unknown => {
    const wire = unpackWire(encodeFrame([get])) as Wire[][];
    change(wire[0] as Wire[]);
    const [first, second] = decodeClientFrame(packWire([...wire, unpackOne({ ...get, requestId: 8 })]));
    expect(second).toEqual({ ...get, requestId: 8 });
    return first;
  };
  const unpackOne = (message: ClientMessage): Wire => (unpackWire(encodeFrame([message])) as Wire[])[0] as Wire;

  it('is rejected if its key is not UTF-8, and the rest of the frame is decoded', () => {
    const frame = encodeFrame([{ ...get, operation: { kind: 'get', key: 'abc', consistent: true } }, get]).slice();
    frame[frame.indexOf(0x62)] = 0xff;
    expect(decodeClientFrame(frame)).toMatchObject([{ kind: 'refused', requestId: 7, code: 'KEY_NOT_UTF8' }, get]);
  });

  it('is refused for a lone surrogate in its key', () => {
    const frame = encodeFrame([{ ...get, operation: { kind: 'get', key: 'abc', consistent: true } }]).slice();
    frame.set([0xed, 0xa0, 0x80], frame.indexOf(0x61));
    expect(decodeClientFrame(frame)).toMatchObject([{ kind: 'refused', code: 'KEY_NOT_UTF8' }]);
  });

  it.each<[string, string, (wire: Wire[]) => void]>([
    [
      'an unknown operation',
      'UNKNOWN_OPERATION',
      (wire) => {
        wire[4] = [99];
      },
    ],
    [
      'an extra field in the operation',
      'UNKNOWN_FIELD',
      (wire) => {
        wire[4] = [0, 'k', true, null, true, 'more'];
      },
    ],
    [
      'an extra element in the request',
      'UNKNOWN_FIELD',
      (wire) => {
        wire.push(1, 1);
      },
    ],
    [
      'a missing field',
      'BAD_REQUEST',
      (wire) => {
        wire[4] = [0, 'k'];
      },
    ],
    [
      'a number for a key',
      'BAD_REQUEST',
      (wire) => {
        wire[4] = [0, 5, true, null];
      },
    ],
    [
      'a negative timeout',
      'BAD_REQUEST',
      (wire) => {
        wire[2] = -1;
      },
    ],
    [
      'a write without an id',
      'BAD_REQUEST',
      (wire) => {
        wire[4] = [3, 'k', true, null];
      },
    ],
    [
      'a read with an id',
      'BAD_REQUEST',
      (wire) => {
        wire[3] = ['0'.repeat(32), 1, 1, false];
      },
    ],
    [
      'a missing `after` element',
      'BAD_REQUEST',
      (wire) => {
        wire.pop();
      },
    ],
    [
      'an `after` on an operation that is not a read',
      'BAD_REQUEST',
      (wire) => {
        wire[4] = [13];
        wire[5] = [[], []];
      },
    ],
    [
      'an `after` with only one list',
      'BAD_REQUEST',
      (wire) => {
        wire[5] = [[]];
      },
    ],
    [
      'a position with an invalid replica ID',
      'BAD_REQUEST',
      (wire) => {
        wire[5] = [[[2 ** 48, 1]], []];
      },
    ],
  ])('is rejected, without affecting the next request, for %s', (_, code, change) => {
    expect(refused(change)).toMatchObject({ kind: 'refused', requestId: 7, code });
  });
});

describe('an invalid frame', () => {
  const codeOf = (bytes: readonly number[]): unknown => outcome(() => decodeClientFrame(Uint8Array.from(bytes)));

  it.each<[string, number[]]>([
    ['an empty frame', []],
    ['a frame that is not an array', [0x01]],
    ['a message that is not an array', [0x91, 0x01]],
    ['an array that declares four billion elements', [0xdd, 0xff, 0xff, 0xff, 0xff]],
    ['a string that declares four billion bytes', [0x91, 0xdb, 0xff, 0xff, 0xff, 0xff]],
    ['a byte string that declares four billion bytes', [0x91, 0xc6, 0xff, 0xff, 0xff, 0xff]],
    ['a map', [0x91, 0x81, 0x01, 0x01]],
    ['an extension', [0x91, 0xd4, 0x72, 0x40]],
    ['trailing bytes', [0x90, 0x00]],
    ['a message with an unknown tag', [0x91, 0x92, 0x63, 0x01]],
    ['a request without a request ID', [0x91, 0x92, 0x01, 0xc0]],
    ['an integer above 2^53', [0x91, 0x92, 0x02, 0xcf, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff]],
  ])('fails with MALFORMED_FRAME: %s', (_, bytes) => {
    expect(codeOf(bytes)).toBe('MALFORMED_FRAME');
  });

  it('that is nested too deeply fails with MALFORMED_FRAME instead of overflowing the stack', () => {
    expect(codeOf(Array.from({ length: 1_000_000 }, () => 0x91))).toBe('MALFORMED_FRAME');
    let deep: Wire = 1;
    for (let i = 0; i < wireDepthMax; i++) deep = [deep];
    expect(unpackWire(packWire(deep))).toEqual(deep);
  });

  it('that exceeds the size limit fails with FRAME_TOO_LARGE', () => {
    const frame = encodeFrame([get]);
    expect(decodeClientFrame(frame, frame.length)).toEqual([get]);
    expect(outcome(() => decodeClientFrame(frame, frame.length - 1))).toBe('FRAME_TOO_LARGE');
  });

  it('throws only ProtocolError, whichever bytes are changed', () => {
    fc.assert(
      fc.property(
        fc.array(clientMessages, { minLength: 1, maxLength: 3 }),
        fc.array(fc.tuple(fc.nat(), fc.nat({ max: 255 })), { maxLength: 6 }),
        fc.nat(),
        (messages, changes, cut) => {
          const frame = encodeFrame(messages).slice();
          for (const [at, byte] of changes) frame[at % frame.length] = byte;
          outcome(() => decodeClientFrame(frame));
          outcome(() => decodeServerFrame(frame));
          outcome(() => decodeClientFrame(frame.subarray(0, cut % frame.length)));
        },
      ),
      { numRuns: 250 },
    );
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 64 }), (bytes) => {
        outcome(() => decodeClientFrame(bytes));
      }),
      { numRuns: 500 },
    );
  });
});

describe('the cost of a frame', () => {
  it('is bounded by refusing a request with too many arrays, and the next request is still served', () => {
    const partitions = Array.from({ length: 200_000 }, () => ({ partition: 0, positions: [], dots: [] }));
    const [first, second] = decodeClientFrame(encodeFrame([{ ...get, after: { waitMs: 1, partitions } }, get]));
    expect([first?.kind, first?.kind === 'refused' && first.code, second]).toEqual(['refused', 'LIMIT_EXCEEDED', get]);
  });

  it('is bounded by closing a connection that sends a flood of invalid requests', () => {
    const frame = packWire(Array.from({ length: 20_000 }, () => [1, 1]));
    expect(outcome(() => decodeClientFrame(frame).length)).toBe('MALFORMED_FRAME');
  });

  it('does not include an error message that repeats an invalid tag', () => {
    const frame = packWire([[1, 7, null, null, [Array(10_000).fill(false)], null]]);
    expect(JSON.stringify(decodeClientFrame(frame)).length).toBeLessThan(200);
  });

  it('is bounded by counting the steps of a program before anything else examines them', () => {
    const steps = Array(programLimits.stepsMax + 1).fill({ kind: 'branch', conditions: [], then: [], otherwise: [] });
    const frame = encodeFrame([{ ...get, operation: { kind: 'program', steps, consistent: true } }]);
    expect(decodeClientFrame(frame)[0]?.kind).toBe('refused');
  });
});

describe('the MessagePack reader', () => {
  it('decodes the same values as msgpackr', () => {
    const second = new Unpackr({ useRecords: false });
    fc.assert(
      fc.property(wires, (wire) => {
        const bytes = packWire(wire);
        expect(unpackWire(bytes)).toEqual(plain(second.unpack(bytes)));
      }),
    );
  });

  it('decodes the number encodings that other writers may use', () => {
    const read = (...bytes: number[]): Wire => unpackWire(Uint8Array.from(bytes));
    expect(read(0xcf, 0, 0, 0x01, 0x9a, 0, 0, 0, 1)).toBe(0x019a * 2 ** 32 + 1);
    expect(read(0xd3, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xfe)).toBe(-2);
    expect(read(0xd1, 0xff, 0xfe)).toBe(-2);
    expect(read(0xd2, 0xff, 0xff, 0xff, 0xfe)).toBe(-2);
    expect(read(0xd0, 0xfe)).toBe(-2);
    expect(read(0xca, 0x3f, 0xc0, 0, 0)).toBe(1.5);
  });
});

/** Converts the Buffers that msgpackr returns in Node to plain Uint8Arrays. */
function plain(value: unknown): unknown {
  if (value instanceof Uint8Array) return new Uint8Array(value);
  return Array.isArray(value) ? value.map(plain) : value;
}
