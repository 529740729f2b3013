import { describe, expect, it } from 'vitest';
import { foreverMs, leaseTtlMsMax, type Operation } from '@skerry/api';
import { answerOf, changesOf, withHistory, type Ask } from '../../testing/history.ts';
import { grant, inspect, keyNames, renew, revoke, session } from '../../testing/leases.ts';
import { RegionsWorld } from '../../testing/regions-world.ts';
import { get, set, valueOf, World } from '../../testing/world.ts';

const leased = (key: string, lease: string): Operation => ({ ...set(key, 'v'), lease }) as Operation;
const keysOf = (ask: Ask, lease: string): readonly string[] | undefined =>
  answerOf(ask(inspect(lease)), 'leases').entries[0]?.keys;

function attach(ask: Ask, lease: string, count: number): void {
  const then = keyNames(count).map((key) => ({ kind: 'set', key, value: Uint8Array.of(1), lease }) as const);
  for (let at = 0; at < count; at += 100)
    ask({ kind: 'txn', compares: [], then: then.slice(at, at + 100), otherwise: [] });
}

/** How many keys each revision deleted, the latest first. */
function deletions(ask: Ask): Map<number, number> {
  const counts = new Map<number, number>();
  for (const { deleted, revision } of changesOf(ask, 'k/', { prefix: true }))
    if (deleted) counts.set(revision, (counts.get(revision) ?? 0) + 1);
  return counts;
}

function inRegions(count: number): { world: RegionsWorld; ask: Ask } {
  const world = new RegionsWorld({ nodes: Array.from({ length: count }, () => 1), history: true });
  world.awaitLeaders();
  world.run(1_000);
  return { world, ask: (operation, options) => world.ask('r1', operation, options) };
}

describe('a lease that is granted without naming a key', () => {
  it('lasts up to a year, and its grant and renewal report the revision without raising it', () => {
    const { ask } = withHistory();
    ask(set('a', '1'));
    const expected = { outcome: 'applied', ttlMs: leaseTtlMsMax, revision: 2 };
    expect(ask(grant('l', leaseTtlMsMax))).toMatchObject(expected);
    expect(ask(renew('l'))).toMatchObject(expected);
    expect(ask(grant('l'))).toMatchObject({ code: 'LEASE_EXISTS' });
    expect(ask(revoke('l'))).toMatchObject({ ttlMs: 0, revision: 2 });
    expect(ask(renew('l'))).toMatchObject({ code: 'LEASE_NOT_FOUND' });
  });

  it('reports the revision of its own revocation, also when later writes share the log entry', () => {
    const { world, ask } = withHistory();
    ask(grant('l'));
    ask(leased('k', 'l'));
    const calls = [revoke('l'), set('x', '1')].map((operation) => world.call('n1', operation));
    expect(calls.map((call) => world.settle(call))[0]).toMatchObject({ revision: 3 });
  });

  it('no longer owns a key that is rewritten with another lease or without a lease', () => {
    const { ask } = withHistory();
    for (const operation of [grant('a'), grant('b'), leased('moved', 'a'), leased('freed', 'a')]) ask(operation);
    ask(leased('moved', 'b'));
    ask(set('freed', 'v'));
    expect([keysOf(ask, 'a'), keysOf(ask, 'b')]).toEqual([[], ['moved']]);
    ask(revoke('a'));
    expect([valueOf(ask(get('moved'))), valueOf(ask(get('freed')))]).toEqual(['v', 'v']);
  });

  it.each([1, 2])('deletes 128 keys in one revision when it is revoked or expires, with %i regions', (regions) => {
    const { world, ask } = inRegions(regions);
    ask(grant('l'));
    attach(ask, 'l', 128);
    const { revision } = answerOf(ask(revoke('l')), 'lease');
    expect([...deletions(ask)]).toEqual([[revision, 128]]);
    ask(grant('l', 1_000));
    attach(ask, 'l', 128);
    world.run(1_500);
    expect([...deletions(ask).values()]).toEqual([128, 128]);
    world.until(() => world.isConverged());
  });

  it.each([1, 2])(
    'deletes more keys in bounded steps before it confirms the revocation, with %i regions',
    (regions) => {
      const { ask } = inRegions(regions);
      ask(grant('l'));
      attach(ask, 'l', 300);
      const { revision } = answerOf(ask(revoke('l')), 'lease');
      expect([...deletions(ask).values()]).toEqual([44, 128, 128]);
      expect([...deletions(ask).keys()][0]).toBe(revision);
    },
  );

  it('does not delete a later write of a region that was out of reach', () => {
    const { world, ask } = inRegions(2);
    ask(grant('l'));
    ask(leased('k', 'l'));
    world.until(() => world.isConverged());
    world.cut('r1', 'r2');
    world.ask('r2', set('k', 'later'));
    world.run(500);
    ask(revoke('l'));
    world.heal();
    world.until(() => world.isConverged());
    expect(valueOf(ask(get('k')))).toBe('later');
  });

  it('is refused in a region with several partitions', () => {
    const world = new World({ partitionCount: 2 });
    world.awaitLeader();
    for (const operation of [grant('l'), session('s'), renew('l'), revoke('l'), inspect('l')])
      expect(world.settle(world.call('n1', operation))).toMatchObject({ code: 'BAD_REQUEST' });
  });

  it('rejects a grant or query with invalid parameters', () => {
    const { ask } = withHistory();
    for (const operation of [
      grant('l', foreverMs),
      session('s', {}, leaseTtlMsMax),
      session('s', { lockDelayMs: 60_001 }),
      session('s', { description: 'é'.repeat(1_025) }),
      session('s', { description: '\ud800' }),
      { ...session('s'), key: 'k' } as Operation,
      inspect(''),
      inspect('~', { prefix: true }),
      inspect('l', { limit: 1e9 }),
      inspect('l', { waitAbove: -1 }),
    ])
      expect(ask(operation)).toMatchObject({ code: 'BAD_REQUEST' });
  });
});

describe('a lease query', () => {
  it('shows on every node how long a lease has left', () => {
    const { world, ask } = withHistory();
    ask(grant('l', 10_000));
    world.run(3_000);
    for (const node of world.names) {
      const [info] = answerOf(world.settle(world.call(node, inspect('l'))), 'leases').entries;
      expect(info).toMatchObject({ lease: 'l', ttlMs: 10_000 });
      expect(info?.remainingMs).toBeCloseTo(7_000, -2);
    }
    expect(ask(inspect('other'))).toMatchObject({ entries: [], next: null });
  });

  it('pages the keys of a lease', () => {
    const { ask } = withHistory();
    ask(grant('l'));
    attach(ask, 'l', 4);
    const keys = keyNames(4);
    expect(ask(inspect('l', { limit: 2 }))).toMatchObject({ entries: [{ keys: keys.slice(0, 2) }], next: keys[1] });
    expect(ask(inspect('l', { limit: 2, after: 'k/0001' }))).toMatchObject({
      entries: [{ keys: keys.slice(2) }],
      next: null,
    });
    expect(ask(inspect('l', { limit: 0 }))).toMatchObject({ entries: [{ keys: [] }], next: null });
  });

  it('pages the leases under a prefix, over several event-loop iterations', () => {
    const { world, ask } = withHistory();
    const names = Array.from({ length: 600 }, (_, i) => `etcd.${1_000 + i}`);
    const calls = ['consul.1', 'etcd', 'etcd0', ...names].map((name) => world.call('n1', grant(name)));
    for (const call of calls) world.settle(call);
    world.piecesPerTurn = 1;
    const first = answerOf(ask(inspect('etcd.', { prefix: true, limit: 550 })), 'leases');
    const second = answerOf(ask(inspect('etcd.', { prefix: true, after: first.next ?? '' })), 'leases');
    expect([...first.entries, ...second.entries].map(({ lease }) => lease)).toEqual(names);
    expect(second.next).toBeNull();
  });

  it('works locally without a quorum, where a consistent query times out', () => {
    const { world, ask } = withHistory();
    ask(grant('l'));
    world.run(100);
    world.isolate('n1');
    expect(ask(inspect('l', { consistent: false }))).toMatchObject({ entries: [{ lease: 'l' }] });
    expect(ask(inspect('l'), { timeoutMs: 500 })).toMatchObject({ kind: 'leases', timeout: true });
  });
});
