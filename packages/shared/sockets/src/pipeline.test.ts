import { EventEmitter } from 'node:events';
import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { afterEach, expect, test, vi } from 'vitest';
import { Pipelines } from './pipeline.ts';

afterEach(() => void vi.unstubAllGlobals());

test('simultaneous requests start in order, 128 per event-loop iteration, except those whose client has disconnected', async () => {
  const turns: (() => void)[] = [];
  vi.stubGlobal('setImmediate', (run: () => void) => turns.push(run));
  const pipelines = new Pipelines({ unreadMsMax: 1_000, onCutOff: () => {} });
  const begun: number[] = [];
  const sockets = Array.from({ length: 300 }, (_, index) => {
    const socket = Object.assign(new EventEmitter(), { destroyed: false });
    const response = Object.assign(new EventEmitter(), { setTimeout: () => {} });
    void pipelines.enter(socket as Socket, response as unknown as ServerResponse).then(() => begun.push(index));
    return socket;
  });
  const counts: number[] = [];
  sockets[299]!.destroyed = true;
  for (let run: (() => void) | undefined = () => {}; run !== undefined; run = turns.shift()) {
    run();
    for (let step = 0; step < 10; step++) await Promise.resolve();
    counts.push(begun.length);
  }
  expect(counts).toEqual([128, 256, 299, 299]);
  expect(begun).toEqual([...sockets.keys()].slice(0, 299));
});
