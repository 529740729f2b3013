import type { NodeRuntime } from './runtime.ts';
import { systemRuntime } from './system-runtime.ts';

/** Shares one timeout among the calls of a request. The returned function reports the remaining time. */
export function countdown(timeoutMs: number | null, { nowMs }: NodeRuntime = systemRuntime): () => number | null {
  const startMs = nowMs();
  return () => (timeoutMs === null ? null : Math.max(0, Math.ceil(timeoutMs - (nowMs() - startMs))));
}
