import { afterEach, expect, test, vi } from 'vitest';
import { TurnQueue } from './turn-queue.ts';

afterEach(() => void vi.unstubAllGlobals());

function setUp() {
  const scheduled: (() => void)[] = [];
  vi.stubGlobal('setImmediate', (run: () => void) => scheduled.push(run));
  const done: number[] = [];
  const queue = new TurnQueue(16, (run) => void setImmediate(run));
  let addedCount = 0;
  const add = (count: number): void => {
    for (let left = count; left > 0; left--) {
      const number = addedCount++;
      if (queue.admit()) done.push(number);
      else queue.defer(() => done.push(number));
    }
  };
  const nextTurn = (): void => {
    for (const run of scheduled.splice(0)) run();
  };
  return { add, nextTurn, scheduled, done };
}

test('a burst of steps runs in order of arrival, up to the limit in each event-loop iteration', () => {
  const { add, nextTurn, scheduled, done } = setUp();
  add(1_000);
  expect(done.length).toBe(16);
  nextTurn();
  add(1);
  expect(done.length).toBe(32);
  while (scheduled.length > 0) nextTurn();
  expect(done).toEqual(Array.from({ length: 1_001 }, (_, number) => number));
});

test('steps that stay within the limit of each event-loop iteration run without a delay', () => {
  const { add, nextTurn, scheduled, done } = setUp();
  for (let turn = 1; turn <= 5; turn++) {
    add(16);
    expect(done.length).toBe(16 * turn);
    nextTurn();
    expect(scheduled).toEqual([]);
  }
});
