import { SeededRandom } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import { EventQueue } from '../time/event-queue.ts';
import { Road } from './road.ts';

/** Builds a link with a bandwidth of 1 Mbit/s and a delay of 40 ms. */
function roadOf(): {
  queue: EventQueue;
  road: Road;
  arrived: [string, number][];
  send: (name: string, bytes: number) => void;
} {
  const queue = new EventQueue();
  const road = new Road(queue, new SeededRandom(1), { delayMs: { min: 40, max: 40 }, bytesPerMs: 125 });
  const arrived: [string, number][] = [];
  const send = (name: string, bytes: number): void => {
    road.send(bytes, () => arrived.push([name, Math.round(queue.nowMs)]));
  };
  return { queue, road, arrived, send };
}

function runAll(queue: EventQueue, untilMs: number): void {
  while (queue.step(untilMs));
}

describe('a simulated client network link', () => {
  it('delays frames by their size, and queues later frames behind a large one', () => {
    const { queue, arrived, send } = roadOf();
    send('large', 125_000);
    send('small', 125);
    runAll(queue, 10_000);
    expect(arrived).toEqual([
      ['large', 1_040],
      ['small', 1_041],
    ]);
  });

  it("reports as buffered the bytes that exceed the kernel's 64 KiB send buffer", () => {
    const { queue, road, send } = roadOf();
    send('a', 125_000);
    expect(road.bufferedBytes).toBe(125_000 - 65_536);
    let takenMs = 0;
    road.send(
      1_250,
      () => {},
      () => (takenMs = queue.nowMs),
    );
    runAll(queue, 900);
    expect(road.bufferedBytes).toBe(0);
    expect(takenMs).toBeCloseTo((126_250 - 65_536) / 125);
  });

  it('holds frames back while it is cut, and then delivers all of them in order', () => {
    const { queue, road, arrived, send } = roadOf();
    send('before', 125);
    road.cut();
    runAll(queue, 500);
    send('in between', 125);
    runAll(queue, 1_000);
    expect(arrived).toEqual([]);
    road.heal();
    send('after', 125);
    runAll(queue, 2_000);
    expect(arrived).toEqual([
      ['before', 1_000],
      ['in between', 1_000],
      ['after', 1_041],
    ]);
  });
});
