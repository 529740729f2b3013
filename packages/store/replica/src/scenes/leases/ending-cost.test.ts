import type { Operation } from '@skerry/api';
import { randomInt, SeededRandom } from '@skerry/base';
import { expect, it, vi } from 'vitest';
import { withHistory } from '../../testing/history.ts';
import { grant, keyNames, program, put, revoke, stateAt } from '../../testing/leases.ts';
import { setOn } from '../../testing/splits.ts';

/** Counts the reads of a lease's key records while it ends, including the reads of deleted ones that a scan passes. */
function readsPerKey(keyCount: number, { isKeyless, expires }: { isKeyless: boolean; expires: boolean }): number {
  const { world, ask } = withHistory({ nodeCount: 1 });
  const ofKind = (operation: Operation): Operation =>
    isKeyless ? operation : ({ ...operation, key: 'k' } as Operation);
  ask(ofKind(grant('l', expires ? 1_000 : 60_000)));
  const writes = keyNames(keyCount).map((key) =>
    world.call('n1', isKeyless ? program(put(key, 'l')) : setOn('l', key)),
  );
  world.until(() => writes.every(({ answer }) => answer !== undefined));
  const { store, keys, leases } = stateAt(world);
  expect(leases.keysOf('l')).toHaveLength(keyCount);
  let reads = 0;
  const get = store.get.bind(store);
  store.get = (key) => {
    if (key.startsWith(keys.leaseKeysFrom('l'))) reads++;
    return get(key);
  };
  if (!expires) world.call('n1', ofKind(revoke('l')));
  world.until(() => leases.find('l') === null);
  store.get = get;
  expect(leases.keysOf('l')).toEqual([]);
  return reads / keyCount;
}

it.each([
  { isKeyless: false, expires: false },
  { isKeyless: false, expires: true },
  { isKeyless: true, expires: false },
  { isKeyless: true, expires: true },
])('ending a lease reads each of its keys a few times at most: %j', (kind) => {
  expect(readsPerKey(3_000, kind)).toBeLessThan(4);
});

it("keysOf() returns a lease's first keys in order, after any sequence of attaches and detaches", () => {
  const { world } = withHistory({ nodeCount: 1 });
  const { leases } = stateAt(world);
  const random = new SeededRandom(1);
  const names = keyNames(1_500);
  const attached = new Set(names.slice(500, 1_000));
  for (const key of attached) leases.attach('l', key);
  for (let round = 0; round < 200; round++) {
    const limit = randomInt(random, 1, 300);
    expect(leases.keysOf('l', limit)).toEqual([...attached].sort().slice(0, limit));
    const grows = round % 50 < 25;
    for (let change = 0; change < 100; change++) {
      const key = names[randomInt(random, 0, names.length - 1)] as string;
      if (grows) attached.add(key);
      else attached.delete(key);
      leases[grows ? 'attach' : 'detach']('l', key);
    }
  }
});

it('the expiry of many leases with the same deadline reads each record of the expiry index a few times at most', () => {
  const { world } = withHistory({ nodeCount: 1 });
  const grants = Array.from({ length: 3_000 }, (_, index) => world.call('n1', grant(`l${index}`, 1_000)));
  world.until(() => grants.every(({ answer }) => answer !== undefined));
  const { store, keys, leases } = stateAt(world);
  const get = vi.spyOn(store, 'get');
  const { applied } = stateAt(world);
  // The server asks this in every tick.
  world.until(() => leases.isEmpty);
  // A node can end its turn between entries, so each must be short.
  expect(grants.length / (stateAt(world).applied - applied)).toBeLessThanOrEqual(16);
  const reads = get.mock.calls.filter(([key]) => key.startsWith(keys.range('y').from));
  expect(reads.length / grants.length).toBeLessThan(5);
});

it('a replica that has only applied the ends of many leases passes over few of them when it first scans the expiry index', () => {
  const { store, keys, leases } = stateAt(withHistory({ nodeCount: 1 }).world);
  const names = keyNames(5_000);
  for (const name of names) leases.extend(name, { ttlMs: 1, order: 0 }, 0);
  for (const name of names) leases.remove(name);
  const get = vi.spyOn(store, 'get');
  expect(leases.listExpired(1, 1)).toEqual([]);
  expect(get.mock.calls.filter(([key]) => key.startsWith(keys.range('y').from)).length).toBeLessThanOrEqual(1_024);
});
