import { expect, it } from 'vitest';
import { tableSizes } from './table-sizes.ts';

class Cache {
  readonly #entries = new Map([['a', { readers: new Set([1, 2, 3]) }]]);

  get size(): number {
    return this.#entries.size;
  }
}

class Node extends Cache {
  readonly #caches = [new Cache(), new Cache()];
  readonly self: object = this;

  get caches(): readonly Cache[] {
    return this.#caches;
  }
}

it('tableSizes sums tables by class and field, including private and inherited fields, and handles cycles', () => {
  expect(Object.fromEntries(tableSizes([new Node()], () => false))).toEqual({
    'Node.#caches': 2,
    'Node.#entries': 1,
    'Node.#entries[].readers': 3,
    'Cache.#entries': 2,
    'Cache.#entries[].readers': 6,
  });
});

it('tableSizes skips excluded objects', () => {
  const sizes = tableSizes([new Node()], (object) => object.constructor === Cache);
  expect([...sizes.keys()].filter((name) => name.startsWith('Cache'))).toEqual([]);
});
