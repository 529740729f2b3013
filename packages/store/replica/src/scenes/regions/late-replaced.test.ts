import { utf8Encode } from '@skerry/base';
import { expect, it } from 'vitest';
import type { Operation, ValueType } from '@skerry/api';
import {
  addElement,
  del,
  elements,
  evict,
  hasRecord,
  header,
  syncPair,
  connectOnly,
  started,
  update,
} from '../../testing/evictions.ts';
import type { RegionsWorld } from '../../testing/regions-world.ts';
import { setFields } from '../../testing/scenarios/maps.ts';
import { get, set, valueOf } from '../../testing/world.ts';

// Tests of writes that replaced one another and arrive late, when evicted regions rejoin. The scenarios come from a
// black-box review of the design.

/**
 * r3 writes to `k`, and r2 sees that and deletes `k`. r1 receives the delete without the write, and collects the
 * tombstone. The evicted r3 then rejoins through r1. Returns the value in each region.
 */
function shownAfter(type: ValueType, write: (ask: (operation: Operation) => ReturnType<RegionsWorld['ask']>) => void) {
  const world = started(3);
  world.cut('r1', 'r3');
  const l3 = header(world, 'r3').origin;
  world.passes = (from, to, m) => !(from === 'r2' && to === 'r1' && m.kind === 'entries' && m.origin === l3);
  write((operation) => world.ask('r3', operation));
  const end = header(world, 'r3').origins.get(l3)!.applied;
  world.until(() => header(world, 'r2').origins.get(l3)?.applied === end, 10_000, 'r2 has it');
  world.ask('r2', del('k'));
  world.until(() => hasRecord(world, 'r1', 'k'), 10_000, 'tombstone at r1');
  world.run(1_000);
  connectOnly(world);
  evict(world, 'r1', 'r3');
  world.until(() => !hasRecord(world, 'r1', 'k'), 30_000, 'collected');
  connectOnly(world, 'r1r3');
  world.run(5_000);
  world.passes = () => true;
  world.heal();
  world.until(() => world.isConverged(), 60_000, 'convergence');
  world.run(5_000);
  return world.regions.map((region) => {
    if (type === 'register') return valueOf(world.ask(region, get('k')));
    const answer = world.ask(region, { kind: 'read', key: 'k', type, consistent: true });
    return answer.kind === 'key' ? (answer.view ?? null) : answer;
  });
}

const [x, y] = [utf8Encode('x'), utf8Encode('y')];

it.each<[string, ValueType, Operation, (context: string) => Operation]>([
  ['a register that was set twice', 'register', set('k', 'x'), () => set('k', 'y')],
  ['an element that was added twice', 'set', addElement('k', 'x'), () => addElement('k', 'x')],
  ['a field that was set twice', 'map', update('k', setFields({ a: 1 })), () => update('k', setFields({ a: 2 }))],
  ['one of two fields', 'map', update('k', setFields({ a: 1, b: 1 })), () => update('k', setFields({ a: 2 }))],
  [
    'a flag that was enabled twice',
    'flag',
    update('k', { type: 'flag', action: 'enable' }),
    () => update('k', { type: 'flag', action: 'enable' }),
  ],
  [
    'a multi-value register of which the value was replaced',
    'multiRegister',
    update('k', { type: 'multiRegister', value: x, context: null }),
    (context) => update('k', { type: 'multiRegister', value: y, context }),
  ],
  [
    'a document that was compacted',
    'document',
    update('k', { type: 'document', action: 'change', bytes: x, operations: 1 }),
    (context) => update('k', { type: 'document', action: 'compact', bytes: x, operations: 1, context }),
  ],
])(
  'I11: a returning region does not restore an overwritten value whose successor was deleted: %s',
  (_, type, first, second) => {
    const shown = shownAfter(type, (ask) => {
      ask(first);
      const read = type === 'register' ? null : ask({ kind: 'read', key: 'k', type, consistent: true });
      const view = read?.kind === 'key' ? read.view : undefined;
      ask(second(view !== undefined && 'context' in view ? view.context : ''));
    });
    expect(shown).toEqual([null, null, null]);
  },
);

/**
 * r3 and r4 are evicted. r4 sets `k`. r3 sees that write, replaces it, and rejoins through r1. r4 has not seen the
 * replacement, and rejoins through r2. By then, r1 and r2 have collected a tombstone that is later than both writes.
 */
function meetsWhatCameAfter(after: Operation): RegionsWorld {
  const world = started(4);
  connectOnly(world, 'r3r4', 'r1r2');
  evict(world, 'r1', 'r3', 'r4');
  world.until(() => world.regions.slice(2).every((out) => header(world, 'r2').regions.get(out)!.outSince !== null));
  const l3 = header(world, 'r3').origin;
  world.passes = (_from, to, m) => !(to === 'r4' && m.kind === 'entries' && m.origin === l3);
  world.ask('r4', set('k', 'before'));
  world.until(() => valueOf(world.ask('r3', get('k'))) === 'before', 10_000, 'r3 has it');
  world.ask('r3', after);
  world.ask('r1', set('other', '1'));
  world.ask('r1', del('other'));
  world.until(() => ['r1', 'r2'].every((region) => !hasRecord(world, region, 'other')), 30_000, 'collected');
  syncPair(world, 'r1', 'r3');
  syncPair(world, 'r2', 'r4');
  world.passes = () => true;
  world.heal();
  world.until(() => world.isConverged(), 60_000, 'convergence');
  world.run(5_000);
  return world;
}

it.each<[string, Operation, string | null]>([
  ['I11: a register stays deleted if it and its delete rejoin through different regions', del('k'), null],
  ['I12: a register stays overwritten if it and its successor rejoin through different regions', set('k', 'x'), 'x'],
])('%s', (_, after, value) => {
  const world = meetsWhatCameAfter(after);
  for (const region of world.regions) {
    const page = world.ask(region, { kind: 'conflicts', prefix: 'k', limit: 10 });
    const ledger = page.kind === 'conflicts' ? page.entries.map((one) => one.reason) : page;
    expect([region, valueOf(world.ask(region, get('k'))), ledger]).toEqual([region, value, []]);
  }
});

// The delete lists only the dot of the second addition, which is in r3's log. r3 is permanently lost, and r2 keeps no
// log for r1.
it('I11: a returning region does not restore an overwritten value whose successor was deleted, even if the overwriting region is lost', () => {
  const world = started(3);
  connectOnly(world, 'r2r3');
  evict(world, 'r1', 'r2', 'r3');
  evict(world, 'r2', 'r1');
  evict(world, 'r3', 'r1');
  world.run(1_000);
  world.ask('r2', addElement('k', 'x'));
  world.until(() => hasRecord(world, 'r3', 'k'), 10_000, 'r3 has it');
  world.ask('r3', addElement('k', 'x'));
  const l3 = header(world, 'r3').origin;
  const end = header(world, 'r3').origins.get(l3)!.applied;
  world.until(() => header(world, 'r2').origins.get(l3)!.applied === end, 10_000, 'r2 has that');
  world.ask('r2', del('k'));
  world.until(() => ['r2', 'r3'].every((region) => elements(world, region) === null), 10_000, 'deleted');
  world.until(() => header(world, 'r2').stable?.get(l3) === end, 20_000, 'the stable position at r2');
  world.run(20_000);
  world.stopRegion('r3');
  world.heal();
  world.run(30_000);
  for (const region of ['r1', 'r2']) expect([region, elements(world, region)]).toEqual([region, null]);
});

it("I12: a returning region's register does not win over its successor, even if the key also holds another type", () => {
  const world = started(4);
  // r2 receives nothing. It creates the key as a set, later than all the writes below.
  connectOnly(world, 'r1r3', 'r1r4', 'r3r4');
  world.ask('r1', set('k', 'd'));
  world.until(() => ['r3', 'r4'].every((region) => valueOf(world.ask(region, get('k'))) === 'd'), 10_000, 'd');
  connectOnly(world, 'r3r4');
  const l4 = header(world, 'r4').origin;
  world.passes = (_from, to, m) => !(to === 'r3' && m.kind === 'entries' && m.origin === l4);
  world.ask('r3', set('k', 'x'));
  world.until(() => valueOf(world.ask('r4', get('k'))) === 'x', 10_000, 'r4 has x');
  world.ask('r4', set('k', 'y'));
  world.run(1_000);
  world.ask('r2', addElement('k', 'e'));
  connectOnly(world, 'r3r4', 'r1r2');
  world.run(2_000);
  evict(world, 'r1', 'r3', 'r4');
  world.run(2_000);
  syncPair(world, 'r1', 'r3');
  syncPair(world, 'r2', 'r4');
  world.passes = () => true;
  world.heal();
  world.until(() => world.isConverged(), 60_000, 'convergence');
  world.run(5_000);
  for (const region of world.regions) {
    const [replica] = world.world(region).core('n1').replicasForTests;
    const register = replica?.state.read('k')?.value.parts.find(({ type }) => type === 'register');
    expect([region, register]).toMatchObject([region, { value: utf8Encode('y') }]);
  }
});
