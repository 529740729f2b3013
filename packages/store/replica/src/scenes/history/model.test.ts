import { SeededRandom, utf8Encode } from '@skerry/base';
import type { TxnOperation } from '@skerry/api';
import { expect, it } from 'vitest';
import { replayAll } from '../../state/history/replay.ts';
import { changesOf, rangeOf, textOf, withHistory, type Ask } from '../../testing/history.ts';
import { split } from '../../testing/splits.ts';
import type { World } from '../../testing/world.ts';

type State = ReadonlyMap<string, string>;

const keys = ['p/hot', ...Array.from({ length: 12 }, (_, i) => `${i % 3 === 0 ? 'q' : 'p'}/${i}`)];

/** Writes at random, and returns the state after each write. `p/hot` is never deleted, so it needs the index of frequent writes. */
function write(
  world: World,
  ask: Ask,
  { seed, count, from }: { seed: number; count: number; from: State },
): { timeMs: number; state: State }[] {
  const random = new SeededRandom(seed);
  const state = new Map(from);
  return Array.from({ length: count }, (_, step) => {
    const chosen = new Set([
      'p/hot',
      ...Array.from({ length: random.uint32() % 4 }, () => keys[random.uint32() % keys.length] as string),
    ]);
    const then = [...chosen].map((key): TxnOperation => {
      if (key !== 'p/hot' && random.uint32() % 3 === 0)
        return state.delete(key) ? { kind: 'delete', key } : { kind: 'get', key };
      // Some revisions span several chunks.
      state.set(key, `${seed}.${step}`.padEnd(random.uint32() % 16 === 0 ? 17_000 : 0, '.'));
      return { kind: 'set', key, value: utf8Encode(state.get(key) ?? '') };
    });
    ask({ kind: 'txn', compares: [], then, otherwise: [] });
    const timeMs = 1_700_000_000_000 + world.nowMs;
    world.run(1);
    return { timeMs, state: new Map(state) };
  });
}

function under(prefix: string, state: State): [string, string][] {
  return [...state].filter(([key]) => key.startsWith(prefix)).sort(([a], [b]) => (a < b ? -1 : 1));
}

function valuesOf(key: string, states: readonly { state: State }[]): (string | null)[] {
  const values = states.map(({ state }) => state.get(key) ?? null);
  return values.filter((value, at) => value !== (values[at - 1] ?? null)).reverse();
}

it('ranges, histories and the replay of changes agree with a naive model', () => {
  const { world, ask } = withHistory({ nodeCount: 1, timing: { tombstoneKeepMs: 50 } });
  world.piecesPerTurn = 50;
  const states = write(world, ask, { seed: 1, count: 300, from: new Map() });
  for (const [at, { state }] of states.entries())
    if (at % 7 === 0)
      expect(
        rangeOf(ask, 'p/', { prefix: true, revision: at + 2, limit: 3 }).map((one) => [one.key, textOf(one)]),
      ).toEqual(under('p/', state));
  for (const key of keys) expect(changesOf(ask, key, { limit: 17 }).map(textOf)).toEqual(valuesOf(key, states));

  const replayed = new Map(states[99]?.state);
  for (const { change, version } of replayAll(world.core('n1').replicasForTests[0]!.state, 101)) {
    expect(change.previous === null ? undefined : textOf(change.previous)).toBe(replayed.get(change.key));
    if (version === null) replayed.delete(change.key);
    else replayed.set(change.key, textOf(version) ?? '');
  }
  expect(replayed).toEqual(states.at(-1)?.state);
});

it('a split keeps the history of every key, on nodes that host only some partitions', () => {
  const { world, ask } = withHistory({ nodeCount: 3, replication: 1 });
  const early = write(world, ask, { seed: 2, count: 40, from: new Map() });
  split(world, 4);
  world.run(5_000);
  expect(world.core('n1').status.metrics()['partitions_elsewhere']).toBeGreaterThan(0);
  const states = [...early, ...write(world, ask, { seed: 3, count: 30, from: early.at(-1)?.state ?? new Map() })];
  const all = changesOf(ask, 'p/', { prefix: true, limit: 5 });
  expect(all.map(({ timeMs }) => timeMs)).toEqual(all.map(({ timeMs }) => timeMs).sort((a, b) => b - a));
  for (const key of keys) {
    expect(changesOf(ask, key).map(textOf)).toEqual(valuesOf(key, states));
    expect(all.filter((one) => one.key === key).map(textOf)).toEqual(key.startsWith('p/') ? valuesOf(key, states) : []);
  }
  for (const { timeMs, state } of states.filter((_, at) => at % 5 === 0))
    expect(rangeOf(ask, '', { prefix: true, timeMs, limit: 4 }).map((one) => [one.key, textOf(one)])).toEqual(
      under('', state),
    );
});
