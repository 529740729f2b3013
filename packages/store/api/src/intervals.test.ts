import { compareBytes, isWellFormed, utf8Encode, utf8Length } from '@skerry/base';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { boundBytesMax, inInterval, intersection, intervalOfBytes, prefixEnd, prefixInterval } from './intervals.ts';

const character = fc.constantFrom(
  '\0',
  'a',
  '\x7f',
  '\x80',
  '\u07ff',
  '\ud7ff',
  '\ue000',
  '\ufeff',
  '\u{10000}',
  '\u{10ffff}',
);
const text = fc.string({ unit: character, maxLength: 3 });
const key = fc.string({ unit: character, minLength: 1, maxLength: 3 });
const tail = fc.array(
  fc.constantFrom(0, 0x61, 0x80, 0x9f, 0xa0, 0xbf, 0xc0, 0xc2, 0xe0, 0xed, 0xef, 0xf0, 0xf4, 0xff),
  { maxLength: 4 },
);
const bound = fc.tuple(text, tail).map(([valid, rest]) => Uint8Array.from([...utf8Encode(valid), ...rest]));

it('intervalOfBytes selects exactly the keys between its bounds, even if they are not valid UTF-8', () => {
  fc.assert(
    fc.property(bound, fc.option(bound), fc.array(key, { minLength: 30, maxLength: 30 }), (from, to, keys) => {
      const interval = intervalOfBytes(from, to);
      expect(isWellFormed(interval.key) && isWellFormed(interval.end ?? '')).toBe(true);
      const isBetween = (one: string): boolean =>
        compareBytes(utf8Encode(one), from) >= 0 && (to === null || compareBytes(utf8Encode(one), to) < 0);
      expect(keys.filter((one) => inInterval(one, interval))).toEqual(keys.filter(isBetween));
    }),
    { numRuns: 1_000 },
  );
});

it('intervalOfBytes shortens a long bound without changing which keys it selects', () => {
  const interval = intervalOfBytes(utf8Encode('😀'.repeat(100_000)), null);
  expect(utf8Length(interval.key)).toBeLessThanOrEqual(boundBytesMax);
  expect(['😀'.repeat(281), `${'😀'.repeat(280)}😁`].map((one) => inInterval(one, interval))).toEqual([false, true]);
});

it('intersecting an interval with a prefix selects the keys of the interval that start with the prefix', () => {
  const interval = fc.record({ key: text, end: text }, { requiredKeys: ['key'] });
  fc.assert(
    fc.property(interval, text, key, (one, prefix, sample) => {
      const common = intersection(one, prefixInterval(prefix));
      expect(common !== null && inInterval(sample, common)).toBe(inInterval(sample, one) && sample.startsWith(prefix));
    }),
    { numRuns: 2_000 },
  );
});

it('prefixEnd handles a prefix with more characters than a function call can have arguments', () => {
  const long = 'k'.repeat(300_000);
  expect(prefixEnd(`${long}a\u{10ffff}`)).toBe(`${long}b`);
});
