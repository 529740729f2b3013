import { EventEmitter } from 'node:events';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { WebSocket } from 'ws';
import { Keepalive } from './keepalive.ts';

/** The time for which the process has been paused. The clock counts it, and the timers fire that much late. */
let pausedMs = 0;
let keepalive: Keepalive;
const tcp = new EventEmitter();
const onDead = vi.fn<(silentMs: number) => void>();

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date'], now: 0 });
  vi.spyOn(performance, 'now').mockImplementation(() => Date.now() + pausedMs);
  const socket = { _socket: tcp, ping: () => {} } as unknown as WebSocket;
  keepalive = new Keepalive(socket, { limits: { pingMs: 1_000, deadMs: 3_000 }, expectsPongs: true, onDead });
});

afterEach(() => {
  keepalive.stop();
  tcp.removeAllListeners();
  onDead.mockClear();
  vi.restoreAllMocks();
  vi.useRealTimers();
});

it('reports a connection that is silent for deadMs', () => {
  vi.advanceTimersByTime(3_000);
  expect(onDead).not.toHaveBeenCalled();
  vi.advanceTimersByTime(110);
  expect(onDead).toHaveBeenCalledOnce();
});

it('does not count a pause of this process as silence, because the peer may resume a little later (I29)', () => {
  pausedMs += 20_000;
  vi.advanceTimersByTime(2_500);
  tcp.emit('data', Uint8Array.of(0));
  vi.advanceTimersByTime(2_500);
  expect(onDead).not.toHaveBeenCalled();
});

it('reports a connection that stays silent after a pause of this process', () => {
  pausedMs += 20_000;
  vi.advanceTimersByTime(3_110);
  expect(onDead).toHaveBeenCalledOnce();
});
