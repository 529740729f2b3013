import type { Operation, WatchAnswer } from '@skerry/api';
import { describe, expect, it } from 'vitest';
import { answerOf, textOf, withHistory } from '../../testing/history.ts';
import { RegionsWorld } from '../../testing/regions-world.ts';
import { goes, isSplit, split } from '../../testing/splits.ts';
import { set, type Call, type World, type WorldOptions } from '../../testing/world.ts';

const purge = (key: string): Operation => ({ kind: 'purge', key });
const pagesOf = ({ answers }: Call): WatchAnswer[] => answers.filter((answer) => answer.kind === 'watch');

function watch(world: World, cursor: string | null, { key = '', at = 'n1' } = {}): Call {
  const call = world.call(at, { kind: 'watch', key, prefix: key === '', cursor });
  world.run(200);
  return call;
}

function cursorNow(world: World): string {
  return answerOf(watch(world, null).answer ?? expect.unreachable(), 'watch').cursor;
}

/** The values that a watch received, with `reset` where a state ends. */
function received(call: Call): (string | null)[] {
  return pagesOf(call).flatMap(({ events, reset }) => [...events.map(textOf), ...(reset === 'last' ? ['reset'] : [])]);
}

function writeAll(world: World, operations: readonly Operation[]): void {
  const calls = operations.map((operation) => world.call('n1', operation));
  world.until(() => calls.every(({ answer }) => answer !== undefined));
}

/** A region in which the secret was written after `cursor`, and then overwritten. */
function withSecret(options: WorldOptions = {}): ReturnType<typeof withHistory> & { cursor: string } {
  const { world, ask } = withHistory({ nodeCount: 1, ...options });
  const cursor = cursorNow(world);
  for (const value of ['secret', 'public']) ask(set(goes, value));
  return { world, ask, cursor };
}

describe('a watch that would replay a purged value is reset to the current state instead', () => {
  it.each(['', goes])('when it resumes from an earlier cursor, watching %j at any node', (key) => {
    const { world, ask, cursor } = withSecret({ nodeCount: 4, replication: 3, partitionCount: 2 });
    ask(purge(goes));
    world.run(100);
    for (const at of world.names) expect(received(watch(world, cursor, { key, at }))).toEqual(['public', 'reset']);
  });

  it('when the purged key was deleted', () => {
    const { world, ask, cursor } = withSecret();
    ask({ kind: 'delete', key: goes, consistent: true });
    ask(purge(goes));
    expect(received(watch(world, cursor))).toEqual(['reset']);
  });

  it('after history was disabled, and after a restart', () => {
    const { world, ask, cursor } = withSecret();
    ask({ kind: 'setHistory', enabled: false });
    ask(purge(goes));
    world.run(1_000);
    world.crash('n1');
    world.start('n1');
    world.awaitLeader();
    expect(received(watch(world, cursor))).toEqual(['public', 'reset']);
  });

  it.each(['before', 'after'])('if the purge came %s a split that moved the key', (when) => {
    const { world, ask, cursor } = withSecret();
    ask({ kind: 'setHistory', enabled: false });
    if (when === 'before') ask(purge(goes));
    split(world, 2);
    world.until(() => isSplit(world, 2));
    if (when === 'after') ask(purge(goes));
    expect(received(watch(world, cursor))).toEqual(['public', 'reset']);
  });

  it('after the history has forgotten the purge', () => {
    const { world, ask, cursor } = withSecret();
    ask(purge(goes));
    writeAll(
      world,
      Array.from({ length: 4_100 }, (_, i) => purge(`other/${i}`)),
    );
    const { purges } = world.core('n1').replicasForTests[0]!.state.values.history;
    world.until(() => purges.listAfter('').length === 4_096);
    expect(received(watch(world, cursor))).toEqual(['public', 'reset']);
  });

  it('when the watch is already open, and the value and its purge are committed together', () => {
    const { world } = withHistory({ nodeCount: 1 });
    const open = watch(world, null);
    writeAll(world, [set('k', 'secret'), set('k', 'public'), purge('k')]);
    world.run(100);
    expect(received(open)).toEqual(['public', 'reset']);
  });

  it.each(['the region log', 'anti-entropy'])('in a region without history that catches up through %s', (way) => {
    const limits = way === 'anti-entropy' ? { regionLogBytesMax: 256 } : {};
    const regions = new RegionsWorld({ nodes: [1, 1], history: true, limits });
    regions.awaitLeaders();
    regions.ask('r2', { kind: 'setHistory', enabled: false });
    const open = (cursor: string | null): Call => {
      const call = regions.call('r2', { kind: 'watch', key: 'k', prefix: false, cursor });
      regions.run(200);
      return call;
    };
    const { cursor } = pagesOf(open(null))[0] ?? expect.unreachable();
    regions.ask('r1', set('k', 'secret'));
    regions.until(() => regions.isConverged());
    regions.cut('r1', 'r2');
    for (const write of [set('k', 'public'), purge('k')]) regions.ask('r1', write);
    for (let i = 0; i < 30; i++) regions.ask('r1', set('other', `${i}`));
    regions.run(3_000);
    regions.heal();
    regions.until(() => regions.isConverged());
    expect(received(open(cursor))).toEqual(['public', 'reset']);
  });
});

it('a watch ends with an error if an unsent page of its initial state contains a value that has since been purged', () => {
  const { world, ask } = withHistory({ nodeCount: 1 });
  writeAll(world, [...Array.from({ length: 600 }, (_, i) => set(`k${i}`, 'v')), set('z', 'secret')]);
  world.watchersRead = false;
  const slow = watch(world, '');
  ask(set('z', 'public'));
  ask(purge('z'));
  world.watchersRead = true;
  world.linkEvent('n1', (core, now) => core.watchReady(slow.handle, now));
  world.run(100);
  expect(received(slow)).not.toContain('secret');
  expect(slow.answer).toMatchObject({ kind: 'error', code: 'NO_LEADER' });
});

it('a purge does not reset watches that would not replay the purged values', () => {
  const { world, ask, cursor } = withSecret();
  const later = cursorNow(world);
  ask(set('other', 'v'));
  ask(purge(goes));
  ask(set(goes, 'next'));
  expect(received(watch(world, cursor, { key: 'other' }))).toEqual(['v']);
  expect(received(watch(world, later))).toEqual(['v', 'next']);
});

it('a node drops its record of a purge once the change feed for watches is trimmed past that purge', () => {
  const { world, ask } = withSecret({ limits: { logKeepEntries: 2 } });
  ask(purge(goes));
  const { store, keys } = world.core('n1').replicasForTests[0]!.state;
  expect([...store.scan(keys.feedPurges)]).toHaveLength(1);
  for (let i = 0; i < 30; i++) ask(set('other', `${i}`));
  world.run(1_000);
  expect([...store.scan(keys.feedPurges)]).toEqual([]);
});
