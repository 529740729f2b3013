import { expect, it } from 'vitest';
import { EventQueue } from '../time/event-queue.ts';
import { Line } from './line.ts';

/** Sends frames of 1,000 and 100 bytes over a line of 10 bytes per millisecond. */
function transmit(disturb: (line: Line, queue: EventQueue) => void): { arrivalsMs: number[]; bytes: number } {
  const queue = new EventQueue();
  const line = new Line(queue, { bytesPerMs: 10, delayMs: 50 });
  const arrivalsMs: number[] = [];
  for (const bytes of [1_000, 100]) line.send(bytes, () => arrivalsMs.push(queue.nowMs));
  disturb(line, queue);
  while (queue.step(10_000));
  return { arrivalsMs, bytes: line.transmittedBytes };
}

it('a small frame waits behind a large one, and a pause delays both', () => {
  expect(transmit(() => {})).toEqual({ arrivalsMs: [150, 160], bytes: 1_100 });
  const paused = transmit((line, queue) => {
    queue.at(40, () => line.pause());
    queue.at(1_040, () => line.resume());
  });
  expect(paused).toEqual({ arrivalsMs: [1_150, 1_160], bytes: 1_100 });
});

it('a break loses the frames in flight and in the queue, and their transmitted bytes still count', () => {
  expect(transmit((line, queue) => queue.at(105, () => line.break()))).toEqual({ arrivalsMs: [], bytes: 1_050 });
});
