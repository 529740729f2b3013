import { utf8Encode } from '@skerry/base';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { decodeIndexes, effectiveChanges, encodeIndexes } from './rollout-effect.ts';

type Values = Readonly<Record<string, string | null>>;

const layers = ['default/', 'north/'];

function effective(stored: Values, candidate: Values, reads = layers): string[] {
  const changes = Object.entries(candidate).map(([key, value]) => ({
    key,
    bytes: value === null ? null : utf8Encode(value),
  }));
  const bytesOf = (key: string) => (stored[key] == null ? undefined : utf8Encode(stored[key]));
  const indexes = effectiveChanges(
    reads.map((key) => ({ key, prefix: true })),
    changes,
    bytesOf,
  );
  return indexes.map((index) => changes[index]?.key ?? '');
}

it.each<[string, Values, string[]]>([
  ['a default below an override', { 'default/t': '3' }, []],
  ['the override', { 'north/t': '3' }, ['north/t']],
  ["another region's override", { 'south/t': '3' }, []],
  ['a new override that equals the default', { 'north/u': '1' }, []],
  ['a deleted default below an override', { 'default/t': null }, []],
  ['a deleted override', { 'north/t': null }, ['north/t']],
  [
    'a deleted override and the default that it uncovers',
    { 'north/t': null, 'default/t': '3' },
    ['north/t', 'default/t'],
  ],
  ['an override that moves to the default', { 'north/t': null, 'default/t': '2' }, []],
  ['a default below a new override', { 'default/u': '3', 'north/u': '4' }, ['north/u']],
])('effectiveChanges reports the keys that affect an instance after a change to %s', (_, candidate, keys) => {
  expect(effective({ 'default/t': '1', 'default/u': '1', 'north/t': '2' }, candidate)).toEqual(keys);
});

it('effectiveChanges omits only changes that do not affect the merged configuration layers, and is empty exactly if no change does', () => {
  const key = fc.constantFrom('default/a', 'default/b', 'north/a', 'north/b', 'south/a');
  const values = fc.dictionary(key, fc.constantFrom('1', '2', null));
  const merged = (all: Values) => ['a', 'b'].map((name) => all[`north/${name}`] ?? all[`default/${name}`] ?? null);
  const property = fc.property(values, values, (stored, candidate) => {
    const only = Object.fromEntries(effective(stored, candidate).map((one) => [one, candidate[one] ?? null]));
    const after = merged({ ...stored, ...candidate });
    expect(merged({ ...stored, ...only })).toEqual(after);
    expect(Object.keys(only).length > 0).toBe(JSON.stringify(after) !== JSON.stringify(merged(stored)));
  });
  fc.assert(property, { seed: 66, numRuns: 1_000 });
});

it('decodeIndexes is the inverse of encodeIndexes, and returns only indexes in range for missing or malformed text', () => {
  const indexes = fc.uniqueArray(fc.nat(249)).map((all) => all.sort((a, b) => a - b));
  fc.assert(
    fc.property(indexes, (all) => {
      expect(decodeIndexes(encodeIndexes(all), 250)).toEqual(all);
    }),
    { seed: 66 },
  );
  expect([encodeIndexes([]), decodeIndexes(undefined, 2), decodeIndexes('fz-f', 6)]).toEqual([
    '',
    [0, 1],
    [0, 1, 2, 3],
  ]);
});
