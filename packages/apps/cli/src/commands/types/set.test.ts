import { expect, test } from 'vitest';
import { set } from './set.ts';

test('the changes between two large sets take a constant number of reads per element', () => {
  const count = 2_000;
  let reads = 0;
  const counted = (from: number): Uint8Array[] =>
    new Proxy(
      Array.from({ length: count }, (_, i) => Buffer.from(`e${from + i}`)),
      { get: (all, name) => (reads++, Reflect.get(all, name) as unknown) },
    );
  const changes = set.changesTo({ type: 'set', elements: counted(1) }, { type: 'set', elements: counted(0) });
  expect(changes).toEqual([
    { type: 'set', action: 'remove', element: Buffer.from('e0') },
    { type: 'set', action: 'add', element: Buffer.from(`e${count}`) },
  ]);
  expect(reads).toBeLessThan(10 * count);
});
