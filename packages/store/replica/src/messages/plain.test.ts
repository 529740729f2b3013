import { DecodeError } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import { encodePlain, decodePlain } from './plain.ts';

describe('the codec for plain data', () => {
  it.each([
    null,
    true,
    -1,
    0.5,
    2 ** 53 - 1,
    'text, ü',
    Uint8Array.of(0, 255),
    [],
    [1, [2, { three: null }]],
    { operation: { kind: 'set', key: 'k', value: Uint8Array.of(1), consistent: true }, timeoutMs: null },
  ])('round-trips %j', (value) => {
    expect(decodePlain(encodePlain(value))).toEqual(value);
  });

  it('omits undefined properties', () => {
    expect(Object.keys(decodePlain(encodePlain({ a: undefined, b: 1 })) as object)).toEqual(['b']);
  });

  it('returns copies of byte arrays, because frame buffers are reused', () => {
    const bytes = encodePlain({ value: Uint8Array.of(1, 2) });
    const { value } = decodePlain(bytes) as { value: Uint8Array };
    bytes.fill(0);
    expect(value).toEqual(Uint8Array.of(1, 2));
  });

  it('rejects malformed and too deeply nested input', () => {
    let deep: unknown = null;
    for (let i = 0; i < 20; i++) deep = [deep];
    for (const bytes of [Uint8Array.of(), Uint8Array.of(99), Uint8Array.of(0, 0), encodePlain(deep)])
      expect(() => decodePlain(bytes)).toThrow(DecodeError);
  });
});
