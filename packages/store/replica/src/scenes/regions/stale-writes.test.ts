import type { Operation, ValueChange, ValueView } from '@skerry/api';
import { nodeId, utf8Decode, utf8Encode } from '@skerry/base';
import { expect, it } from 'vitest';
import { addElement, del, hasRecord, healed, connectOnly, started, update } from '../../testing/evictions.ts';
import type { RegionsWorld } from '../../testing/regions-world.ts';
import { set } from '../../testing/world.ts';

/*
 * I9, I12: a sole survivor applies entries that were never committed. Its successor has replaced them with acknowledged writes, which
 * only other regions still have.
 */

type Type = ValueView['type'];

/** Each key is named after its type. */
const change = (made: ValueChange): Operation => update(made.type, made);
const add = (amount: number): Operation => change({ type: 'counter', action: 'add', amount });
const reset = change({ type: 'counter', action: 'reset' });
const enable = change({ type: 'flag', action: 'enable' });
const stock = (amount: number): Operation => change({ type: 'boundedCounter', action: 'add', amount });
const sibling = (text: string, context: string | null): Operation =>
  change({ type: 'multiRegister', value: utf8Encode(text), context });
const edit = (text: string): Operation =>
  change({ type: 'document', action: 'change', bytes: utf8Encode(text), operations: 1 });

function contextOf(world: RegionsWorld, type: 'multiRegister' | 'document'): string {
  const answer = world.ask('r1', { kind: 'read', key: type, type, consistent: true });
  if (answer.kind !== 'key' || answer.view?.type !== type) throw new Error(`the ${type} does not exist`);
  return answer.view.context;
}

function contentOf(view: ValueView | null | undefined): unknown {
  const text = (all: readonly Uint8Array[]): string => all.map(utf8Decode).toSorted().join();
  if (view === null || view === undefined) return null;
  switch (view.type) {
    case 'register':
      return utf8Decode(view.value);
    case 'multiRegister':
      return text(view.values);
    case 'set':
      return text(view.elements);
    case 'document':
      return text(view.chunks);
    case 'map':
      return utf8Decode(view.fields);
    case 'flag':
      return view.enabled;
    case 'counter':
    case 'boundedCounter':
      return Number(view.total);
  }
}

function expectEverywhere(world: RegionsWorld, expected: Partial<Record<Type, unknown>>): void {
  for (const region of world.regions) {
    const list = world.ask(region, {
      kind: 'list',
      prefix: '',
      after: '',
      limit: 99,
      consistent: true,
      keysOnly: false,
    });
    if (list.kind !== 'list') throw new Error(`${region} does not list its keys`);
    const found = list.entries.map(({ key, value, view }) => [key, value ? utf8Decode(value) : contentOf(view)]);
    expect(Object.fromEntries(found), region).toMatchObject(expected);
  }
}

function losers(world: RegionsWorld, key: Type): unknown[] {
  return world.regions.flatMap((region) => {
    const ledger = world.ask(region, { kind: 'conflicts', prefix: key, limit: 9 });
    return ledger.kind === 'conflicts' ? ledger.entries.map(({ loser }) => contentOf(loser)) : [];
  });
}

function commit(world: RegionsWorld, writes: readonly Operation[], node = 'n1'): void {
  for (const write of writes) expect(world.ask('r1', write, { node })).toMatchObject({ outcome: 'applied' });
}

/** The survivor n1 leads r1, or follows n5. Every key has a value in all regions. */
function prepared(leader: 'n1' | 'n5', otherRegions = [1]): RegionsWorld {
  const nodes = [leader === 'n1' ? 3 : 5, ...otherRegions];
  const world = started(nodes.length, { nodes });
  world.ask('r1', { kind: 'transferLeadership', partition: 0, to: nodeId(leader) }, { client: 'operator' });
  commit(world, [set('register', 'old'), sibling('old', null), add(10_000), addElement('set', 'old')]);
  commit(world, [enable, edit('old')]);
  world.run(1_000);
  return world;
}

interface Fork {
  /** Only the leader and n1 store these, and then they crash. */
  readonly stale: readonly Operation[];
  /** The next leader commits these, and the regions that it reaches receive them. */
  readonly real: readonly Operation[];
}

function fork(world: RegionsWorld, { stale, real }: Fork): void {
  const r1 = world.world('r1');
  const leader = r1.names.find((name) => r1.core(name).status.node().partitions[0]?.role === 'leader') ?? 'n1';
  r1.passes = (from, to) => from !== leader || to === 'n1';
  for (const write of stale) world.call('r1', write, { node: leader, client: 'stale' });
  world.run(30);
  for (const name of new Set([leader, 'n1'])) r1.crash(name);
  r1.passes = () => true;
  commit(world, real, 'n2');
  // Once r2 has collected a later tombstone, it treats every write that it has seen but does not store as deleted.
  world.ask('r2', del('by-r2'));
  if (world.regions.length === 2) world.until(() => !hasRecord(world, 'r2', 'by-r2'));
  world.run(1_000);
  world.stopRegion('r1');
  connectOnly(world);
  r1.start('n1', { alone: true });
  world.ask('r1', { kind: 'changeMembers', add: [], remove: r1.names.slice(1) }, { client: 'operator' });
}

const overwrites = (world: RegionsWorld): Operation[] => [
  set('register', 'stale'),
  sibling('stale', contextOf(world, 'multiRegister')),
  addElement('set', 'old'),
  enable,
  change({
    type: 'document',
    action: 'compact',
    bytes: utf8Encode('stale'),
    operations: 1,
    context: contextOf(world, 'document'),
  }),
];
const untouched = { register: 'old', multiRegister: 'old', set: 'old', flag: true, document: 'old' };
const others = (count: number): Operation[] => Array.from({ length: count }, (_, i) => set(`other${i}`, 'v'));

it.each([
  ['more', 'a crashed leader', 'n1', 3, 0],
  ['as many', 'a follower', 'n5', 1, 0],
  ['fewer', 'a crashed leader', 'n1', 1, 9],
] as const)('%s uncommitted writes of %s do not displace acknowledged ones', (_count, _role, leader, rounds, more) => {
  const world = prepared(leader);
  const round = (text: string, amount: number): Operation[] => [
    set('register', text),
    sibling(text, null),
    add(amount),
    addElement('set', text),
    edit(text),
    stock(amount),
  ];
  const stale = Array.from({ length: rounds }, () => round('stale', 1_000)).flat();
  fork(world, { stale, real: [...round('real', 100), ...others(more)] });
  commit(world, [add(20), addElement('set', 'new')]);
  healed(world);
  expectEverywhere(world, {
    register: 'real',
    multiRegister: 'old,real',
    counter: 10_120,
    set: 'new,old,real',
    document: 'old,real',
    // This is the share of r2. The share of r1 ends with its log.
    boundedCounter: 50,
  });
});

it("when never-committed writes that a region's sole survivor applied are discarded, the values that they replaced are restored", () => {
  const world = prepared('n1');
  fork(world, { stale: [...overwrites(world), reset, add(1)], real: [add(100), ...others(9)] });
  healed(world);
  expectEverywhere(world, { ...untouched, counter: 10_100 });
});

it("a region that has received only a sole survivor's never-committed writes does not spread their effect", () => {
  const world = prepared('n1', [1, 1]);
  connectOnly(world, 'r1r2');
  fork(world, { stale: [add(1), ...overwrites(world)], real: [add(100), ...others(9)] });
  connectOnly(world, 'r1r3');
  world.run(3_000);
  healed(world);
  expectEverywhere(world, { ...untouched, counter: 10_100 });
});

it('the conflict ledger keeps a document whose later changes may depend on a never-committed change', () => {
  const world = prepared('n1');
  fork(world, { stale: [edit('stale')], real: [add(100)] });
  commit(world, [edit('new')]);
  healed(world);
  expect(losers(world, 'document')).toContain('new,old,stale');
});

it.each([
  ['has', ['r1r2']],
  ['lacks', []],
])('writes that the survivor does not know to be committed count once if another region %s them', (_has, links) => {
  const world = prepared('n1');
  const r1 = world.world('r1');
  connectOnly(world, ...links);
  commit(world, [add(100), set('register', 'real'), addElement('set', 'real')]);
  r1.crash('n1');
  commit(world, [add(5), change({ type: 'set', action: 'remove', element: utf8Encode('real') })], 'n2');
  // Another region needs up to a second to pull from the new leader.
  world.run(1_500);
  world.stopRegion('r1');
  r1.start('n1', { alone: true });
  commit(world, [add(20)]);
  healed(world);
  const later = links.length > 0 ? { counter: 10_125, set: 'old' } : { counter: 10_120, set: 'old,real' };
  expectEverywhere(world, { register: 'real', ...later });
  expect([...losers(world, 'counter'), ...losers(world, 'register')]).toEqual([]);
});
