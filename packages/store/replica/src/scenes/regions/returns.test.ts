import { partitionId, regionId, utf8Encode } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import type { Operation, ValueChange, ValueType } from '@skerry/api';
import { encodeLinkFrame, type LinkMessage } from '../../regions/frames/link-message.ts';
import {
  addElement,
  del,
  elements,
  evict,
  hasRecord,
  header,
  healed,
  syncPair,
  connectOnly,
  started,
  update,
} from '../../testing/evictions.ts';
import { markAsLegacy } from '../../testing/older-data.ts';
import type { RegionsWorld } from '../../testing/regions-world.ts';
import { get, set, valueOf, versionIn } from '../../testing/world.ts';

// A returning region uses causal-context merge: dots determine which writes were deleted, and timestamps choose among
// the rest.

const count = (amount: number): Operation => update('k', { type: 'counter', action: 'add', amount });
const shown = (world: RegionsWorld, key = 'k'): unknown[] =>
  world.regions.map((region) => valueOf(world.ask(region, get(key))));
const noLogs = { limits: { regionLogBytesMax: 1 } };

function views(world: RegionsWorld, type: ValueType): unknown[] {
  return world.regions.map((region) => {
    const answer = world.ask(region, { kind: 'read', key: 'k', type, consistent: true });
    return answer.kind === 'key' ? (answer.view ?? null) : answer;
  });
}

function losers(world: RegionsWorld): unknown[] {
  return world.regions.flatMap((region): unknown[] => {
    const page = world.ask(region, { kind: 'conflicts', prefix: '', limit: 1_000 });
    return page.kind === 'conflicts' ? page.entries.map(({ loser }) => loser) : [page];
  });
}

/** r1 evicts r2, which is partitioned and runs `meanwhile`. Then r1 deletes `k` and collects the tombstone. */
function deleteWhileEvicted(world: RegionsWorld, meanwhile: readonly Operation[] = []): void {
  world.until(() => world.isConverged());
  connectOnly(world);
  evict(world, 'r1', 'r2');
  for (const operation of meanwhile) world.ask('r2', operation);
  world.run(100);
  world.ask('r1', del('k'));
  world.until(() => !hasRecord(world, 'r1', 'k'), 30_000, 'the delete is forgotten');
  world.run(1_000);
}

describe.each([
  ['with its log', {}],
  ['without any log', noLogs],
])('a region that returns %s', (_, options) => {
  it.each<[string, ValueType, readonly ValueChange[]]>([
    ['a set', 'set', [{ type: 'set', action: 'add', element: utf8Encode('x') }]],
    [
      'an empty set',
      'set',
      (['add', 'remove'] as const).map((action) => ({ type: 'set', action, element: utf8Encode('x') })),
    ],
    ['a flag that is off', 'flag', [{ type: 'flag', action: 'disable' }]],
    ['a counter', 'counter', [2, 3].map((amount) => ({ type: 'counter', action: 'add', amount }))],
    [
      'a counter at zero',
      'counter',
      [
        { type: 'counter', action: 'add', amount: 2 },
        { type: 'counter', action: 'reset' },
      ],
    ],
    ['a multi-value register', 'multiRegister', [{ type: 'multiRegister', value: utf8Encode('x'), context: null }]],
    ['a document', 'document', [{ type: 'document', action: 'change', bytes: utf8Encode('x'), operations: 1 }]],
  ])('I11: drops %s that was deleted in its absence, although the tombstone was collected', (_what, type, changes) => {
    const world = started(2, options);
    for (const change of changes) world.ask('r2', update('k', change));
    deleteWhileEvicted(world);
    healed(world);
    expect([views(world, type), losers(world)]).toEqual([[null, null], []]);
  });

  it('I11: drops a register that was deleted in its absence, although the tombstone was collected', () => {
    const world = started(2, options);
    world.ask('r2', set('k', 'x'));
    deleteWhileEvicted(world);
    healed(world);
    expect([shown(world), losers(world)]).toEqual([[null, null], []]);
  });

  it('delivers a write that no collected delete concerns with its original version, and loses an overwrite of a deleted key', () => {
    const world = started(2, options);
    world.ask('r2', set('k', 'x'));
    deleteWhileEvicted(world, [set('k', 'y'), set('other', 'y')]);
    const written = versionIn(world.ask('r2', get('other')));
    healed(world);
    expect([shown(world, 'other'), versionIn(world.ask('r1', get('other')))]).toEqual([['y', 'y'], written]);
    expect(shown(world)).toEqual([null, null]);
  });

  it('I11, I12: delivers the element that it added to a set that was deleted meanwhile, and no other element', () => {
    const world = started(2, options);
    world.ask('r2', addElement('k', 'x'));
    deleteWhileEvicted(world, [addElement('k', 'y')]);
    healed(world);
    expect(world.regions.map((region) => elements(world, region))).toEqual([['y'], ['y']]);
  });

  it('I12: has its change to a deleted document recorded in a conflict ledger', () => {
    const world = started(2, options);
    const change = (text: string): Operation =>
      update('k', { type: 'document', action: 'change', bytes: utf8Encode(text), operations: 1 });
    world.ask('r2', change('x'));
    deleteWhileEvicted(world, [change('y')]);
    healed(world);
    expect(views(world, 'document')).toEqual([null, null]);
    expect(losers(world)).toContainEqual(expect.objectContaining({ type: 'document', chunks: [utf8Encode('y')] }));
  });
});

describe('a counter that is deleted and collected while an evicted region keeps incrementing it', () => {
  function counted(options = {}): RegionsWorld {
    const world = started(2, options);
    for (const amount of [2, 3]) world.ask('r2', count(amount));
    deleteWhileEvicted(world, [count(10), count(20)]);
    healed(world);
    return world;
  }

  it("keeps the later increments if that region's log still has them", () => {
    const world = counted();
    expect([views(world, 'counter'), losers(world)]).toMatchObject([[{ total: '30' }, { total: '30' }], []]);
  });

  it("I11, I12: goes to the conflict ledger as a whole if that region's log is gone, because a sum does not show which increments were deleted", () => {
    const world = counted(noLogs);
    expect(views(world, 'counter')).toEqual([null, null]);
    expect(losers(world)).toEqual([{ type: 'counter', total: '35' }]);
  });
});

it('I12: an older write loses in all regions to a delete whose tombstone one region still has', () => {
  const world = started(3);
  connectOnly(world, 'r1r2');
  world.ask('r3', set('k', 'older'));
  world.run(100);
  world.ask('r1', set('k', 'x'));
  world.ask('r1', del('k'));
  world.run(1_000);
  connectOnly(world);
  evict(world, 'r1', 'r3');
  world.until(() => !hasRecord(world, 'r1', 'k'), 30_000, 'r1 forgets');
  syncPair(world, 'r1', 'r3');
  expect(shown(world)).toEqual([null, null, null]);
  healed(world);
  expect(shown(world)).toEqual([null, null, null]);
  expect(losers(world)).toContainEqual({ type: 'register', value: utf8Encode('older') });
});

it('I16: a watch does not repeat a collected delete whose tombstone returns and replaces an older one (seed 128200102)', () => {
  const world = started(3, { ...noLogs, timing: { tombstoneKeepMs: 5_000 } });
  world.ask('r1', set('k', 'x'));
  world.until(() => world.isConverged());
  const watch = world.call('r1', { kind: 'watch', key: 'k', prefix: false, cursor: null });
  connectOnly(world, 'r1r2');
  world.ask('r3', del('k'));
  world.run(100);
  world.ask('r1', del('k'));
  world.run(1_000);
  connectOnly(world);
  evict(world, 'r1', 'r2', 'r3');
  world.until(() => !hasRecord(world, 'r1', 'k'), 30_000, 'r1 collects the tombstone');
  // These writes cause state exchanges, in which r1 receives the older tombstone from r3 and then its own from r2.
  for (const region of ['r2', 'r3']) world.ask(region, set(`by-${region}`, '2'));
  syncPair(world, 'r1', 'r3');
  syncPair(world, 'r1', 'r2');
  healed(world);
  const events = watch.answers.flatMap((answer) => (answer.kind === 'watch' ? answer.events : []));
  expect(events).toMatchObject([{ key: 'k', value: null }]);
});

it('I11: a log entry that arrives during a state exchange does not restore a key that the sender deleted and collected', () => {
  const world = started(3);
  connectOnly(world, 'r1r2');
  world.ask('r2', set('k', 'x'));
  world.until(() => hasRecord(world, 'r1', 'k'));
  world.ask('r1', del('k'));
  world.ask('r1', set('other', '1'));
  world.run(1_000);
  // r2 does not learn of the eviction, so it keeps its log for r3.
  connectOnly(world);
  evict(world, 'r1', 'r3');
  world.until(() => !hasRecord(world, 'r1', 'k'), 30_000, 'r1 forgets');
  let isAsked = false;
  let isHeld = true;
  world.passes = (_from, to, message) => {
    const { kind } = message;
    if (kind === 'entries') return message.region !== 'r1';
    isAsked ||= kind === 'valuesAsk';
    // This makes r3 pull the log from r2.
    if (kind === 'trimmed') return !isAsked;
    if (kind === 'digestsAsk') return to === 'r1';
    return kind !== 'valuesAsk' || !isHeld;
  };
  connectOnly(world, 'r1r3');
  world.until(() => isAsked, 20_000, 'the page of k is through');
  connectOnly(world, 'r1r3', 'r2r3');
  world.run(6_000);
  // The final state would not show an entry that has passed, because the exchange then fetches its key again.
  expect(valueOf(world.ask('r3', get('k')))).toBeNull();
  // Block new anti-entropy runs, or the regions would notice that they differ and compare again.
  world.passes = (_from, _to, { kind }) => kind !== 'digestsAsk' && kind !== 'entries';
  isHeld = false;
  world.until(() => hasRecord(world, 'r3', 'other'), 20_000, 'the state is taken');
  world.run(1_000);
  expect(valueOf(world.ask('r3', get('k')))).toBeNull();
});

it('a returning region accepts every consistent write while it catches up', () => {
  const world = started(2);
  world.ask('r1', set('k', 'x'));
  deleteWhileEvicted(world);
  world.heal();
  for (let i = 0; hasRecord(world, 'r2', 'k'); i++) {
    expect(i).toBeLessThan(1_000);
    expect(world.ask('r2', set('mine', `${i}`), { timeoutMs: 50 })).toMatchObject({ outcome: 'applied' });
    world.run(10);
  }
});

describe('a region that is permanently lost and evicted', () => {
  it('causes no log entries or tombstones to be retained', () => {
    const world = started(3);
    world.stopRegion('r3');
    evict(world, 'r1', 'r3');
    world.ask('r1', set('k', 'x'));
    world.ask('r2', del('by-r3'));
    const isTidy = (region: string): boolean => {
      const { origins, legacyTombstones } = header(world, region);
      return (
        !hasRecord(world, region, 'by-r3') &&
        legacyTombstones.count === 0 &&
        [...origins.values()].every(({ bytes }) => bytes === 0)
      );
    };
    world.until(() => isTidy('r1') && isTidy('r2'), 10_000, 'nothing is kept');
  });

  it('is not readmitted by late frames, even those of an earlier return', () => {
    const world = started(2);
    const said: LinkMessage[] = [];
    world.passes = (from, _to, message) => from !== 'r2' || said.push(message) > 0;
    evict(world, 'r1', 'r2');
    world.until(() => !header(world, 'r1').regions.get(regionId('r2'))!.evicted, 10_000, 'it is back');
    expect(said.map(({ kind }) => kind)).toContain('back');
    world.stopRegion('r2');
    evict(world, 'r1', 'r2');
    for (const message of [...said, ...said]) {
      const frame = encodeLinkFrame(partitionId(0), message);
      world.world('r1').linkEvent('n1' as never, (core, now) => core.receiveFrame(regionId('r2'), frame, now));
      world.run(100);
    }
    expect(header(world, 'r1').regions.get(regionId('r2'))).toMatchObject({ evicted: true });
  });

  it('does not block tombstone collection with log entries that no region has', () => {
    const world = started(2, noLogs);
    world.ask('r2', set('k', 'x'));
    world.until(() => world.isConverged());
    connectOnly(world);
    world.ask('r2', del('k'));
    world.run(1_000);
    // The tombstone arrives with a later position than the one at which anti-entropy began.
    let isTold = false;
    let isHeld = true;
    world.passes = (_from, to, { kind }) => {
      isTold ||= to === 'r1' && kind === 'digests';
      return kind === 'keysAsk' ? !isHeld : kind !== 'entries' && (!isTold || kind !== 'trimmed');
    };
    world.heal();
    world.until(() => isTold, 10_000, 'the exchange begins');
    world.ask('r2', set('more', '1'));
    isHeld = false;
    world.until(() => valueOf(world.ask('r1', get('k'))) === null, 10_000, 'the tombstone comes');
    world.stopRegion('r2');
    world.run(3_000);
    expect(hasRecord(world, 'r1', 'k')).toBe(true);
    evict(world, 'r1', 'r2');
    world.until(() => !hasRecord(world, 'r1', 'k'), 10_000, 'the tombstone goes');
  });
});

describe('regions on the legacy merge rule', () => {
  it.each(['r1', 'r2'])('an evicted region comes back once %s has switched', (late) => {
    const world = started(2, { nodes: [2, 2] });
    world.ask('r1', set('k', 'x'));
    deleteWhileEvicted(world, [set('mine', 'y')]);
    const release = markAsLegacy(world.world(late));
    world.heal();
    world.run(5_000);
    expect(world.regions.map((region) => valueOf(world.ask(region, get('mine', false))))).toEqual([null, 'y']);
    release();
    healed(world);
    expect([shown(world), shown(world, 'mine')]).toEqual([
      [null, null],
      ['y', 'y'],
    ]);
  });

  it.each(['waits', 'replaces'] as const)(
    'a region that was stopped in stage "%s" of a version 0.1 re-seeding rejoins after its upgrade',
    (stage) => {
      const world = started(3, { nodes: [1, 2, 1] });
      const r2 = world.world('r2');
      world.ask('r1', set('k', 'x'));
      world.until(() => world.isConverged());
      connectOnly(world, 'r2r3');
      world.ask('r3', set('third', 'z'));
      world.ask('r2', set('mine', 'y'));
      world.ask('r3', del('by-r3'));
      world.until(() => hasRecord(world, 'r2', 'third'));
      world.run(1_000);
      connectOnly(world);
      evict(world, 'r1', 'r2', 'r3');
      world.ask('r1', del('k'));
      world.until(() => !hasRecord(world, 'r1', 'k'), 30_000, 'r1 forgets');
      const release = markAsLegacy(r2);
      const { origin, context, clock } = header(world, 'r2');
      const values = [{ key: 'third', value: null }];
      // Simulate that r2 has merged a page of r1's state, which lacks r3's write, and has collected later tombstones.
      for (const name of r2.names) r2.core(name).replicasForTests[0]!.state.header.collected = clock;
      r2.core(r2.leader()!).replicasForTests[0]!.proposals.proposeTogether([
        { kind: 'reseed', from: regionId('r1'), ended: origin, outSince: clock, yields: false },
        ...(stage === 'waits'
          ? []
          : [{ kind: 'replaceValues', positions: new Map(), context, values, legacyTombstones: [] } as const]),
      ]);
      world.until(() => header(world, 'r2').origin !== origin);
      world.run(1_000);
      expect(header(world, 'r2').reseeding?.stage).toBe(stage);
      world.stopRegion('r2');
      release();
      world.startRegion('r2');
      healed(world);
      expect(['k', 'mine', 'third'].map((key) => shown(world, key)[0])).toEqual([null, 'y', 'z']);
      expect(world.ask('r2', set('again', '1'))).toMatchObject({ outcome: 'applied' });
    },
  );
});
