import { randomBytes } from 'node:crypto';
import { performance as eventLoop } from 'node:perf_hooks';
import type { NodeRuntime } from './runtime.ts';
import { turnBudget } from './turn-budget.ts';

const nowMs = (): number => performance.now();

/** The runtime of Node.js. It is the only part of this package that reads a real clock or sets a real timer. */
export const systemRuntime: NodeRuntime = {
  nowMs,
  wallMs: () => Date.now(),
  setTimer: (delayMs, run) => {
    const timer = setTimeout(run, delayMs).unref();
    return () => clearTimeout(timer);
  },
  setRepeatingTimer: (everyMs, run) => {
    const timer = setInterval(run, everyMs).unref();
    return () => clearInterval(timer);
  },
  nextTurn: (run) => void setImmediate(run),
  turnBudget: (firstEventMs) => turnBudget(firstEventMs, nowMs),
  activeMs: () => eventLoop.eventLoopUtilization().active,
  randomHex: (byteCount) => randomBytes(byteCount).toString('hex'),
};
