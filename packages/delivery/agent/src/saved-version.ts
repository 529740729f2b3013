const units = [
  ['days', 86_400_000],
  ['hours', 3_600_000],
  ['minutes', 60_000],
] as const;

/**
 * Names a version that an earlier agent has saved, and its age. The age refers to the start of this agent, so that the text
 * stays true without another report.
 */
export function describeSaved(place: string, savedMs: number | null, nowMs: number = Date.now()): string {
  if (savedMs === null) return `the version ${place} (age unknown)`;
  const time = new Date(savedMs).toISOString().replace(/\.\d+Z$/, 'Z');
  // A host without a hardware clock can boot in the past.
  if (savedMs > nowMs + 1_000)
    return `the version ${place} (saved at ${time}; age unknown, because the clock is earlier)`;
  const ageMs = Math.max(0, nowMs - savedMs);
  const [unit, unitMs] = units.find(([, ms]) => ageMs >= 2 * ms) ?? ['s', 1_000];
  return `the version ${place} (saved at ${time}, ${Math.floor(ageMs / unitMs)} ${unit} old at the agent's start)`;
}
