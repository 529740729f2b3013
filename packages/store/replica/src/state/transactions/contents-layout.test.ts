import { changeFields, valueTypes, type FieldKinds } from '@skerry/api';
import { DecodeError, utf8Encode } from '@skerry/base';
import { CausalContext } from '@skerry/crdt';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { decoded, encoded, type Field } from '../encoding/record.ts';
import { changeLayout, viewLayout } from './contents-layout.ts';

const bytes = fc.uint8Array({ maxLength: 8 });
const context = fc.constant(CausalContext.empty().toHandle());
const kinds: { readonly [Kind in keyof FieldKinds]: fc.Arbitrary<FieldKinds[Kind]> } = {
  bytes,
  byteStrings: fc.array(bytes),
  chunk: bytes,
  chunks: fc.array(bytes),
  integer: fc.maxSafeInteger(),
  count: fc.maxSafeNat(),
  amount: fc.integer({ min: 1 }),
  decimal: fc.bigInt().map(String),
  boolean: fc.boolean(),
  context,
  contextOrNull: fc.option(context),
  shares: fc.array(fc.record({ region: fc.string(), left: fc.bigInt().map(String) })),
  jsonObject: fc.constant(utf8Encode('{"a":1}')),
  names: fc.array(fc.string()),
};

const viewFields = Object.entries(valueTypes).map(([type, { view }]) => [type, view] as const);

describe.each<[string, Field<object>, typeof changeFields]>([
  ['changes', changeLayout, changeFields],
  ['views', viewLayout, viewFields],
])('the stored form of %s', (_, layout, variants) => {
  const contents = fc.oneof(
    ...variants.map(([name, fields]) => {
      const [type, action] = name.split('.');
      const values = fc.record(Object.fromEntries(Object.entries(fields).map(([field, kind]) => [field, kinds[kind]])));
      return values.map((rest) => ({ type, action, ...rest }));
    }),
  );

  it('round-trips for every type', () => {
    fc.assert(
      fc.property(contents, (value) => {
        expect(decoded(layout, encoded(layout, value))).toEqual(value);
      }),
      { seed: 1, numRuns: 100 },
    );
  });

  it('is decoded or refused with a DecodeError if it is damaged', () => {
    const property = fc.property(contents, fc.nat(), fc.nat(255), (value, at, byte) => {
      const damaged = encoded(layout, value);
      damaged[at % damaged.length] = byte;
      let outcome: unknown;
      try {
        outcome = decoded(layout, damaged);
      } catch (error) {
        outcome = error;
      }
      expect(outcome instanceof DecodeError || !(outcome instanceof Error)).toBe(true);
    });
    fc.assert(property, { seed: 1, numRuns: 150 });
  });
});
