import { describe, expect, it } from 'vitest';
import { Cpu } from './cpu.ts';
import { EventQueue } from '../time/event-queue.ts';

const costs = { turnMs: 1, eventMs: 0, requestMs: 2, connectionMs: 9, syncMs: 5 };

function setUp(): { cpu: Cpu; input: () => void; runUntil: (endMs: number) => number[] } {
  const queue = new EventQueue();
  const handledAtMs: number[] = [];
  const cpu = new Cpu({ queue, costs });
  const runUntil = (endMs: number): number[] => {
    while (queue.step(endMs));
    return handledAtMs;
  };
  return { cpu, input: () => handledAtMs.push(queue.nowMs), runUntil };
}

describe('a simulated CPU', () => {
  it('handles all waiting requests in one turn, but accepts only one connection', () => {
    const { cpu, input, runUntil } = setUp();
    for (const kind of ['connection', 'connection', 'request', 'request'] as const) cpu.add(kind, input);
    expect(runUntil(100)).toEqual([14, 14, 14, 24]);
  });

  it('delays the next turn by the cost of a sync and of responses', () => {
    const { cpu, input, runUntil } = setUp();
    cpu.add('connection', () => cpu.chargeEffects({ syncCount: 1, answerCount: 2 }));
    cpu.add('connection', input);
    expect(runUntil(100)).toEqual([29]);
  });

  it('is stalled until the next period when its quota is used up', () => {
    const { cpu, input, runUntil } = setUp();
    cpu.share = 0.25;
    for (let count = 0; count < 4; count++) cpu.add('connection', input);
    expect(runUntil(1_000)).toEqual([10, 20, 105, 115]);
  });

  it('finishes an interrupted turn after a pause, and drops it after an exit', () => {
    const { cpu, input, runUntil } = setUp();
    cpu.add('connection', input);
    runUntil(5);
    cpu.pause();
    runUntil(500);
    cpu.resume();
    cpu.add('connection', input);
    runUntil(505);
    cpu.clear();
    expect(runUntil(1_000)).toEqual([500]);
  });
});
