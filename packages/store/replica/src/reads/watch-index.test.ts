import { inInterval, intervalOf } from '@skerry/api';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { WatchIndex, type Watched } from './watch-index.ts';

const text = fc.string({ unit: fc.constantFrom('a', 'b', 'c', '😀'), maxLength: 2 });
const watched: fc.Arbitrary<Watched> = fc.oneof(
  fc.record({ key: text, prefix: fc.boolean() }),
  fc.record({ key: text, end: text }),
  fc.record({ key: text, end: text }),
);

it('the watch index finds each watcher of a key once, while watchers are added and removed', () => {
  fc.assert(
    fc.property(fc.array(fc.tuple(fc.oneof(watched, watched, fc.nat()), text), { size: 'medium' }), (steps) => {
      const index = new WatchIndex<number>();
      const open = new Map<number, Watched>();
      for (const [id, [step, key]] of steps.entries()) {
        if (typeof step === 'number') {
          const [gone, one] = [...open][step % open.size] ?? [-1, { key: '' }];
          index.delete(one, gone);
          open.delete(gone);
        } else {
          index.add(step, id);
          open.set(id, step);
        }
        const found = index.matching(key).flatMap((group) => [...group]);
        const wanted = [...open].filter(([, one]) => inInterval(key, intervalOf(one))).map(([each]) => each);
        expect(found.sort((a, b) => a - b)).toEqual(wanted);
      }
    }),
  );
});
