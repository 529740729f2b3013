import type { ControlOperation, Idempotency, Operation } from '@skerry/api';
import { partitionId, regionId, utf8Encode } from '@skerry/base';
import { describe, expect, test } from 'vitest';
import { downgradeObstacles, storedClusterVersion, storedFeatures } from '../downgrade.ts';
import type { StorageRecord } from '../ports/storage.ts';
import { stateKeys } from '../store/keys.ts';
import { MemoryStorage } from '../store/memory-storage.ts';
import { evict, update } from '../testing/evictions.ts';
import { keyNames } from '../testing/leases.ts';
import { RegionsWorld, type RegionsOptions } from '../testing/regions-world.ts';
import { k0, k1, k2, put, region, txn } from '../testing/spanning.ts';
import { set, World, type WorldOptions } from '../testing/world.ts';

const idempotency: Idempotency = { name: 'a', fingerprint: 'f', keepMs: 5_000, mode: 'write' };
const flagged = txn([{ kind: 'set', key: 'k', value: utf8Encode('v'), flags: '1' }]);
const addStock = update('stock', { type: 'boundedCounter', action: 'add', amount: 5 });

function storageOf(records: readonly StorageRecord[]): MemoryStorage {
  const storage = new MemoryStorage();
  storage.enqueue(records);
  storage.flushOne();
  return storage;
}

const usedIn = (records: readonly StorageRecord[]): ReadonlySet<string> => storedFeatures(storageOf(records));

const namedIn = (records: readonly StorageRecord[]): string[] =>
  downgradeObstacles(usedIn(records)).map((line) => line.slice(0, line.indexOf(':')));

/**
 * The headers, and the records with one key prefix: `l/` is the log, and `s/l` is one record type of the applied state.
 */
function only(kind: string, records: readonly StorageRecord[]): StorageRecord[] {
  return records.filter(({ key }) => {
    const short = key.replace(/^s\/\w+\/\d\//, 's/');
    return short === 's/h' || short.startsWith('r/') || short.startsWith(kind);
  });
}

function oneRegion(options: WorldOptions = {}): World {
  const world = new World({ initialRelease: 3, ...options });
  world.awaitLeader();
  world.run(1_000);
  return world;
}

function twoRegions(options: RegionsOptions = {}): RegionsWorld {
  const world = new RegionsWorld({ nodes: [1, 1], upgraded: ['r1', 'r2', 'r3'], ...options });
  world.awaitLeaders();
  world.run(3_000);
  return world;
}

function savedAfter(world: World, operation: Operation | ControlOperation, options: Parameters<World['call']>[2] = {}) {
  expect(world.settle(world.call('n1', operation, options)).kind).not.toBe('error');
  world.run(1_000);
  return world.backup('n1');
}

const provocations: Readonly<Record<string, () => readonly StorageRecord[]>> = {
  revisions: () => savedAfter(oneRegion({ history: true }), set('k', 'v')),
  flags: () => savedAfter(oneRegion(), flagged),
  idempotency: () => savedAfter(oneRegion(), set('k', 'v'), { idempotency }),
  lockRegions: () => savedAfter(oneRegion(), { kind: 'setLockRegion', prefix: 'jobs/', region: regionId('r') }),
  safeEviction() {
    const world = twoRegions();
    world.ask('r1', addStock);
    world.cut('r1', 'r2');
    evict(world, 'r1', 'r2');
    world.run(1_000);
    return world.world('r1').backup('n1');
  },
};

test('a node can be downgraded until the command that finalizes the upgrade is in its log, committed or not', () => {
  const world = oneRegion({ history: true });
  const leader = world.awaitLeader();
  expect(storedClusterVersion(storageOf(savedAfter(world, set('k', 'v'))))).toBe(3);
  world.call(leader, { kind: 'finalizeUpgrade' });
  world.until(() => world.replica(leader).clusterVersion === 5);
  for (const name of world.names) if (name !== leader) world.pause(name);
  world.run(100);
  expect(world.replica(leader).upgradeStatus().state).toBe('waiting');
  expect(storedClusterVersion(storageOf(world.backup(leader)))).toBe(5);
});

describe('a downgrade to 0.2', () => {
  test.each(Object.keys(provocations))(
    'is prevented by %s, which is detected both in the state and in the log',
    (name) => {
      const records = provocations[name]?.() ?? [];
      expect(namedIn(only('s/', records))).toContain(name);
      expect(namedIn(records.filter(({ key }) => key.startsWith('l/')))).toContain(name);
    },
  );

  test('is not prevented by voting regions, by write authors while history is off, or by features that 0.2 has', () => {
    const world = twoRegions({ partitionCount: 3 });
    for (const operation of [addStock, txn([put(k0, 'a'), put(k1, 'b')]), set('k', 'v', false)])
      expect(world.ask('r1', operation).kind).not.toBe('error');
    world.world('r1').call('n1', set('k', 'w'), { client: 'ann', author: 'ann', regions: 'all' });
    world.run(2_000);
    for (const name of world.regions) {
      const records = world.world(name).backup('n1');
      expect([...usedIn(records)]).toEqual(expect.arrayContaining(['boundedCounter', 'txnAbroad', 'zones']));
      expect(namedIn(records)).toEqual([]);
    }
  });

  test('is prevented by a command that is not committed', () => {
    const world = oneRegion();
    const leader = world.awaitLeader();
    for (const name of world.names) if (name !== leader) world.pause(name);
    world.call(leader, flagged);
    world.run(100);
    expect(namedIn(only('s/', world.backup(leader)))).toEqual([]);
    expect(namedIn(world.backup(leader))).toEqual(['flags']);
  });

  test('is prevented by a pending write with an idempotency key', () => {
    const world = oneRegion();
    world.isolate('n1');
    expect(namedIn(only('w/', savedAfter(world, set('k', 'v', false), { idempotency })))).toEqual(['idempotency']);
  });

  test('is prevented by the header of a staged snapshot', () => {
    const [active, staged] = [0, 1].map((generation) => stateKeys(partitionId(0), generation).header);
    const header = savedAfter(oneRegion({ history: true }), set('k', 'v')).find(({ key }) => key === active);
    const records = oneRegion().backup('n1');
    expect(namedIn(records)).toEqual([]);
    expect(namedIn([...records, { ...header!, key: staged! }])).toEqual(['revisions']);
  });

  test('is possible again once idempotency keys have left the state, the sessions and the log', () => {
    const world = oneRegion({ limits: { logKeepEntries: 4 } });
    savedAfter(world, set('k', 'v'), { idempotency });
    const reuse = world.call('n1', set('k', 'w'), { idempotency: { ...idempotency, fingerprint: 'g' } });
    expect(world.settle(reuse)).toMatchObject({ code: 'IDEMPOTENCY_KEY_REUSED' });
    world.run(idempotency.keepMs + 1_000);
    for (const key of keyNames(20)) world.settle(world.call('n1', set(key, 'v'), { client: 'b' }));
    world.run(1_000);
    expect(namedIn(world.backup('n1'))).toEqual(['idempotency']);
    expect(namedIn(savedAfter(world, set('k', 'x'), { answeredBelow: 3 }))).toEqual([]);
  });

  test('is prevented by an idempotency key in a cross-partition transaction, or in a write that waits for one', () => {
    const world = region();
    world.run(1_000);
    const { store } = world.replica('n1').partitionsForTests[0]?.state ?? expect.unreachable();
    const found = new Set<string>();
    const options = (name: string) => ({ client: name, idempotency: { ...idempotency, name } });
    world.call('n1', txn([put(k0, 'a'), put(k1, 'b'), put(k2, 'c')]), options('a'));
    // The records are short-lived, so this looks at the unsaved state after every step.
    for (let step = 0; step < 200 && found.size < 3; step++) {
      world.step();
      const records = [...store.scan({ from: 'r/', to: 's0' })];
      for (const kind of ['s/l', 's/i', 's/u']) if (namedIn(only(kind, records)).length > 0) found.add(kind);
      if (found.has('s/l') && !found.has('s/u')) world.call('n1', set(k0, 'v'), options(`b${step}`));
    }
    expect([...found].toSorted()).toEqual(['s/i', 's/l', 's/u']);
  });

  test('is prevented by a value with flags from another region, even if that value lost a conflict', () => {
    const world = twoRegions({ nodes: [1, 1, 1] });
    world.stopRegion('r3');
    world.cut('r1', 'r2');
    world.ask('r1', flagged);
    world.run(100);
    world.ask('r2', set('k', 'later'));
    world.heal();
    world.run(5_000);
    const records = world.world('r2').backup('n1');
    expect(namedIn(only('s/k', records))).toEqual([]);
    for (const kind of ['l/', 's/g', 's/o']) expect(namedIn(only(kind, records)), kind).toEqual(['flags']);
  });
});
