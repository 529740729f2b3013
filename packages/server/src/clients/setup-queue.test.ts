import { expect, test } from 'vitest';
import { SetupQueue } from './setup-queue.ts';

function setUp() {
  let turn = 0;
  const scheduled: (() => void)[] = [];
  const done: number[] = [];
  const queue = new SetupQueue({ turn: () => turn, nextTurn: (run) => scheduled.push(run) });
  let addedCount = 0;
  const add = (count: number): void => {
    for (let left = count; left > 0; left--) {
      const number = addedCount++;
      queue.add(() => done.push(number));
    }
  };
  const nextTurn = (): void => {
    turn++;
    for (const run of scheduled.splice(0)) run();
  };
  return { add, nextTurn, scheduled, done };
}

test('a burst of new connections is set up in order of arrival, 16 steps per event-loop iteration', () => {
  const { add, nextTurn, scheduled, done } = setUp();
  add(1_000);
  expect(done.length).toBe(16);
  nextTurn();
  add(1);
  expect(done.length).toBe(32);
  while (scheduled.length > 0) nextTurn();
  expect(done).toEqual(Array.from({ length: 1_001 }, (_, number) => number));
});

test('connections that arrive a few at a time are set up without a delay', () => {
  const { add, nextTurn, scheduled, done } = setUp();
  for (let turn = 1; turn <= 5; turn++) {
    add(16);
    expect([done.length, scheduled]).toEqual([16 * turn, []]);
    nextTurn();
  }
});
