import { SeededRandom } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import { EventQueue } from '../time/event-queue.ts';
import { UserProcess } from './user-process.ts';

function processOf(): { queue: EventQueue; process: UserProcess; seen: string[]; note: (what: string) => () => void } {
  const queue = new EventQueue();
  const seen: string[] = [];
  const process = new UserProcess({
    queue,
    random: new SeededRandom(1),
    dial: () => {
      throw new Error('nobody dials here');
    },
    onRun: () => {},
  });
  const note = (what: string) => (): void => {
    seen.push(`${what} at ${queue.nowMs}`);
  };
  return { queue, process, seen, note };
}

describe('a simulated client process', () => {
  it('runs nothing while stalled, then runs due timers before socket events, as Node.js does', () => {
    const { queue, process, seen, note } = processOf();
    process.stall(500);
    queue.at(100, () => process.receive(note('frame')));
    process.setTimer(300, note('later timer'));
    process.setTimer(200, note('timer'));
    process.endOfTurn(note('immediate'));
    while (queue.step(1_000));
    expect(seen).toEqual(['timer at 500', 'later timer at 500', 'frame at 500', 'immediate at 500']);
  });

  it('skips a due timer that an earlier callback cancelled', () => {
    const { queue, process, seen, note } = processOf();
    const cancel = process.setTimer(200, note('timer'));
    process.setTimer(100, () => cancel());
    process.stall(500);
    while (queue.step(1_000));
    expect(seen).toEqual([]);
  });

  it('has a clock that keeps running while the process is stalled', () => {
    const { queue, process } = processOf();
    const fromMs = process.nowMs();
    process.stall(500);
    while (queue.step(700));
    expect(process.nowMs() - fromMs).toBe(700);
  });
});
