import type { ValueChange } from '@skerry/api';
import { regionId, utf8Encode } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import { expiring } from '../../testing/deadlines.ts';
import { evict } from '../../testing/evictions.ts';
import { RegionsWorld } from '../../testing/regions-world.ts';
import { put, txn } from '../../testing/spanning.ts';
import { add, alone, update } from '../../testing/typed-steps.ts';
import { get, set, valueOf } from '../../testing/world.ts';

/** Three new regions, of which r3 has never run. */
function withoutR3(): RegionsWorld {
  const world = new RegionsWorld({ nodes: [3, 1, 1] });
  world.stopRegion('r3');
  world.run(2_000);
  return world;
}

const missing =
  'r3 has not connected; start it. If the cluster is new and the region will never run: skerry region evict r3 --force';

it('a region that has never met its peers accepts every type and deadlines, and merges them later', () => {
  const world = new RegionsWorld({ nodes: [3, 1] });
  world.stopRegion('r2');
  const bytes = utf8Encode('v');
  const changes: ValueChange[] = [
    { type: 'counter', action: 'add', amount: 1 },
    { type: 'boundedCounter', action: 'add', amount: 1 },
    { type: 'set', action: 'add', element: bytes },
    { type: 'flag', action: 'enable' },
    { type: 'multiRegister', value: bytes, context: null },
    { type: 'document', action: 'change', bytes, operations: 1 },
    { type: 'map', action: 'update', fields: utf8Encode('{"a":1}') },
  ];
  const writes = [true, false].flatMap((consistent) => [
    expiring(60_000, set(`expiring-${consistent}`, 'v', consistent)),
    // A bounded counter always needs a quorum.
    ...changes
      .filter(({ type }) => consistent || type !== 'boundedCounter')
      .map((change) => ({ ...alone(update(`${change.type}-${consistent}`, change)), consistent })),
  ]);
  for (const write of writes) expect(world.ask('r1', write), JSON.stringify(write)).toMatchObject({ valid: true });
  expect(world.ask('r1', txn([add('in-txn', 1)]))).toMatchObject({ succeeded: true });

  world.startRegion('r2');
  const listing = (region: string): unknown =>
    world.ask(region, { kind: 'list', prefix: '', after: '', limit: 100, consistent: true, keysOnly: false });
  world.until(() => world.isConverged());
  expect(listing('r2')).toMatchObject({ entries: { length: writes.length + 1 } });
  expect(listing('r2')).toEqual(listing('r1'));
  world.run(61_000);
  expect(listing('r2')).toMatchObject({ entries: { length: writes.length - 1 } });
});

describe('while the first voters are not agreed', () => {
  it('the status of the voters names the missing region and the way out', () => {
    expect(withoutR3().ask('r1', { kind: 'voters' })).toMatchObject({ pending: expect.stringContaining(missing) });
  });

  it.each(['majority', 'all', 'global', 2] as const)(
    'a call with regions: %j is refused for that reason within 5 s, and has no effect',
    (regions) => {
      const world = withoutR3();
      const calls = [set('k', 'v'), get('k')].map((operation) => world.world('r1').call('n2', operation, { regions }));
      world.run(5_100);
      for (const { answer } of calls)
        expect(answer).toMatchObject({ kind: 'error', detail: expect.stringContaining(missing) });
      world.startRegion('r3');
      world.run(3_000);
      expect(valueOf(world.ask('r1', get('k'), { regions }))).toBeNull();
    },
  );

  it('a short call times out as usual in the first seconds of its node, and is refused afterwards', () => {
    const world = withoutR3();
    const read = (): unknown => world.ask('r1', get('k'), { regions: 'majority', timeoutMs: 1_000 });
    expect(read()).toMatchObject({ timeout: true });
    world.run(2_000);
    expect(read()).toMatchObject({ kind: 'error', detail: expect.stringContaining(missing) });
  });

  it("such a call succeeds if the region connects meanwhile, and its client's next write of that key does not overtake it", () => {
    const world = withoutR3();
    const r1 = world.world('r1');
    const calls = [r1.call('n1', set('k', 'first'), { regions: 'majority' }), r1.call('n1', set('k', 'second'))];
    const other = r1.call('n1', set('other', 'v'));
    world.run(1_000);
    expect([calls[1]?.answer, other.answer]).toMatchObject([undefined, { valid: true }]);
    world.startRegion('r3');
    world.until(() => calls.every(({ answer }) => answer !== undefined));
    expect(calls.map(({ answer }) => answer)).toMatchObject([{ valid: true }, { valid: true }]);
    expect(valueOf(world.ask('r1', get('k')))).toBe('second');
  });

  it("a transaction overtakes none of its client's waiting writes", () => {
    const world = withoutR3();
    const r1 = world.world('r1');
    world.run(3_000);
    r1.call('n1', set('a', 'first'), { regions: 'majority', timeoutMs: 1_000 });
    const longer = r1.call('n1', set('b', 'first'), { regions: 'majority' });
    const both = r1.call('n1', txn([put('a', 'second'), put('b', 'second')]));
    world.until(() => both.answer !== undefined);
    expect([longer.answer, both.answer]).toMatchObject([{ kind: 'error' }, { succeeded: true }]);
  });

  it("such a call delays neither its client's renewals nor the calls of others", () => {
    const world = withoutR3();
    const r1 = world.world('r1');
    world.ask('r1', { kind: 'leaseGrant', lease: 'l', ttlMs: 2_000, key: 'k' });
    world.run(1_000);
    const held = [set('k', 'v'), get('k')].map((operation) => r1.call('n1', operation, { regions: 'majority' }));
    const renewal = r1.call('n1', { kind: 'leaseKeepAlive', lease: 'l', key: 'k' });
    world.run(500);
    expect(renewal.answer).toMatchObject({ outcome: 'applied' });
    world.run(2_000);
    expect(world.ask('r1', get('k'), { client: 'other', regions: 'majority', timeoutMs: 200 })).toMatchObject({
      kind: 'error',
    });
    expect(held.map(({ answer }) => answer)).toEqual([undefined, undefined]);
  });

  it("regions: 'reachable' waits for the regions that are up", () => {
    const world = withoutR3();
    const regions = 'reachable';
    expect(world.ask('r1', set('k', 'v'), { regions })).toMatchObject({ valid: true, replicatedTo: ['r1', 'r2'] });
    expect(valueOf(world.ask('r2', get('k'), { regions }))).toBe('v');
  });

  it('the forced eviction of the missing region lets majority calls succeed', () => {
    const world = withoutR3();
    evict(world, 'r1', 'r3');
    world.ask('r1', { kind: 'forceVoters', region: regionId('r3'), voting: false });
    expect(world.ask('r1', set('k', 'v'), { regions: 'majority' })).toMatchObject({ valid: true });
  });
});
