import { utf8Decode, utf8Encode, type RegionId } from '@skerry/base';
import { expect, it } from 'vitest';
import type { ValueChange } from '@skerry/api';
import {
  addElement,
  del,
  elements,
  evict,
  hasRecord,
  header,
  syncPair,
  connectOnly,
  update,
} from '../../testing/evictions.ts';
import { RegionsWorld } from '../../testing/regions-world.ts';
import { set } from '../../testing/world.ts';

// These scenarios come from a black-box review of the design.

it('I11: a late entry of an evicted region does not restore a deleted element, even if the key was written again since', () => {
  const world = new RegionsWorld({ nodes: [1, 1, 1], timing: { tombstoneKeepMs: 100 } });
  world.awaitLeaders();
  world.run(1_000);
  world.ask('r1', update('first', { type: 'flag', action: 'enable' }));
  world.until(() => world.isConverged());
  world.cut('r1', 'r3');
  const l3 = header(world, 'r3').origin;
  // r2 does not relay r3's log to r1, so the delete arrives before the write that it deletes.
  world.passes = (from, to, m) => !(from === 'r2' && to === 'r1' && m.kind === 'entries' && m.origin === l3);
  world.ask('r3', addElement('k', 'x'));
  world.until(() => hasRecord(world, 'r2', 'k'), 10_000, 'r2 has it');
  world.ask('r2', del('k'));
  world.until(() => hasRecord(world, 'r1', 'k'), 10_000, 'tombstone at r1');
  evict(world, 'r1', 'r3');
  world.cut('r2', 'r3');
  world.until(() => !hasRecord(world, 'r1', 'k'), 30_000, 'collected');
  world.ask('r1', addElement('k', 'y'));
  world.run(500);
  world.passes = () => true;
  world.run(5_000);
  world.heal();
  world.until(() => world.isConverged(), 60_000, 'convergence');
  world.run(5_000);
  for (const region of world.regions) expect([region, elements(world, region)]).toEqual([region, ['y']]);
});

it("I11: a returning region's delete takes effect in all regions, even if it is older than the collected tombstones", () => {
  const world = new RegionsWorld({ nodes: [1, 1, 1, 1], timing: { tombstoneKeepMs: 100 } });
  world.awaitLeaders();
  world.run(1_000);
  for (const region of world.regions) world.ask(region, set(`by-${region}`, '1'));
  world.until(() => world.isConverged());
  world.run(1_000);
  connectOnly(world, 'r3r4', 'r1r2');
  evict(world, 'r3', 'r1', 'r2');
  evict(world, 'r1', 'r3', 'r4');
  world.run(1_000);
  world.ask('r4', addElement('k', 'x'));
  world.until(() => hasRecord(world, 'r3', 'k'), 10_000, 'r3 has it');
  connectOnly(world, 'r1r2');
  world.ask('r3', del('k'));
  world.run(1_000);
  world.ask('r1', set('other', '1'));
  world.ask('r1', del('other'));
  world.run(1_000);
  world.until(() => !hasRecord(world, 'r1', 'other'), 20_000, 'collected');
  // r3 rejoins through r1, and r4 through r2.
  connectOnly(world, 'r1r3');
  world.run(15_000);
  connectOnly(world, 'r2r4');
  world.run(15_000);
  world.heal();
  world.until(() => world.isConverged(), 60_000, 'convergence');
  world.run(5_000);
  for (const region of world.regions) expect([region, elements(world, region) ?? []]).toEqual([region, []]);
});

const before: Record<'set' | 'counter' | 'multiRegister' | 'document', ValueChange> = {
  set: { type: 'set', action: 'add', element: utf8Encode('x') },
  counter: { type: 'counter', action: 'add', amount: 5 },
  multiRegister: { type: 'multiRegister', value: utf8Encode('x'), context: null },
  document: { type: 'document', action: 'change', bytes: utf8Encode('x'), operations: 1 },
};
const after: Record<'set' | 'counter' | 'multiRegister' | 'document', ValueChange> = {
  set: { type: 'set', action: 'add', element: utf8Encode('y') },
  counter: { type: 'counter', action: 'add', amount: 1 },
  multiRegister: { type: 'multiRegister', value: utf8Encode('y'), context: null },
  document: { type: 'document', action: 'change', bytes: utf8Encode('y'), operations: 1 },
};

it.each(['set', 'counter', 'multiRegister', 'document'] as const)(
  'I7, I11: a write that one returning region delivered is not applied again when a second region returns with it: %s',
  (type) => {
    const world = new RegionsWorld({ nodes: [1, 1, 1], timing: { tombstoneKeepMs: 100 } });
    const view = (region: string): unknown => {
      const answer = world.ask(region, { kind: 'read', key: 'k', type, consistent: true });
      const shown = answer.kind === 'key' ? (answer.view ?? null) : answer;
      return JSON.stringify(shown, (name, value) =>
        name === 'context' ? undefined : value instanceof Uint8Array ? utf8Decode(value) : value,
      );
    };
    world.awaitLeaders();
    world.run(1_000);
    world.ask('r1', set('j', '1'));
    world.until(() => world.isConverged());
    world.run(1_000);
    connectOnly(world, 'r2r3');
    world.ask('r3', update('k', before[type]));
    world.until(() => hasRecord(world, 'r2', 'k'), 10_000, 'r2 has it');
    connectOnly(world);
    evict(world, 'r1', 'r2', 'r3');
    // r3 rejoins first, with its writes.
    connectOnly(world, 'r1r3');
    world.until(() => hasRecord(world, 'r1', 'k'), 20_000, 'r1 has it');
    world.until(() => header(world, 'r1').regions.get('r3' as RegionId)!.outSince === null, 20_000, 'r3 counts');
    world.ask('r1', del('k'));
    world.until(() => ['r1', 'r3'].every((region) => !hasRecord(world, region, 'k')), 60_000, 'collected');
    world.ask('r1', update('k', after[type]));
    const wanted = view('r1');
    // r2 rejoins too, with its copy of r3's log.
    world.heal();
    world.until(() => world.isConverged(), 60_000, 'convergence');
    world.run(3_000);
    for (const region of world.regions) expect([region, view(region)]).toEqual([region, wanted]);
  },
);

/**
 * r3 and r4 are evicted. r4 writes to `k`. r3 sees that write, deletes `k`, and rejoins through r1. r4 has not seen the
 * delete, and rejoins through r2. Then all regions reconnect.
 */
function meetsItsDelete(
  writes: readonly ValueChange[],
  { before = [] }: { readonly before?: readonly ValueChange[] } = {},
): RegionsWorld {
  const world = new RegionsWorld({ nodes: [1, 1, 1, 1], timing: { tombstoneKeepMs: 100 } });
  world.awaitLeaders();
  world.run(1_000);
  for (const region of world.regions) world.ask(region, set(`by-${region}`, '1'));
  for (const change of before) world.ask('r1', update('k', change));
  world.until(() => world.isConverged());
  world.run(1_000);
  connectOnly(world, 'r3r4', 'r1r2');
  evict(world, 'r1', 'r3', 'r4');
  world.until(() => world.regions.slice(2).every((out) => header(world, 'r2').regions.get(out)!.outSince !== null));
  const l3 = header(world, 'r3').origin;
  world.passes = (_from, to, m) => !(to === 'r4' && m.kind === 'entries' && m.origin === l3);
  for (const change of writes) world.ask('r4', update('k', change));
  const l4 = header(world, 'r4').origin;
  const end = header(world, 'r4').origins.get(l4)!.applied;
  world.until(() => header(world, 'r3').origins.get(l4)!.applied === end, 10_000, 'r3 has it');
  world.ask('r3', del('k'));
  // r1 and r2 collect tombstones that are later than all of those writes.
  if (before.length > 0) world.ask('r1', del('k'));
  world.ask('r1', set('other', '1'));
  world.ask('r1', del('other'));
  world.until(
    () => ['r1', 'r2'].every((region) => ['k', 'other'].every((key) => !hasRecord(world, region, key))),
    30_000,
    'collected',
  );
  syncPair(world, 'r1', 'r3');
  syncPair(world, 'r2', 'r4');
  world.passes = () => true;
  world.heal();
  world.until(() => world.isConverged(), 60_000, 'convergence');
  world.run(5_000);
  return world;
}

it.each<[string, readonly ValueChange[]]>([
  ['a set', [before.set]],
  ['a flag', [{ type: 'flag', action: 'enable' }]],
  ['a counter', [before.counter, after.counter]],
  ['a document', [before.document]],
  ['a multi-value register', [before.multiRegister]],
])(
  'I11: a value is deleted, not left empty, if it and its delete rejoin through different regions: %s',
  (_, writes) => {
    const world = meetsItsDelete(writes);
    const [{ type }] = writes as readonly [ValueChange];
    const view = (region: string): unknown => {
      const answer = world.ask(region, { kind: 'read', key: 'k', type, consistent: true });
      return answer.kind === 'key' ? (answer.view ?? null) : answer;
    };
    for (const region of world.regions) expect([region, view(region)]).toEqual([region, null]);
  },
);

it.each<[string, readonly ValueChange[], readonly ValueChange[]]>([
  ['a set', [before.set], [{ type: 'set', action: 'remove', element: utf8Encode('x') }]],
  ['a flag', [{ type: 'flag', action: 'enable' }], [{ type: 'flag', action: 'disable' }]],
  ['a counter', [before.counter], [{ type: 'counter', action: 'reset' }]],
])(
  "I11: a returning region's removal does not recreate a deleted and collected key as an empty value: %s",
  (_, first, writes) => {
    const world = meetsItsDelete(writes, { before: first });
    const [{ type }] = writes as readonly [ValueChange];
    const view = (region: string): unknown => {
      const answer = world.ask(region, { kind: 'read', key: 'k', type, consistent: true });
      return answer.kind === 'key' ? (answer.view ?? null) : answer;
    };
    for (const region of world.regions) expect([region, view(region)]).toEqual([region, null]);
  },
);
