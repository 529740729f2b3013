import { randomInt, SeededRandom } from '@skerry/base';
import { expect, test } from 'vitest';
import { nameOf, Names, type Name, type Writer } from './names.ts';

const writers = [1, 2, 3] as Writer[];

test('a set of write IDs contains exactly the IDs that were added to it or merged into it', () => {
  const random = new SeededRandom(1);
  for (let round = 0; round < 200; round++) {
    const [names, others] = [new Names(), new Names()];
    const expected = new Set<Name>();
    for (let i = randomInt(random, 0, 40); i > 0; i--) {
      const name = nameOf(writers[randomInt(random, 0, 2)] as Writer, randomInt(random, 1, 12));
      (randomInt(random, 0, 1) === 0 ? names : others).add(name);
      expected.add(name);
    }
    names.addAll(others);
    const all = writers.flatMap((writer) => Array.from({ length: 13 }, (_, i) => nameOf(writer, i + 1)));
    expect(all.filter((name) => names.has(name))).toEqual(all.filter((name) => expected.has(name)));
  }
});

test('a set of write IDs stores consecutive IDs as one range per writer, in any insertion order', () => {
  const names = new Names();
  for (const n of [3, 1, 4, 2, 5]) for (const writer of writers) names.add(nameOf(writer, n));
  expect(names.size).toBe(3);
  names.add(nameOf(writers[0] as Writer, 7));
  expect(names.size).toBe(4);
});
