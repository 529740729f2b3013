/** A consistent read that takes at most this long shows that the node has no backlog. */
const promptMs = 200;

/**
 * Resolves once a started node has worked off its backlog. `read` makes one consistent read, which waits for the entries
 * that were committed when it began. More are committed meanwhile, so the reads repeat until one is prompt, as in section
 * 4.2.1 of the Raft thesis. They also end when they stop getting faster, because latency or load then explains their time.
 */
export async function untilBacklogIsApplied(read: () => Promise<void>, nowMs: () => number): Promise<void> {
  let previousMs = Number.POSITIVE_INFINITY;
  for (;;) {
    const startMs = nowMs();
    await read();
    const tookMs = nowMs() - startMs;
    if (tookMs <= promptMs || tookMs >= previousMs) return;
    previousMs = tookMs;
  }
}
