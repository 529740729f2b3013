import { pollUntil } from '@skerry/node';

/** A removed node gets no more log entries, so a call that it has not finished in this time is stuck. */
const removedDrainMsMax = 100;

/**
 * Waits until a stopping node has no open calls, for at most `msMax`. A client retries on another node only after this
 * wait, so the wait is cut short on a node that was removed. The node may learn of its removal during the wait.
 */
export async function untilDrained(isDrained: () => boolean, msMax: number, isRemoved?: () => boolean): Promise<void> {
  const deadlineMs = performance.now() + msMax;
  await pollUntil(() => isDrained() || isRemoved?.() === true, msMax);
  await pollUntil(isDrained, Math.min(removedDrainMsMax, deadlineMs - performance.now()));
}
