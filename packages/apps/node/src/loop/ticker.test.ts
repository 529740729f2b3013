import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { Ticker } from './ticker.ts';
import { systemRuntime } from '../runtime/system-runtime.ts';

const tickMs = 10;

beforeEach(() =>
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval', 'performance'] }),
);
afterEach(() => vi.useRealTimers());

/** Simulates the turn loop that owns a ticker. `owner.idleTicks` is the value that `idleTicks` returns. */
function setUp() {
  const owner = { idleTicks: 0, wakeUps: 0, ticks: 0, log: [] as number[] };
  const take = (byTimer: boolean): void => {
    const count = ticker.take(performance.now(), byTimer);
    if (byTimer) owner.wakeUps++;
    owner.ticks += count;
    if (count > 0) owner.log.push(count);
    ticker.scheduleNext(performance.now(), count > 0);
  };
  const ticker = new Ticker({
    runtime: systemRuntime,
    tickMs,
    onDue: () => take(true),
    idleTicks: () => owner.idleTicks,
  });
  ticker.start();
  /** Simulates an event other than the timer. */
  const event = (): void => take(false);
  return { owner, ticker, event };
}

test('a busy node wakes up for every tick', () => {
  const { owner, ticker } = setUp();
  vi.advanceTimersByTime(500);
  expect([owner.wakeUps, owner.ticks, ticker.isIdle]).toEqual([50, 50, false]);
});

test('an idle node wakes up only for ticks that may have work, and counts the skipped ticks', () => {
  const { owner, ticker } = setUp();
  owner.idleTicks = 5;
  vi.advanceTimersByTime(30);
  expect([owner.ticks, ticker.isIdle]).toEqual([3, true]);
  vi.advanceTimersByTime(1_000);
  expect([owner.wakeUps, owner.ticks]).toEqual([3 + 20, 3 + 100]);
});

test('a single tick with work to do postpones the switch to idle mode', () => {
  const { owner, ticker } = setUp();
  owner.idleTicks = 5;
  vi.advanceTimersByTime(20);
  owner.idleTicks = 0;
  vi.advanceTimersByTime(10);
  owner.idleTicks = 5;
  vi.advanceTimersByTime(20);
  expect(ticker.isIdle).toBe(false);
});

test('an event in idle mode first counts the elapsed ticks, and then restarts the sleep', () => {
  const { owner, event } = setUp();
  owner.idleTicks = 10;
  vi.advanceTimersByTime(30);
  owner.log = [];
  vi.advanceTimersByTime(57);
  event();
  expect(owner.log).toEqual([5]);
  event();
  expect(owner.log).toEqual([5]);
  vi.advanceTimersByTime(92);
  expect(owner.log).toEqual([5]);
  vi.advanceTimersByTime(1);
  expect(owner.log).toEqual([5, 10]);
});

test('work that arrives in idle mode restores regular ticks immediately', () => {
  const { owner, ticker, event } = setUp();
  owner.idleTicks = 10;
  vi.advanceTimersByTime(120);
  owner.idleTicks = 0;
  event();
  expect(ticker.isIdle).toBe(false);
  const before = owner.ticks;
  vi.advanceTimersByTime(100);
  expect(owner.ticks - before).toBe(10);
});

test('after a pause of the process, the ticker makes up at most the ticks of one planned sleep', () => {
  const { owner, event } = setUp();
  owner.idleTicks = 5;
  vi.advanceTimersByTime(100);
  owner.log = [];
  const now = performance.now();
  const stopped = vi.spyOn(performance, 'now').mockReturnValue(now + 60_000);
  event();
  event();
  expect(owner.log).toEqual([5]);
  stopped.mockRestore();
});

test('a stopped ticker delivers no ticks', () => {
  const { owner, ticker, event } = setUp();
  owner.idleTicks = 5;
  vi.advanceTimersByTime(200);
  ticker.stop();
  const before = owner.ticks;
  event();
  vi.advanceTimersByTime(1_000);
  expect(owner.ticks).toBe(before);
});

test('events that postpone a long sleep rarely replace its timer, and cause no wake-up', () => {
  const { owner, event } = setUp();
  owner.idleTicks = 30;
  vi.advanceTimersByTime(30);
  // A spy would be restored again by a later file in this process, and leave it with the fake timer.
  const fake = setTimeout;
  let timerCount = 0;
  const counting = (run: () => void, ms: number) => (timerCount++, fake(run, ms));
  Object.assign(globalThis, { setTimeout: counting });
  for (let heartbeat = 0; heartbeat < 20; heartbeat++) {
    vi.advanceTimersByTime(50);
    event();
  }
  Object.assign(globalThis, { setTimeout: fake });
  expect([timerCount, owner.wakeUps]).toEqual([4, 3]);
});

test('the timer of a quiet follower never fires between its heartbeats', () => {
  const { owner, event } = setUp();
  owner.idleTicks = 75;
  vi.advanceTimersByTime(30);
  for (let heartbeat = 0; heartbeat < 20; heartbeat++) {
    vi.advanceTimersByTime(500);
    event();
  }
  expect(owner.wakeUps).toBe(3);
});
