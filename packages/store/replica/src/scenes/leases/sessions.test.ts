import { regionId } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import { registerFlags } from '@skerry/crdt';
import { storedEntries, storedPartitions } from '../../backups/stored-values.ts';
import { MemoryStorage } from '../../store/memory-storage.ts';
import { del, evict } from '../../testing/evictions.ts';
import { answerOf, changesOf, withHistory, type Ask } from '../../testing/history.ts';
import {
  failureOf,
  grant,
  inspect,
  keyNames,
  lock,
  program,
  renew,
  revoke,
  session,
  stateAt,
} from '../../testing/leases.ts';
import { RegionsWorld } from '../../testing/regions-world.ts';
import { get, set, valueOf, versionIn, type World } from '../../testing/world.ts';

const exists = (ask: Ask, name: string): boolean => answerOf(ask(inspect(name)), 'leases').entries.length > 0;
const indexOf = (ask: Ask): number => answerOf(ask(inspect('', { prefix: true, limit: 0 })), 'leases').sessionIndex;

function holding(world: World, key: string, node = 'n1'): [lease: string | null, lockIndex: number] {
  const record = stateAt(world, node).read(key);
  return [record?.lease ?? null, record?.lockIndex ?? 0];
}

function lockAll(ask: Ask, holder: string, count: number): void {
  const steps = keyNames(count).map((key) => lock(key, holder));
  expect(failureOf(ask(program(...steps)))).toBeNull();
}

describe('a Consul-style session', () => {
  it('expires after twice its TTL, counted from the last renewal', () => {
    const { world, ask } = withHistory();
    ask(session('s', {}, 1_000));
    world.run(1_500);
    ask(renew('s'));
    world.run(1_950);
    expect(exists(ask, 's')).toBe(true);
    world.run(200);
    expect(exists(ask, 's')).toBe(false);
  });

  it('without a TTL keeps its data for years, across a renewal and a restart of all nodes', () => {
    const { world, ask } = withHistory();
    const settings = { behavior: 'delete', lockDelayMs: 5, description: 'é' } as const;
    ask(session('s', settings));
    const createIndex = indexOf(ask);
    ask(renew('s'));
    for (const name of world.names) world.crash(name);
    for (const name of world.names) world.start(name);
    world.awaitLeader();
    world.skip(3 * 366 * 24 * 3_600_000);
    world.run(5_000);
    expect(ask(inspect('s'))).toMatchObject({
      entries: [{ session: { ...settings, createIndex } }],
      sessionIndex: createIndex,
    });
  });

  it('wakes a waiting query on any node when it is created, destroyed or expires, and at no other time', () => {
    const { world, ask } = withHistory();
    for (const change of [session('a'), revoke('a'), session('b', {}, 1_000), null]) {
      const waitAbove = indexOf(ask);
      const call = world.call('n3', inspect('', { prefix: true, waitAbove }));
      for (const other of [set('k', 'v'), grant('l'), renew('l'), revoke('l'), renew('a')]) ask(other);
      world.run(200);
      expect(call.answer).toBeUndefined();
      if (change !== null) ask(change);
      expect(answerOf(world.settle(call, 2_500), 'leases').sessionIndex).toBeGreaterThan(waitAbove);
    }
    expect(ask(inspect('a', { waitAbove: indexOf(ask) }), { timeoutMs: 100 })).toMatchObject({ timeout: true });
  });

  it('keeps other sessions from locking a key that it holds, and counts acquisitions in the lock index', () => {
    const { world, ask } = withHistory();
    for (const operation of [session('a'), session('b'), grant('lease')]) ask(operation);
    const steps = [
      [lock('k', 'lease'), 'sessionNotFound', [null, 0]],
      [lock('k', 'a'), null, ['a', 1]],
      [lock('k', 'a'), null, ['a', 1]],
      [lock('k', 'b'), 'lockHeld', ['a', 1]],
      [lock('k', 'b', 'release'), 'lockNotHeld', ['a', 1]],
      [lock('k', 'a', 'release'), null, [null, 1]],
      [lock('k', 'b'), null, ['b', 2]],
    ] as const;
    for (const [step, failure, after] of steps)
      expect([failureOf(ask(program(step))), holding(world, 'k')]).toEqual([failure, after]);
  });

  it('cannot lock a leased key, and a lease cannot take a key that a session has locked', () => {
    const { world, ask } = withHistory();
    for (const operation of [session('s'), grant('lease')]) ask(operation);
    const leasedPut = (key: string) => ({ kind: 'put', key, value: new Uint8Array(1), lease: 'lease' }) as const;
    ask(program(lock('locked', 's'), leasedPut('leased')));
    expect(failureOf(ask(program(leasedPut('locked'))))).toBe('lockHeld');
    expect(failureOf(ask(program(lock('leased', 's'))))).toBe('lockHeld');
    expect([holding(world, 'locked'), holding(world, 'leased')]).toEqual([
      ['s', 1],
      ['lease', 0],
    ]);
  });

  it('releases its keys in a new revision, and leaves their value, version, flags and lock index', () => {
    const { world, ask } = withHistory();
    ask(session('s'));
    const locked = answerOf(ask(program(lock('k', 's'))), 'program').revision;
    const version = versionIn(ask(get('k')));
    expect(ask(revoke('s'))).toMatchObject({ revision: locked + 1 });
    const record = stateAt(world).read('k');
    expect(record).toMatchObject({
      lease: null,
      lockIndex: 1,
      revisions: { createRevision: locked, modRevision: locked + 1 },
    });
    expect([versionIn(ask(get('k'))), registerFlags(record?.value ?? null)]).toEqual([version, 7n]);
    expect(changesOf(ask, 'k').map(({ revision }) => revision)).toEqual([locked + 1, locked]);
  });

  it('keeps a key through plain and quorum-less writes, but not through a delete', () => {
    const { world, ask } = withHistory();
    ask(session('s', { behavior: 'delete' }));
    ask(program(lock('kept', 's'), lock('deleted', 's')));
    for (const operation of [set('kept', '1'), set('kept', '2', false), del('deleted'), set('deleted', 'new')])
      ask(operation);
    expect(valueOf(ask(get('kept')))).toBe('2');
    expect([holding(world, 'kept'), holding(world, 'deleted')]).toEqual([
      ['s', 0],
      [null, 0],
    ]);
    ask(revoke('s'));
    expect([valueOf(ask(get('kept'))), valueOf(ask(get('deleted')))]).toEqual([null, 'new']);
  });

  it.each(['release', 'delete'] as const)(
    'with behavior %s enforces its lock-delay across a failover, and the lock-delay records are removed afterwards',
    (behavior) => {
      const { world, ask: first } = withHistory();
      first(session('a', { behavior, lockDelayMs: 5_000 }));
      first(session('b'));
      first(program(lock('k', 'a'), lock('unlocked', 'a'), lock('unlocked', 'a', 'release')));
      first(revoke('a'));
      const old = world.awaitLeader();
      world.crash(old);
      const node = world.awaitLeader();
      const ask: Ask = (operation) => world.settle(world.call(node, operation));
      const delays = (): number => world.backup(node).filter(({ key }) => /^s\/\w+\/\d\/[LM]\//.test(key)).length;
      world.run(3_000);
      expect([failureOf(ask(program(lock('k', 'b')))), failureOf(ask(program(lock('unlocked', 'b'))))]).toEqual([
        'lockDelay',
        null,
      ]);
      expect(delays()).toBe(2);
      world.run(4_000);
      expect(delays()).toBe(0);
      expect(failureOf(ask(program(lock('k', 'b'))))).toBeNull();
    },
  );

  const endings: [string, (world: World) => unknown][] = [
    ['is destroyed', (world) => world.call('n1', revoke('s'))],
    ['is destroyed by a caller that gives up', (world) => world.call('n1', revoke('s'), { timeoutMs: 0 })],
    ['expires', () => null],
  ];
  describe.each(['release', 'delete'] as const)('with behavior %s', (behavior) => {
    it.each(endings)('releases or deletes at most 128 keys per revision when it %s', (_, end) => {
      const { world, ask } = withHistory();
      ask(session('s', { behavior, lockDelayMs: 60_000 }, 1_000));
      lockAll(ask, 's', 300);
      end(world);
      world.run(3_000);
      const counts = new Map<number, number>();
      for (const { revision } of changesOf(ask, 'k/', { prefix: true }))
        counts.set(revision, (counts.get(revision) ?? 0) + 1);
      expect([...counts.values()]).toEqual([44, 128, 128, 300]);
      for (const node of world.names) {
        const { leases, header } = stateAt(world, node);
        expect([leases.find('s'), leases.keysOf('s')]).toEqual([null, []]);
        expect(keyNames(300).filter((key) => !leases.lockDelays.isDelayed(key, header.clusterMs))).toEqual([]);
      }
    });
  });

  it('cannot be renewed once its invalidation has begun, and the next leader finishes the invalidation', () => {
    const { world, ask } = withHistory();
    ask(session('s', {}, 500));
    lockAll(ask, 's', 1_000);
    const old = world.awaitLeader();
    world.until(() => stateAt(world, old).leases.keysOf('s').length < 1_000);
    world.crash(old);
    const node = world.awaitLeader();
    expect(stateAt(world, node).leases.keysOf('s')).not.toEqual([]);
    expect(world.settle(world.call(node, renew('s')))).toMatchObject({ code: 'LEASE_NOT_FOUND' });
    world.until(() => stateAt(world, node).leases.find('s') === null);
    expect(keyNames(1_000).filter((key) => holding(world, key, node)[0] !== null)).toEqual([]);
  });

  it('counts as a lease in a backup only if it deletes its keys', () => {
    const { world, ask } = withHistory();
    for (const behavior of ['delete', 'release'] as const) {
      ask(session(behavior, { behavior }));
      ask(program(lock(behavior, behavior)));
    }
    world.run(1_000);
    const view = new MemoryStorage();
    view.enqueue(world.backup('n1'));
    view.flushOne();
    expect(storedPartitions(view).flatMap((partition) => [...storedEntries(view, partition, '')])).toMatchObject([
      { key: 'delete', lease: 'delete', flags: '7' },
      { key: 'release', lease: null, flags: '7' },
    ]);
  });
});

describe('a session among several regions', () => {
  /** r1 holds the keys `release` and `delete`, through sessions with these names and behaviors. */
  function started(options: ConstructorParameters<typeof RegionsWorld>[0] = {}): RegionsWorld {
    const world = new RegionsWorld({ nodes: [1, 1], history: true, ...options });
    world.awaitLeaders();
    world.run(2_000);
    world.ask('r1', { kind: 'setLockRegion', prefix: '', region: regionId('r1') });
    world.run(2_000);
    for (const behavior of ['delete', 'release'] as const) {
      world.ask('r1', session(behavior, { behavior }));
      expect(failureOf(world.ask('r1', program(lock(behavior, behavior))))).toBeNull();
    }
    world.until(() => world.isConverged());
    return world;
  }

  it.each(['the log', 'anti-entropy'])(
    'keeps a key that another region writes, when the write arrives by %s',
    (way) => {
      const world = started(way === 'anti-entropy' ? { limits: { regionLogBytesMax: 256 } } : {});
      let isExchanged = false;
      world.passes = (_from, _to, { kind }) => {
        isExchanged ||= kind === 'values';
        return true;
      };
      world.cut('r1', 'r2');
      world.ask('r2', set('release', 'remote'));
      world.ask('r2', del('delete'));
      for (const key of keyNames(30)) world.ask('r2', set(key, 'v'));
      world.run(3_000);
      world.heal();
      world.until(() => world.isConverged());
      expect(isExchanged).toBe(way === 'anti-entropy');
      expect(valueOf(world.ask('r1', get('release')))).toBe('remote');
      expect([holding(world.world('r1'), 'release')[0], holding(world.world('r1'), 'delete')[0]]).toEqual([
        'release',
        null,
      ]);
    },
  );

  it('does not overwrite a concurrent write of another region by releasing a key', () => {
    const world = started();
    world.cut('r1', 'r2');
    world.ask('r2', set('release', 'remote'));
    world.run(500);
    world.ask('r1', revoke('release'));
    world.heal();
    world.until(() => world.isConverged());
    expect(valueOf(world.ask('r1', get('release')))).toBe('remote');
  });

  it('has its keys deleted when its region is evicted, but only if its behavior is `delete`', () => {
    const world = started();
    world.stopRegion('r1');
    evict(world, 'r2', 'r1');
    world.run(3_000);
    expect(['delete', 'release'].map((key) => valueOf(world.ask('r2', get(key))))).toEqual([null, 'release']);
  });
});
