/** How long a node spends on work with this CPU limit before it asks the caller to retry. */
export function wallMsMaxFor(limitMs: number): number {
  return Math.min(30 * limitMs, 2 * limitMs + 20_000);
}
