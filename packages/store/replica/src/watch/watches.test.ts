import { utf8Decode } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import type { Operation, WatchAnswer } from '@skerry/api';
import { set, World } from '../testing/world.ts';

const count: Operation = {
  kind: 'update',
  key: 'k',
  change: { type: 'counter', action: 'add', amount: 1 },
  consistent: true,
};
const remove: Operation = { kind: 'delete', key: 'k', consistent: true };

/** Describes the last event that a watch of `k` received. */
function lastTold(answers: readonly WatchAnswer[]): string {
  const last = answers.flatMap(({ events }) => events).at(-1);
  if (last?.view !== undefined && last.view !== null) return last.view.type;
  return last?.value === null ? 'nothing' : 'register';
}

const cases: readonly (readonly [string, readonly Operation[], string])[] = [
  ['created again', [count, remove, count], 'counter'],
  ['temporarily replaced by a register', [count, remove, set('k', 'v'), remove, count], 'counter'],
  ['deleted again', [count, remove, count, remove], 'nothing'],
];

it.each(cases)(
  'a watch reports the final state of a counter that is deleted and %s in one event-loop iteration',
  (_, writes, last) => {
    const world = new World({ nodeCount: 1 });
    world.awaitLeader();
    const watch = (cursor: string | null) =>
      world.call('n1', { kind: 'watch', key: 'k', prefix: false, cursor }).answers as WatchAnswer[];
    const live = watch(null);
    world.run(20);
    const cursor = live[0]!.cursor;
    const calls = writes.map((write) => world.call('n1', write));
    world.until(() => calls.every(({ answer }) => answer !== undefined));
    const resumed = watch(cursor);
    world.run(20);
    expect(lastTold(live)).toBe(last);
    expect(lastTold(resumed)).toBe(last);
  },
);

it('I16: a watch gets a reset with the whole state when a snapshot skips changes at its node', () => {
  const world = new World({ limits: { logKeepEntries: 4 } });
  const leader = world.awaitLeader();
  const follower = world.names.find((name) => name !== leader) as string;
  const answers = world.call(follower, { kind: 'watch', key: 'k', prefix: true, cursor: null })
    .answers as WatchAnswer[];
  world.run(200);
  const seenBefore = answers.length;
  world.isolate(follower);
  const keys = Array.from({ length: 30 }, (_, index) => `k${10 + index}`);
  for (const key of keys) world.settle(world.call(leader, set(key, 'v')));
  world.run(3_000);
  world.heal();
  world.run(3_000);
  const reset = answers.slice(seenBefore).find((answer) => answer.reset);
  expect(reset?.events.map(({ key }) => key)).toEqual(keys);
});

describe('many watchers of the same key', () => {
  const watchAll: Operation = { kind: 'watch', key: '', prefix: true, cursor: null } as unknown as Operation;
  const watching = (world: World, count: number): (readonly WatchAnswer[])[] => {
    const calls = Array.from({ length: count }, () => world.call('n1', watchAll));
    world.run(50);
    return calls.map(({ answers }) => answers as WatchAnswer[]);
  };

  it('share the same event objects, because building them per watcher would stall the node', () => {
    const world = new World({ nodeCount: 1 });
    world.awaitLeader();
    const [one, other] = watching(world, 2) as [WatchAnswer[], WatchAnswer[]];
    for (const write of [set('r', 'v'), count]) {
      world.settle(world.call('n1', write));
      world.run(10);
      expect(one.at(-1)?.events).toHaveLength(1);
      expect(other.at(-1)?.events[0]).toBe(one.at(-1)?.events[0]);
    }
  });

  it('receive every event, even if each event-loop iteration serves only one watcher and the backlog exceeds the buffer', () => {
    const world = new World({ nodeCount: 1 });
    world.awaitLeader();
    const all = watching(world, 30);
    world.piecesPerTurn = 1;
    const values = Array.from({ length: 20 }, (_, i) => String(i).padEnd(500_000));
    for (const value of values) world.call('n1', set('k', value));
    world.until(() => all.every((answers) => lastValue(answers) === '19'));
    for (const answers of all) expect(answers.flatMap(({ events }) => events)).toHaveLength(values.length);
    expect(all.some((answers) => answers.some((answer) => 'more' in answer))).toBe(true);
  });
});

function lastValue(answers: readonly WatchAnswer[]): string | null {
  const value = answers.at(-1)?.events.at(-1)?.value ?? null;
  return value === null ? null : (utf8Decode(value.subarray(0, 10))?.trim() ?? null);
}
