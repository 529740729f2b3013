import { pause, type NodeRuntime } from './runtime.ts';
import { systemRuntime } from './system-runtime.ts';

/** Resolves once `isDone` is true, or after `msMax`. */
export async function pollUntil(
  isDone: () => boolean,
  msMax: number,
  runtime: NodeRuntime = systemRuntime,
): Promise<void> {
  const deadlineMs = runtime.nowMs() + msMax;
  while (!isDone() && runtime.nowMs() < deadlineMs) await pause(5, runtime);
}
