import type { System } from '../system.ts';

const lookEveryMs = 50;
/** No run takes this long, unless it waits for something that never happens. */
const runMsMax = 1_200_000;

/** Resolves after `ms` of virtual time. */
export function sleep(system: System, ms: number): Promise<void> {
  return new Promise((resolve) => {
    system.queue.after(ms, () => {
      resolve();
      system.owePromises();
    });
  });
}

/** Waits until `isDone` returns true, for at most `msMax`. Returns whether it did. */
export async function until(system: System, isDone: () => boolean, msMax: number): Promise<boolean> {
  const endMs = system.queue.nowMs + msMax;
  while (!isDone()) {
    if (system.queue.nowMs >= endMs) return false;
    await sleep(system, lookEveryMs);
  }
  return true;
}

/** Advances virtual time until `work` settles. Only the runner, scenarios and tests call it, and never two at once. */
export async function drive<T>(system: System, work: Promise<T>): Promise<T> {
  const { queue } = system;
  const state = { isSettled: false };
  void Promise.allSettled([work]).then(() => (state.isSettled = true));
  system.owePromises();
  await system.run(queue.nowMs);
  for (const endMs = queue.simulatedMs + runMsMax; !state.isSettled; await system.run(queue.nowMs + lookEveryMs))
    if (queue.simulatedMs >= endMs) throw new Error(`the run has not ended after ${runMsMax} ms`);
  return work;
}
