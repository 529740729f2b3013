const pollMsMin = 10;
const pollMsMax = 50;

/** Waits until `condition` holds; fails with what was waited for after `timeoutMs`. Returns what the condition returned. */
export async function until<T>(
  what: string,
  condition: () => T | Promise<T>,
  timeoutMs = 30_000,
): Promise<NonNullable<Exclude<T, false>>> {
  const startMs = performance.now();
  for (;;) {
    const value = await condition();
    if (value !== null && value !== undefined && value !== false) return value as NonNullable<Exclude<T, false>>;
    if (performance.now() > startMs + timeoutMs) throw new Error(`waited ${timeoutMs} ms in vain for ${what}`);
    await pauseToPoll(startMs, pollMsMin);
  }
}

/** Polls less often the longer a wait has lasted, because polling takes the CPU time that the awaited work needs. */
export function pauseToPoll(startMs: number, msMin: number): Promise<void> {
  return pause(Math.max(msMin, Math.min(pollMsMax, Math.round((performance.now() - startMs) / 10))));
}

/** For faults that last a fixed time. To wait for a condition, use {@link until}. */
export function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
