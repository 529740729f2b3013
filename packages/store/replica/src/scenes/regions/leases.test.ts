import { ByteWriter, regionId, replicaId, utf8Encode } from '@skerry/base';
import { applyOperation, CausalContext, defaultLimits, encodeValue, prepareOperation } from '@skerry/crdt';
import { describe, expect, it } from 'vitest';
import type { Operation, TxnOperation } from '@skerry/api';
import { storedEntries, storedPartitions } from '../../backups/stored-values.ts';
import { evict, healed } from '../../testing/evictions.ts';
import { RegionsWorld } from '../../testing/regions-world.ts';
import { get, set, swap, valueOf } from '../../testing/world.ts';

const onLease = (operation: Operation, lease = 'l'): Operation => ({ ...operation, lease }) as Operation;

const grant = (world: RegionsWorld, ttlMs = 60_000): unknown =>
  world.ask('r1', { kind: 'leaseGrant', lease: 'l', ttlMs, key: 'lock' });

const see = (world: RegionsWorld, region: string, key: string): string | null => valueOf(world.ask(region, get(key)));

const setBegins = ((): Uint8Array => {
  const writer = new ByteWriter();
  const op = { type: 'set', action: 'add', element: utf8Encode('e') } as const;
  const dot = { replica: replicaId(1), sequence: 1 };
  const stamp = { wallMs: 1, counter: 0, replica: replicaId(1) };
  const context = CausalContext.empty();
  const made = prepareOperation(null, op, { dot, stamp, limits: defaultLimits });
  encodeValue(writer, applyOperation(null, made!, context).state);
  return writer.finish().slice(0, 3);
})();

function started(options: ConstructorParameters<typeof RegionsWorld>[0] = {}): RegionsWorld {
  const world = new RegionsWorld({ nodes: [1, 3, 1], ...options });
  world.awaitLeaders();
  world.run(1_000);
  return world;
}

describe('a key attached to a lease of a lost region', () => {
  it('is deleted in all other regions once that region is evicted, while its unleased keys remain', () => {
    const world = started();
    grant(world);
    world.ask('r1', onLease(swap('lock', 'r1', null)));
    world.ask('r1', onLease(set('service', 'r1')));
    world.ask('r1', set('plain', 'r1'));
    world.until(() => world.isConverged());
    world.stopRegion('r1');
    world.run(5_000);
    expect(see(world, 'r2', 'lock')).toBe('r1');

    evict(world, 'r2', 'r1');
    world.until(() => see(world, 'r2', 'lock') === null && see(world, 'r3', 'lock') === null, 5_000, 'a free lock');
    world.ask('r2', swap('lock', 'r2', null));
    world.run(5_000);
    for (const region of ['r2', 'r3']) {
      expect(see(world, region, 'lock')).toBe('r2');
      expect(see(world, region, 'service')).toBeNull();
      expect(see(world, region, 'plain')).toBe('r1');
    }
  });

  it('I20: stays after the eviction if it is a vote for a global lock', () => {
    const world = started({ nodes: [1, 1] });
    const vote = 'skerry/lock/l@global/vote/r1/1';
    grant(world);
    for (const key of [vote, 'lock']) world.ask('r1', onLease(set(key, 'r1')));
    world.until(() => world.isConverged());
    world.stopRegion('r1');
    world.run(5_000);
    evict(world, 'r2', 'r1');
    world.until(() => see(world, 'r2', 'lock') === null, 5_000, 'a free lock');
    world.run(1_000);
    expect(see(world, 'r2', vote)).toBe('r1');
  });

  it('is found without decoding values of other types, which may be large', () => {
    const world = started();
    grant(world);
    world.ask('r1', onLease(set('lock', 'r1')));
    world.until(() => world.isConverged());
    world.stopRegion('r1');
    for (const name of world.world('r2').names) {
      const { state, nodeContext } = world.world('r2').core(name).replicasForTests[0]!;
      // The record starts like a set, and the rest of it cannot be decoded.
      nodeContext.store.put(state.keys.user('a set'), Uint8Array.of(0, ...setBegins, 0xff, 0xff));
    }
    evict(world, 'r2', 'r1');
    world.until(() => see(world, 'r2', 'lock') === null, 5_000, 'a free lock');
  });

  it("keeps its new owner's value, even if another region processes the eviction later", () => {
    const world = started();
    grant(world);
    world.ask('r1', onLease(set('lock', 'r1')));
    world.until(() => world.isConverged());
    world.stopRegion('r1');
    world.cut('r2', 'r3');
    evict(world, 'r2', 'r1');
    world.until(() => see(world, 'r2', 'lock') === null, 5_000, 'a free lock');
    world.ask('r2', swap('lock', 'r2', null));
    world.run(1_000);
    evict(world, 'r3', 'r1');
    world.until(() => see(world, 'r3', 'lock') === null, 5_000, 'a free lock');
    world.heal();
    world.until(() => world.isConverged());
    expect(see(world, 'r2', 'lock')).toBe('r2');
    expect(see(world, 'r3', 'lock')).toBe('r2');
  });

  it('is deleted by the next leader if the leader crashes right after the eviction', () => {
    const world = started();
    grant(world);
    for (let i = 0; i < 300; i++) world.call('r1', onLease(set(`k${i}`, 'r1')));
    world.until(() => see(world, 'r3', 'k299') !== null);
    world.until(() => world.isConverged());
    world.stopRegion('r1');
    evict(world, 'r2', 'r1');
    world.world('r2').crash(world.world('r2').awaitLeader());
    const left = (): number => {
      const name = world.world('r2').names.find((one) => world.world('r2').isUp(one)) as string;
      const answer = world.ask(
        'r2',
        { kind: 'list', prefix: 'k', after: '', limit: 1, consistent: true, keysOnly: true },
        { node: name },
      );
      return answer.kind === 'list' ? answer.entries.length : -1;
    };
    world.until(() => left() === 0, 20_000, 'no key left');
  });

  it("is deleted by the eviction even if the lease was the region's first write", () => {
    const world = new RegionsWorld({ nodes: [1, 1], partitionCount: 8 });
    world.awaitLeaders();
    const keys = Array.from({ length: 32 }, (_, i) => `k${i}`);
    for (const key of keys) {
      world.ask('r1', { kind: 'leaseGrant', lease: 'l', ttlMs: 60_000, key });
      world.ask('r1', onLease(set(key, 'r1')));
    }
    world.until(() => world.isConverged());
    world.stopRegion('r1');
    evict(world, 'r2', 'r1');
    world.until(() => keys.every((key) => see(world, 'r2', key) === null), 10_000, 'all gone');
  });

  it('is distinguished from unleased keys that the same transaction wrote', () => {
    const world = started();
    grant(world);
    const put = (key: string, lease?: string): TxnOperation => ({
      kind: 'set',
      key,
      value: utf8Encode('r1'),
      ...(lease === undefined ? {} : { lease }),
    });
    const txn = (then: TxnOperation[], otherwise: TxnOperation[] = []): unknown =>
      world.ask('r1', { kind: 'txn', compares: [], then, otherwise });
    txn([put('plain'), put('leased', 'l')]);
    txn([put('both1', 'l'), put('both2', 'l')]);
    txn([put('either')], [put('either', 'l')]);
    world.until(() => world.isConverged());
    world.stopRegion('r1');
    evict(world, 'r2', 'r1');
    world.until(() => see(world, 'r2', 'leased') === null, 5_000, 'the leased key is gone');
    world.run(1_000);
    expect(['plain', 'both1', 'both2', 'either'].map((key) => see(world, 'r2', key))).toEqual(['r1', null, null, 'r1']);
  });
});

describe('a region that is unreachable but still running', () => {
  it('keeps its locks as long as it is not evicted', () => {
    const world = started();
    grant(world, 200_000);
    world.ask('r1', onLease(set('lock', 'r1')));
    world.until(() => world.isConverged());
    for (const other of ['r2', 'r3']) world.cut('r1', other);
    world.run(30_000);
    expect(see(world, 'r2', 'lock')).toBe('r1');
    world.heal();
    world.run(2_000);
    expect(see(world, 'r1', 'lock')).toBe('r1');
  });

  it('loses its locks if it is evicted, and sees the new holder when it returns', () => {
    const world = started();
    grant(world, 200_000);
    world.ask('r1', onLease(set('lock', 'r1')));
    world.until(() => world.isConverged());
    for (const other of ['r2', 'r3']) world.cut('r1', other);
    world.ask('r1', onLease(set('late', 'r1')));
    evict(world, 'r2', 'r1');
    world.until(() => see(world, 'r2', 'lock') === null, 5_000, 'a free lock');
    world.ask('r2', set('lock', 'r2'));
    world.heal();
    world.until(() => see(world, 'r1', 'lock') === 'r2', 30_000, 'the new holder is seen');
    // The key `late` survives, because the eviction did not see it and its lease has not expired.
    world.until(() => world.isConverged(), 30_000, 'convergence');
    expect(see(world, 'r2', 'late')).toBe('r1');
  });
});

describe('a lease in a cluster of two regions', () => {
  const revoke: Operation = { kind: 'leaseRevoke', lease: 'l', key: 'lock' };

  it.each([
    ['expiry', 0, false],
    ['revocation', 0, true],
    ['expiry with many keys', 300, false],
    ['revocation with many keys', 300, true],
  ])('by %s leaves the locks that were taken elsewhere after the eviction', (_, more, isRevoked) => {
    const world = started({ nodes: [1, 1] });
    const keys = ['lock', ...Array.from({ length: more }, (_, i) => `more/${i}`)];
    const retaken = keys.filter((_, i) => i % 50 === 0);
    grant(world, isRevoked ? 60_000 : 4_000);
    for (const key of [...keys, 'own']) world.call('r1', onLease(set(key, 'r1')));
    world.until(() => see(world, 'r2', 'own') === 'r1');
    world.cut('r1', 'r2');
    evict(world, 'r2', 'r1');
    world.until(() => see(world, 'r2', 'own') === null);
    for (const key of retaken) world.ask('r2', swap(key, 'r2', null));
    expect(see(world, 'r1', 'lock')).toBe('r1');
    if (isRevoked) expect(world.ask('r1', revoke)).toMatchObject({ outcome: 'applied' });
    world.until(() => see(world, 'r1', 'lock') === null && see(world, 'r1', 'own') === null);
    healed(world);
    for (const region of world.regions) for (const key of retaken) expect(see(world, region, key)).toBe('r2');
  });

  it('keeps its keys if its revocation was fenced (cancelled) before it committed', () => {
    const world = started({ nodes: [1, 1] });
    grant(world);
    world.ask('r1', onLease(set('lock', 'r1')));
    const [replica] = world.world('r1').core('n1').replicasForTests;
    const id = { client: world.world('r1').clientIdOf('late'), sequence: 1, answeredBelow: 1 };
    replica!.proposals.proposeOwn({ kind: 'fence', id });
    replica!.proposals.proposeOwn({ kind: 'leaseRevoke', id, lease: 'l' });
    world.run(200);
    expect(see(world, 'r1', 'lock')).toBe('r1');
  });
});

it('the keys that an eviction would delete can be listed beforehand', () => {
  const world = started({ nodes: [1, 1, 1] });
  grant(world);
  world.ask('r1', onLease(set('lock', 'r1')));
  world.ask('r1', set('plain', 'r1'));
  world.until(() => world.isConverged());
  const leased = (region: string): string[] =>
    [...world.world('r2').core('n1').status.leasedKeys(regionId(region))].flat();
  expect([leased('r1'), leased('r3')]).toEqual([['lock'], []]);
});

it('a backup marks a key that is leased in another region', () => {
  const world = started({ nodes: [1, 1] });
  grant(world);
  for (const operation of [onLease(set('leased', 'v')), set('plain', 'v')]) world.ask('r1', operation);
  world.run(1_000);
  const { stored } = world.world('r2').core('n1').status;
  const entries = storedPartitions(stored).flatMap((partition) => [...storedEntries(stored, partition, '')]);
  expect(entries.map(({ key, lease }) => [key, lease])).toEqual([
    ['leased', 'remote'],
    ['plain', null],
  ]);
});
