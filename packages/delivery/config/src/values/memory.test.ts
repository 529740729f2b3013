import { utf8Encode } from '@skerry/base';
import { lostValue, type Raw } from '@skerry/recipes/copy';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { decodeMemory, encodeMemory, withTypes, type Memory } from './memory.ts';
import { entriesOf, versionOf } from './version.ts';

const register = (text: string): Raw => ({ kind: 'register', bytes: utf8Encode(text) });
const layer = (target: string, values: Readonly<Record<string, Raw>>): Memory['layers'][number] => {
  const held = new Map(Object.entries(values).map(([name, raw]) => [target + name, { raw, version: `v-${name}` }]));
  return [target, { held, deleted: new Map([[`${target}gone`, 'v-gone']]), forgotten: 'v-0' }];
};
const memory: Memory = {
  tokens: ['token'],
  layers: [
    layer('default/', { a: register('hidden'), count: { kind: 'plain', value: 7 } }),
    layer('north/', { a: register('shown') }),
  ],
};
const version = versionOf(entriesOf(memory.layers));
const text = encodeMemory(memory, version, []);
const files = new Map([
  ['a', register('shown')],
  ['count', register('7')],
]);

test('the saved files and their metadata are enough to restore every layer, including overridden values and CRDT values', () => {
  expect(decodeMemory(text, files)).toEqual(memory);
  expect(versionOf(withTypes(files, memory)).digest).toBe(version.digest);
});

test('the saved metadata restores a value that an encrypted override hides', () => {
  const layers = [layer('default/', { a: register('hidden') }), layer('north/', { 'a.age': register('shown') })];
  const merged = versionOf(entriesOf(layers, ['age']));
  expect([...merged.entries.keys()]).toEqual(['a.age']);
  expect(decodeMemory(encodeMemory({ tokens: [], layers }, merged, ['age']), merged.entries)?.layers).toEqual(layers);
});

test('if a saved file was edited or is missing, its value is marked as lost and its key version is kept', () => {
  for (const values of [new Map<string, Raw>(), new Map(files).set('a', register('edited'))])
    expect(decodeMemory(text, values)?.layers[1]?.[1].held.get('north/a')).toEqual({ raw: lostValue, version: 'v-a' });
});

test('decoding corrupt metadata never throws, and never yields values that were not saved', () => {
  const damaged = fc
    .tuple(fc.nat(text.length), fc.nat(8), fc.string({ maxLength: 4 }))
    .map(([at, count, inserted]) => text.slice(0, at) + inserted + text.slice(at + count));
  const property = fc.property(damaged, (candidate) => {
    expect([null, memory]).toContainEqual(decodeMemory(candidate, files));
  });
  fc.assert(property, { seed: 24, numRuns: 500 });
});
