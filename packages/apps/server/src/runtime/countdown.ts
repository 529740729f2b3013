/** Shares one timeout among the calls of a request. The returned function reports the remaining time. */
export function countdown(timeoutMs: number | null): () => number | null {
  const startMs = performance.now();
  return () => (timeoutMs === null ? null : Math.max(0, Math.ceil(timeoutMs - (performance.now() - startMs))));
}
