import { regionId, utf8Decode } from '@skerry/base';
import { partitionOf, type Answer, type Operation, type WatchAnswer } from '@skerry/api';
import { describe, expect, it, vi } from 'vitest';
import { filled, goes, isSplit, manyKeys, split, stays } from '../testing/splits.ts';
import { set, World, type Call, type WorldOptions } from '../testing/world.ts';

/* I16: a watch delivers each change once and in order, or marks the gap with `reset`, or ends with an error. */

const watchAll = (cursor: string | null) => ({ kind: 'watch', key: '', prefix: true, cursor }) as const;
const remove = (key: string): Operation => ({ kind: 'delete', key, consistent: true });
const add = (key: string): Operation => ({
  kind: 'update',
  key,
  change: { type: 'counter', action: 'add', amount: 1 },
  consistent: true,
});
const write = (world: World, operation: Operation, at = 'n1'): Answer => world.settle(world.call(at, operation));
const pagesOf = ({ answers }: Call): WatchAnswer[] => answers.filter((answer) => answer.kind === 'watch');
const hasState = (watch: Call): boolean => pagesOf(watch).some(({ reset }) => reset === 'last');

/** The events of the state or of the changes, as `key=value`. */
function received(watch: Call, part: 'state' | 'changes'): string[] {
  return pagesOf(watch)
    .filter(({ reset }) => (reset !== undefined) === (part === 'state'))
    .flatMap(({ events }) => events)
    .map(({ key, value, view }) => `${key}=${view?.type === 'counter' ? view.total : value && utf8Decode(value)}`);
}

/** One node whose state takes several pages, and a watch that has read the first. `a` is in that page, and `z` is in the last. */
function betweenPages(options: WorldOptions = {}): { world: World; watch: Call; readOn: () => void } {
  const world = new World({ nodeCount: 1, ...options });
  world.awaitLeader();
  for (const key of ['b1', 'b2', 'b3']) write(world, set(key, ''.padEnd(150_000)));
  for (const operation of [set('a', '0'), set('y', '0'), set('z', '0'), add('zc')]) write(world, operation);
  world.watchersRead = false;
  const watch = world.call('n1', watchAll(''));
  expect(world.settle(watch)).toMatchObject({ reset: 'more' });
  const readOn = (): void => {
    world.watchersRead = true;
    world.linkEvent('n1', (core, now) => core.watchReady(watch.handle, now));
    world.run(50);
  };
  return { world, watch, readOn };
}

const small = (events: readonly string[]): string[] => events.filter((event) => !event.startsWith('b'));

describe("a watch's initial state that takes several pages", () => {
  it('is the state at its cursor, and every later change follows once, also after a resume', () => {
    const { world, watch, readOn } = betweenPages();
    const writes = [set('a', '1'), set('z', '1'), set('a', '2'), set('z', '2'), remove('y'), set('x', '1'), add('zc')];
    for (const operation of writes) write(world, operation);
    readOn();
    const changes = ['a=1', 'z=1', 'a=2', 'z=2', 'y=null', 'x=1', 'zc=2'];
    expect(small(received(watch, 'state'))).toEqual(['a=0', 'y=0', 'z=0', 'zc=1']);
    expect(received(watch, 'changes')).toEqual(changes);
    const resumed = world.call('n1', watchAll(pagesOf(watch).find(({ reset }) => reset === 'last')!.cursor));
    world.run(20);
    expect(received(resumed, 'changes')).toEqual(changes);
  });

  it('includes a key that is deleted between two pages, even if the tombstone is collected', () => {
    const { world, watch, readOn } = betweenPages({ timing: { tombstoneKeepMs: 10 } });
    write(world, remove('y'));
    world.until(() => world.core('n1').replicasForTests[0]!.state.read('y') === null, 60_000);
    readOn();
    expect(received(watch, 'state')).toContain('y=0');
    expect(received(watch, 'changes')).toEqual(['y=null']);
  });

  it('ends with an error when the overwritten values exceed their limit', () => {
    const { world, watch } = betweenPages({ limits: { logKeepBytes: 100_000 } });
    write(world, remove('b3'));
    expect(watch.answer).toMatchObject({ kind: 'error', code: 'OVERLOADED' });
  });
});

it('a resumed watch delivers the deletion of a counter before the value of the recreated counter', () => {
  const world = new World({ nodeCount: 1 });
  world.awaitLeader();
  const { cursor } = world.settle(world.call('n1', watchAll(null))) as WatchAnswer;
  for (const operation of [add('c'), remove('c'), add('c'), add('c')]) write(world, operation);
  const resumed = world.call('n1', watchAll(cursor));
  world.run(20);
  expect(received(resumed, 'changes')).toEqual(['c=null', 'c=2']);
});

it('a cursor from a history that was lost in a restore leads to a reset', () => {
  const world = new World({ nodeCount: 1 });
  world.awaitLeader();
  write(world, set('kept', '1'));
  world.run(10);
  const backup = world.backup('n1');
  for (let i = 0; i < 10; i++) write(world, set('lost', `${i}`));
  const { cursor } = world.settle(world.call('n1', watchAll(null))) as WatchAnswer;
  world.crash('n1');
  world.restore('n1', backup);
  world.start('n1');
  const watch = world.call('n1', watchAll(cursor));
  world.until(() => hasState(watch));
  expect(received(watch, 'state')).toEqual(['kept=1']);
});

describe('after a recovery has reused log indices', () => {
  const cursorAt = (world: World, name: string): string =>
    (world.settle(world.call(name, watchAll(null))) as WatchAnswer).cursor;
  const resumes = (world: World, name: string, cursor: string): WatchAnswer =>
    world.settle(world.call(name, watchAll(cursor))) as WatchAnswer;
  const writeMany = (world: World, key: string, count: number): void => {
    for (let i = 0; i < count; i++) world.settle(world.call('n1', set(key, `${i}`), { client: `${key}${i}` }));
  };

  it.each([
    ['three nodes', { nodeCount: 3 }],
    ['partitions on other nodes', { nodeCount: 5, partitionCount: 4, replication: 3 }],
  ])('with %s, every restored node resets older cursors and resumes newer ones', (_name, options) => {
    const world = filled(options);
    world.run(5_000);
    const backups = world.names.map((name) => world.backup(name));
    // The second restore of the same backup invalidates the cursors of the first.
    for (const round of [1, 2]) {
      writeMany(world, 'lost', 3);
      const old = cursorAt(world, 'n1');
      for (const name of world.names) world.crash(name);
      for (const [at, name] of world.names.entries()) world.restore(name, backups[at]!);
      for (const [at, name] of world.names.entries()) {
        world.start(name, { restoredAs: 100 * round + at });
        world.run(10);
      }
      for (const key of manyKeys) writeMany(world, key, 2 * round);
      const fresh = cursorAt(world, 'n1');
      for (const name of world.names) {
        expect(resumes(world, name, old).reset, name).toBeDefined();
        expect(resumes(world, name, fresh).reset, name).toBeUndefined();
      }
    }
  });

  it.each([1, 3])(
    'a region of %i nodes that is created again resets the cursors of its previous incarnation',
    (nodeCount) => {
      const world = new World({ nodeCount });
      writeMany(world, 'lost', 3);
      const old = cursorAt(world, 'n1');
      for (const name of world.names) world.wipe(name);
      for (const name of world.names) world.start(name);
      const [early, live] = [world.call('n1', watchAll(old)), world.call('n1', watchAll(null))];
      writeMany(world, 'new', 10);
      const fresh = cursorAt(world, 'n1');
      expect([hasState(early), hasState(live)]).toEqual([true, false]);
      for (const name of world.names) {
        // The second cursor has the form that 0.3 issued.
        for (const cursor of [old, old.split('@')[0]!]) expect(resumes(world, name, cursor).reset, name).toBeDefined();
        expect(resumes(world, name, fresh).reset, name).toBeUndefined();
      }
    },
  );

  it('a sole survivor resets a cursor from entries that it never had, also after another restart', () => {
    const world = filled();
    world.isolate('n1');
    for (let i = 0; i < 3; i++) write(world, set('lost', `${i}`), 'n2');
    const old = cursorAt(world, 'n2');
    for (const name of world.names) world.crash(name);
    world.start('n1', { alone: true });
    writeMany(world, 'new', 10);
    const fresh = cursorAt(world, 'n1');
    world.run(500);
    world.crash('n1');
    world.start('n1');
    expect(resumes(world, 'n1', old).reset).toBeDefined();
    expect(resumes(world, 'n1', fresh).reset).toBeUndefined();
  });
});

describe('a watch on a node that is partitioned from its region', () => {
  it.each(['leader', 'follower'])(
    'reports `behind` on a %s, until it has delivered the changes that it missed',
    (role) => {
      const world = filled();
      world.run(100);
      const name = world.names.find((one) => (one === world.leader()) === (role === 'leader'))!;
      const other = world.names.find((one) => one !== name)!;
      const [watch, healthy] = [world.call(name, watchAll(null)), world.call(other, watchAll(null))];
      world.settle(watch);
      world.isolate(name);
      write(world, set('missed', '1'), other);
      world.until(() => pagesOf(watch).at(-1)?.behind === true, 5_000, 'a page that says behind');
      world.heal();
      world.until(() => pagesOf(watch).at(-1)?.behind === undefined);
      expect(received(watch, 'changes')).toEqual(['missed=1']);
      expect(pagesOf(healthy).filter(({ behind }) => behind)).toEqual([]);
    },
  );

  it('reports `behind` for a partition that other nodes host', () => {
    const world = filled({ nodeCount: 5, partitionCount: 2, replication: 3 });
    const outsiders = (): string[] => world.names.filter((name) => !world.core(name).replicasForTests[1]!.hasState);
    world.until(() => outsiders().length === 2, 60_000);
    const [name, other] = outsiders() as [string, string];
    const key = manyKeys.find((one) => partitionOf(one, 2) === 1)!;
    const watch = world.call(name, { kind: 'watch', key, prefix: false, cursor: null });
    world.settle(watch);
    world.isolate(name);
    write(world, set(key, 'missed'), other);
    world.until(() => pagesOf(watch).at(-1)?.behind === true, 5_000, 'a page that says behind');
    world.heal();
    world.until(() => pagesOf(watch).at(-1)?.behind === undefined);
    expect(received(watch, 'changes')).toEqual([`${key}=missed`]);
  });
});

it('a watch reports `behind` until its region is synchronized', () => {
  const world = filled({ nodeCount: 1, regions: [{ region: regionId('unreachable'), urls: [] }] });
  const watch = world.call('n1', watchAll(''));
  expect(world.settle(watch)).toMatchObject({ reset: 'last', behind: true });
  world.run(1_000);
  expect(pagesOf(watch)).toHaveLength(1);
  world.core('n1').replicasForTests[0]!.nodeContext.isSynchronized = true;
  world.run(1_000);
  expect(pagesOf(watch).map(({ behind }) => behind)).toEqual([true, undefined]);
});

it("a watch's initial state does not rescan the tombstones that an earlier one has read", () => {
  const world = new World({ nodeCount: 1 });
  world.awaitLeader();
  for (const operation of [...manyKeys.map((key) => set(key, key)), ...manyKeys.map(remove)]) write(world, operation);
  world.settle(world.call('n1', watchAll('')));
  const { state } = world.core('n1').replicasForTests[0]!;
  const scans = vi.spyOn(state, 'keyRecords');
  expect(world.settle(world.call('n1', watchAll('')))).toMatchObject({ reset: 'last', events: [] });
  expect(scans.mock.calls.flatMap(([range]) => [...state.store.scan(range)])).toEqual([]);
});

describe('a partition split', () => {
  it('neither resets a watch nor skips or repeats a change, when each node hosts only some partitions', () => {
    const world = filled({ nodeCount: 5, partitionCount: 2, replication: 3 });
    const holders = (): string[] => world.names.filter((name) => world.core(name).replicasForTests[1]!.hasState);
    world.until(() => holders().length === 3, 60_000);
    world.run(200);
    const watches = world.names.map((name) => world.call(name, watchAll(null)));
    world.until(() => watches.every(({ answer }) => answer !== undefined));
    const written: string[] = [];
    const writeSome = (value: string): void => {
      for (const key of manyKeys.slice(0, 12)) {
        write(world, set(key, value), holders()[0]);
        written.push(`${key}=${value}`);
      }
    };
    // The nodes without partition 1 learn of the split before they receive its last changes.
    world.passes = (_from, _to, { kind }) => kind !== 'told';
    writeSome('before');
    world.call(world.awaitLeader(), { kind: 'splitPartitions', count: 4 }, { client: 'operator' });
    world.until(() => world.names.every((name) => world.core(name).replicasForTests[0]!.nodeContext.slices.has(3)));
    world.passes = () => true;
    writeSome('after');
    world.run(300);
    const byKey = (events: string[]): string[][] =>
      manyKeys.map((key) => events.filter((one) => one.startsWith(`${key}=`)));
    for (const watch of watches) {
      expect(hasState(watch)).toBe(false);
      expect(byKey(received(watch, 'changes'))).toEqual(byKey(written));
    }
  });

  it('does not make a watch repeat changes that its cursor covers in one half, at a node that has not applied the split yet', () => {
    const world = filled();
    const leader = world.awaitLeader();
    const lagging = world.names.find((name) => name !== leader)!;
    world.run(100);
    const { cursor: before } = world.settle(world.call(leader, watchAll(null))) as WatchAnswer;
    world.passes = (_, to) => to !== lagging;
    for (const key of [stays, goes]) write(world, set(key, 'new'), leader);
    split(world, 2, leader);
    const { cursor: after } = world.settle(world.call(leader, watchAll(null))) as WatchAnswer;
    const watch = world.call(lagging, watchAll(`${before.split('@')[0]}_${after.split('_')[1]}`));
    world.passes = () => true;
    world.until(() => isSplit(world, 2));
    world.run(200);
    expect(received(watch, 'changes')).toEqual([`${stays}=new`]);
  });
});

describe('a watch over partitions on several nodes', () => {
  /** Partitions 1 and 2 each have one replica, and the node `asked` hosts neither. */
  function spread(): { world: World; asked: string; holderOf: (partition: number) => string } {
    const world = new World({ nodeCount: 4, partitionCount: 3, replication: 1 });
    const holders = (partition: number): string[] =>
      world.names.filter((name) => world.core(name).replicasForTests[partition]!.hasState);
    world.until(() => holders(1).length === 1 && holders(2).length === 1, 60_000);
    world.run(1_500);
    const [, one, two] = [0, 1, 2].map((partition) => holders(partition)[0]!);
    expect(one).not.toBe(two);
    const asked = world.names.find((name) => name !== one && name !== two)!;
    return { world, asked, holderOf: (partition) => (partition === 1 ? one! : two!) };
  }
  const key = manyKeys.find((one) => partitionOf(one, 3) === 1)!;

  it('does not repeat changes that were queued behind its initial state when the connection to their node is lost', () => {
    const { world, asked, holderOf } = spread();
    world.passes = (_, to, { kind }) => kind !== 'ask' || to !== holderOf(2);
    const watch = world.call(asked, watchAll(''));
    world.run(100);
    write(world, set(key, '1'), asked);
    world.run(20);
    world.passes = () => true;
    world.cut(asked, holderOf(1));
    world.heal();
    world.run(200);
    world.cut(asked, holderOf(2));
    world.heal();
    world.until(() => hasState(watch));
    world.run(200);
    expect(received(watch, 'changes')).toEqual([`${key}=1`]);
  });
});
