import { ticketText, type Answer } from '@skerry/api';
import { regionId, utf8Encode } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import { dayMs } from '../../testing/aging.ts';
import { expire, expiring, watched } from '../../testing/deadlines.ts';
import {
  addElement,
  connectOnly,
  del,
  elements,
  evict,
  hasRecord,
  healed,
  started,
  update,
} from '../../testing/evictions.ts';
import { answerOf } from '../../testing/history.ts';
import { RegionsWorld, type RegionsOptions } from '../../testing/regions-world.ts';
import { get, set, valueOf, type Call } from '../../testing/world.ts';

const ledger = (world: RegionsWorld, region: string) =>
  answerOf(world.ask(region, { kind: 'conflicts', prefix: '', limit: 100 }), 'conflicts').entries.map(({ key }) => key);
const metric = (world: RegionsWorld, name: string) =>
  world.regions.map((region) => world.world(region).core('n1').status.metrics()[name]);

describe('deadlines in several regions', () => {
  it('a renewal through a partition brings back a whole cart, but undoes neither a logout nor a new write', () => {
    const world = started(2);
    const events = world.call('r1', { kind: 'watch', key: 'k', prefix: false, cursor: null });
    for (const write of [addElement('k', 'tea'), addElement('reused', 'old'), set('session', 'a')])
      world.ask('r1', expiring(1_000, write));
    world.run(300);
    connectOnly(world);
    for (const key of ['k', 'reused', 'session']) world.ask('r2', expire(key, dayMs));
    world.run(5_000);
    expect(elements(world, 'r1')).toBeNull();
    world.ask('r1', del('session'));
    world.ask('r1', addElement('reused', 'new'));
    healed(world);
    for (const region of world.regions)
      expect([
        elements(world, region),
        elements(world, region, 'reused'),
        valueOf(world.ask(region, get('session'))),
      ]).toEqual([['tea'], ['new'], null]);
    expect(watched(events)).toEqual(['set', 'expired', 'set']);
    expect([ledger(world, 'r1'), ledger(world, 'r2')]).toEqual([[], ['reused']]);
  });

  it('regions whose clocks differ keep equal digests, and delete a value only when the last has passed its deadline', () => {
    const world = started(2);
    world.world('r2').setClock('n1', -6_000);
    world.ask('r1', expiring(100, set('k', 'a')));
    world.ask('r1', expiring(100, addElement('cart', 'a')));
    world.run(5_000);
    expect(world.regions.map((region) => valueOf(world.ask(region, get('k'))))).toEqual([null, 'a']);
    world.run(6_000);
    for (const region of world.regions)
      expect([hasRecord(world, region, 'k'), hasRecord(world, region, 'cart'), ledger(world, region)]).toEqual([
        false,
        false,
        [],
      ]);
    expect(metric(world, 'region_digest_mismatches_total')).toEqual([0, 0]);
  });

  it('a report from a clock that was corrected since deletes nothing', () => {
    const world = started(2);
    world.ask('r1', expiring(3_000, set('k', 'a')));
    world.world('r2').setClock('n1', 30_000);
    world.run(1_500);
    connectOnly(world);
    world.world('r2').setClock('n1', 0);
    expect(world.ask('r2', expire('k', dayMs))).toMatchObject({ outcome: 'applied' });
    world.run(5_000);
    healed(world);
    expect(valueOf(world.ask('r1', get('k')))).toBe('a');
  });

  it('an evicted region revives no deleted value, and its renewal does not apply to a recreated one', () => {
    const world = started(2);
    world.ask('r1', expiring(500, set('session', 'a')));
    world.ask('r1', expiring(500, addElement('k', 'old')));
    world.run(300);
    connectOnly(world);
    for (const key of ['k', 'session']) world.ask('r2', expire(key, dayMs));
    evict(world, 'r1', 'r2');
    world.until(() => !hasRecord(world, 'r1', 'k'));
    world.ask('r1', addElement('k', 'new'));
    healed(world);
    for (const region of world.regions) {
      expect([elements(world, region), valueOf(world.ask(region, get('session')))]).toEqual([['new'], null]);
      expect(world.ask(region, { kind: 'read', key: 'k', type: 'set', consistent: true })).not.toHaveProperty(
        'expiresAtMs',
      );
    }
    expect(ledger(world, 'r2').toSorted()).toEqual(['k', 'session']);
  });

  it('a new value that a delayed update hides goes to the ledger, and a removal spares a concurrent write', () => {
    const world = started(2);
    for (const write of [addElement('k', 'old'), set('session', 'a')]) world.ask('r1', expiring(500, write));
    world.run(300);
    connectOnly(world);
    for (const write of [addElement('k', 'delayed'), set('session', 'b')]) world.ask('r2', write);
    world.run(300);
    for (const write of [addElement('k', 'new'), update('session', { type: 'counter', action: 'reset' })])
      world.ask('r1', write);
    healed(world);
    expect([elements(world, 'r1'), ledger(world, 'r1'), valueOf(world.ask('r1', get('session')))]).toEqual([
      null,
      ['k'],
      'b',
    ]);
  });
});

describe('a majority update in a region that has missed a renewal', () => {
  const majority = { regions: 'majority' } as const;

  /** The set `k` expires in r3 in about a second, and the other regions have renewed it. */
  function lagging(options: RegionsOptions = {}): RegionsWorld {
    const world = new RegionsWorld({ nodes: [1, 1, 1], ...options });
    world.awaitLeaders();
    world.run(1_000);
    world.ask('r1', expiring(1_500, addElement('k', 'old')), { regions: 'all' });
    connectOnly(world, 'r1r2');
    expect(world.ask('r1', expire('k', dayMs), majority)).toMatchObject({ valid: true });
    return world;
  }

  function settled(world: RegionsWorld, call: Call): [Answer, string[] | null] {
    world.run(1_000);
    world.heal();
    const answer = world.settle(call);
    world.run(500);
    return [answer, elements(world, 'r3')];
  }

  const kept = [{ valid: true, expiresAtMs: expect.any(Number) }, ['new', 'old']];

  it('reads first if the value expires between the admission and the commit', () => {
    const world = lagging({ nodes: [1, 1, 3] });
    const region = world.world('r3');
    const node = region.names.find((name) => name !== region.leader()) as string;
    region.isolate(node);
    const call = world.call('r3', addElement('k', 'new'), { ...majority, node });
    world.run(2_000);
    region.heal();
    expect(settled(world, call)).toMatchObject(kept);
  });

  it.for(['n1', 'n2'])('reads first through %s, although only one node has the partition', (node) => {
    const world = lagging({ nodes: [1, 1, 2], partitionCount: 2, replication: 1 });
    world.run(2_000);
    expect(settled(world, world.call('r3', addElement('k', 'new'), { ...majority, node }))).toMatchObject(kept);
  });

  it('is never applied once its ticket has been resolved during the read', () => {
    const world = lagging();
    world.run(2_000);
    const call = world.call('r3', addElement('k', 'new'), { ...majority, client: 'b', sequence: 1 });
    const ticket = ticketText({
      region: regionId('r3'),
      partition: 0,
      client: world.world('r3').clientIdOf('b'),
      sequence: 1,
    });
    expect(world.ask('r3', { kind: 'resolve', ticket })).toMatchObject({ outcome: 'notApplied' });
    expect(settled(world, call)).toMatchObject([{ outcome: 'notApplied' }, ['old']]);
  });

  it('finds the key if it restores a value only where that is missing', () => {
    const world = lagging();
    world.run(2_000);
    const changes = [{ type: 'set', action: 'add', element: utf8Encode('new') }] as const;
    const call = world.call('r3', { kind: 'restore', key: 'k', mode: 'create', changes }, majority);
    expect(settled(world, call)).toMatchObject([{ outcome: 'refused' }, ['old']]);
  });
});
