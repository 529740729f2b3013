import { amountOf, stageText, type Amount, type RolloutSettings, type Stage } from '../records/settings.ts';

/* A run that continues an open rollout obeys its own settings, and keeps the safeguards of that rollout. */

/** Returns the stricter of each setting, or the flag of a setting whose two values cannot be combined. */
export function combineSettings(
  open: RolloutSettings,
  own: RolloutSettings,
): RolloutSettings | '--stages' | '--tolerate' {
  const stages = includes(open.stages, own.stages)
    ? open.stages
    : includes(own.stages, open.stages)
      ? own.stages
      : null;
  const tolerate = smaller(open.tolerate, own.tolerate);
  if (stages === null) return '--stages';
  if (tolerate === null) return '--tolerate';
  const bakeMs = Math.max(open.bakeMs, own.bakeMs);
  const stated = [open.minInstances, own.minInstances].filter((count) => count !== undefined);
  // The default expects at most one instance, so it is stricter only than 0.
  const hasMinimum = stated.length === 2 || stated.some((count) => count > 0);
  return {
    stages,
    bakeMs,
    deadlineMs: bakeMs + own.deadlineMs - own.bakeMs,
    tolerate,
    hasGate: open.hasGate || own.hasGate,
    hold: open.hold || own.hold,
    untested: open.untested === 'refuse' || own.untested === 'refuse' ? 'refuse' : 'warn',
    ...((open.includeUnhealthy === true || own.includeUnhealthy === true) && { includeUnhealthy: true }),
    ...(hasMinimum && { minInstances: Math.max(...stated) }),
  };
}

/** Names the settings that the open rollout lacks. Its instances and other controllers read them from its start, which never changes. */
export function addedSafeguards(open: RolloutSettings, combined: RolloutSettings): string[] {
  const isAdded = {
    stages: combined.stages.length > open.stages.length,
    bake: combined.bakeMs > open.bakeMs,
    tolerate: combined.tolerate !== open.tolerate,
    gate: combined.hasGate && !open.hasGate,
    hold: combined.hold && !open.hold,
    untested: combined.untested === 'refuse' && open.untested !== 'refuse',
    includeUnhealthy: combined.includeUnhealthy === true && open.includeUnhealthy !== true,
  };
  return Object.entries(isAdded).flatMap(([name, isNew]) => (isNew ? name : []));
}

/** True if `all` has every stage of `some`, in the same order. */
function includes(all: readonly Stage[], some: readonly Stage[]): boolean {
  const wanted = some.map(stageText);
  for (const stage of all) if (stageText(stage) === wanted[0]) wanted.shift();
  return wanted.length === 0;
}

/** Prefers `a` if both are equal. A count and a percentage have no order, unless one of them is zero. */
function smaller(a: Amount, b: Amount): Amount | null {
  const [first, second] = [amountOf(a, 100_000, Math.ceil), amountOf(b, 100_000, Math.ceil)];
  if ('count' in a !== 'count' in b && first > 0 && second > 0) return null;
  return first <= second ? a : b;
}
