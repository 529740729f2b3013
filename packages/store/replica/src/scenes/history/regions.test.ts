import { regionId, utf8Decode } from '@skerry/base';
import { registerValue } from '@skerry/crdt';
import type { Operation } from '@skerry/api';
import { describe, expect, it } from 'vitest';
import { decodeConflict } from '../../state/values/ledger.ts';
import {
  answerOf,
  changesOf,
  historyQuery,
  isInStoredHistory,
  rangeOf,
  textOf,
  type Ask,
} from '../../testing/history.ts';
import { RegionsWorld, type RegionsOptions } from '../../testing/regions-world.ts';
import { isSplit, manyKeys, setOn } from '../../testing/splits.ts';
import { set } from '../../testing/world.ts';

function started(options: RegionsOptions = {}): {
  world: RegionsWorld;
  at: (region: string) => Ask;
  converge: () => void;
} {
  const world = new RegionsWorld({ nodes: [1, 1, 1], history: true, ...options });
  world.awaitLeaders();
  return {
    world,
    at: (region) => (operation, how) => world.ask(region, operation, { client: region, ...how }),
    converge: () => world.until(() => world.isConverged()),
  };
}

const linesOf = (ask: Ask): string[] => changesOf(ask, 'k').map((one) => `${textOf(one)} ${one.region} ${one.author}`);

describe.each([false, true])('with a link that has a log: %s', (linkHasLog) => {
  it("each region's history lists the values that it committed, with their origin and author, and indicates that the key has conflicts", () => {
    const { world, at, converge } = started({ linkHasLog });
    at('r1')(set('k', 'a'), { author: 'ann' });
    converge();
    for (const other of ['r1', 'r2']) world.cut('r3', other);
    at('r3')(set('k', 'loser', false), { author: 'cy' });
    world.run(100);
    at('r2')({ kind: 'delete', key: 'k', consistent: true, message: 'größe' }, { author: 'bob' });
    world.run(500);
    world.heal();
    converge();
    expect(linesOf(at('r1'))).toEqual(['null r2 bob', 'a r1 ann']);
    expect(linesOf(at('r3'))).toEqual(['null r2 bob', 'loser r3 cy', 'a r1 ann']);
    expect(answerOf(at('r1')(historyQuery('k')), 'history')).toMatchObject({
      conflicts: true,
      entries: [{ message: 'größe' }, {}],
    });
    expect(at('r1')(historyQuery('other'))).toMatchObject({ conflicts: false });
  });
});

it('a region with history disabled still relays authors and purges to other regions', () => {
  const { world, at, converge } = started({ nodes: [1, 2, 1] });
  at('r2')({ kind: 'setHistory', enabled: false });
  world.cut('r1', 'r3');
  for (const value of ['secret', 'public']) at('r1')(set('k', value), { author: 'ann' });
  at('r1')({ kind: 'purge', key: 'k' });
  converge();
  expect(at('r2')(historyQuery('k'))).toMatchObject({ code: 'HISTORY_DISABLED' });
  expect(linesOf(at('r3'))).toEqual(['public r1 ann', 'null r1 ann']);
});

it('a purge erases a secret even in a region that receives the purge before the write that replaced the secret', () => {
  const { world, at, converge } = started();
  at('r1')(set('k', 'secret'));
  converge();
  const { origin } = world.world('r1').core('n1').replicasForTests[0]!.state.header;
  world.passes = (_from, to, message) => to !== 'r3' || message.kind !== 'entries' || message.origin !== origin;
  at('r1')(set('k', 'public'));
  world.run(500);
  at('r2')({ kind: 'purge', key: 'k' } satisfies Operation);
  world.run(3_000);
  expect(changesOf(at('r3'), 'k').map(textOf)).toEqual(['secret']);
  world.passes = () => true;
  converge();
  world.run(500);
  for (const region of world.regions) {
    expect(changesOf(at(region), 'k').map(textOf)).toEqual(['public', null]);
    expect(isInStoredHistory(world.world(region), 'n1', 'secret')).toBe(false);
  }
});

it.each([
  ['fell behind the region log', false],
  ['was evicted', true],
])('a region that %s erases what was purged meanwhile', (_, isEvicted) => {
  const { world, at, converge } = started({ nodes: [1, 1], limits: { regionLogBytesMax: 256 } });
  // The purges of these keys do not fit into one page.
  const keys = Array.from({ length: 130 }, (_, i) => `k${i}`);
  for (const key of keys) at('r2')(set(key, 'secret'));
  converge();
  world.cut('r1', 'r2');
  if (isEvicted) at('r1')({ kind: 'evictRegion', region: regionId('r2') });
  for (const key of keys) for (const write of [set(key, 'public'), { kind: 'purge', key } as const]) at('r1')(write);
  for (let i = 0; i < 30; i++) at('r1')(set('other', `${i}`));
  world.run(3_000);
  expect(isInStoredHistory(world.world('r1'), 'n1', 'secret')).toBe(false);
  world.heal();
  converge();
  world.run(3_000);
  for (const key of keys) expect(changesOf(at('r2'), key).map(textOf)).toEqual(['public', null]);
  expect(isInStoredHistory(world.world('r2'), 'n1', 'secret')).toBe(false);
});

it('the history records the origin and author of values that arrive by anti-entropy', () => {
  const { world, at, converge } = started({ nodes: [1, 1], limits: { regionLogBytesMax: 256 } });
  at('r1')(set('k', 'first'));
  converge();
  world.cut('r1', 'r2');
  for (let i = 0; i < 30; i++) at('r1')(set('k', `${i}`), { author: 'ann' });
  world.run(3_000);
  world.heal();
  converge();
  expect(linesOf(at('r2'))).toEqual(['29 r1 ann', 'first r1 null']);
});

it('the history of a newly added region gives the origin of older values, and marks them as having arrived late', () => {
  const { world, at, converge } = started({ nodes: [1, 1], joined: 1 });
  at('r1')(set('k', 'old'));
  const timeMs = 1_700_000_000_000 + world.nowMs;
  at('r1')({ kind: 'addRegion', region: regionId('r2'), urls: ['ws://r2'] });
  at('r2')({ kind: 'addRegion', region: regionId('r1'), urls: ['ws://r1'] });
  converge();
  at('r1')(set('new', 'new'));
  at('r1')({ kind: 'leaseGrant', lease: 'l', ttlMs: 60_000, key: 'on-lease' });
  at('r1')(setOn('l', 'on-lease'));
  converge();
  expect(linesOf(at('r2'))).toEqual(['old r1 null']);
  const differences = rangeOf(at('r2'), '', { prefix: true, timeMs, changedOnly: true });
  expect(differences.map(({ key, arrivedLate = false, leased = false }) => [key, arrivedLate, leased])).toEqual([
    ['k', true, false],
    ['new', false, false],
    ['on-lease', false, true],
  ]);
});

it('the first writes of a new cluster keep their authors in every partition', () => {
  const { at, converge } = started({ partitionCount: 4 });
  for (const key of ['a', 'b', 'c', 'd']) at('r1')(set(key, key), { author: 'ann' });
  converge();
  expect(changesOf(at('r3'), '', { prefix: true }).map(({ author }) => author)).toEqual(['ann', 'ann', 'ann', 'ann']);
});

describe('a purge and the conflict ledger', () => {
  /** The values in the stored ledger of each region. */
  function ledgers(world: RegionsWorld): string[][] {
    return world.regions.map((region) => {
      const states = world
        .world(region)
        .core('n1')
        .replicasForTests.map(({ state }) => state);
      const records = states.flatMap((state) =>
        [...state.conflictsBelow(Infinity)].map(({ record }) => decodeConflict(record.slice())),
      );
      return records.map(({ key, loser }) => `${key}=${utf8Decode(registerValue(loser) ?? new Uint8Array())}`).sort();
    });
  }

  /** r2 writes a secret that loses to a concurrent write of r1. The regions stay apart. */
  function writeApart({ world, at }: ReturnType<typeof started>, keys: readonly string[]): void {
    world.cut('r1', 'r2');
    for (const key of keys) at('r2')(set(key, 'secret'));
    world.run(10);
    for (const key of keys) at('r1')(set(key, 'public'));
  }

  it.each([
    ['the log', {}],
    ['anti-entropy', { limits: { regionLogBytesMax: 1 } }],
  ])('erases the earlier losers of its key in all regions by %s, also those that arrive later', (_, options) => {
    const scene = started({ nodes: [1, 1], ...options });
    const { world, at, converge } = scene;
    at('r2')({ kind: 'setHistory', enabled: false });
    writeApart(scene, ['k', 'other']);
    world.heal();
    converge();
    expect(ledgers(world).flat()).toContain('k=secret');
    writeApart(scene, ['late']);
    for (const key of ['k', 'late']) at('r1')({ kind: 'purge', key });
    world.run(3_000);
    world.heal();
    converge();
    world.run(3_000);
    expect(new Set(ledgers(world).flat())).toEqual(new Set(['other=secret']));

    writeApart(scene, ['k']);
    world.heal();
    converge();
    expect(ledgers(world).flat()).toContain('k=secret');
  });

  it('erases the losers from before a split, and the remaining records still expire', () => {
    const scene = started({ nodes: [1, 1], limits: { ledgerAgeMs: 30_000 } });
    const { world, at, converge } = scene;
    const keys = manyKeys.slice(0, 8);
    writeApart(scene, [...keys, 'other']);
    world.heal();
    converge();
    at('r1')({ kind: 'splitPartitions', count: 2 });
    world.until(() => world.regions.every((region) => isSplit(world.world(region), 2)), 10_000, 'the split');
    expect(ledgers(world).map(({ length }) => length)).toEqual([9, 9]);
    for (const key of keys) at('r1')({ kind: 'purge', key });
    world.run(1_000);
    expect(ledgers(world)).toEqual([['other=secret'], ['other=secret']]);
    world.run(40_000);
    expect(ledgers(world)).toEqual([[], []]);
  });
});
