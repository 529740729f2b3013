import type { PlanEntry, TargetPlan } from '@skerry/delivery';
import { hasChanges } from '../../delivery/plan-wording.ts';

/** True if the target has drift, or a change of its keys or schemas. */
export function isChanged({ plan }: TargetPlan): boolean {
  return hasChanges(plan) || plan.schemas !== undefined;
}

export function sourceOf({ target }: TargetPlan, { key }: PlanEntry): string | undefined {
  return target.sources.get(key.slice(target.prefix.length));
}

/** Marks a change as secret if its file is a secret of another target, which its diff would otherwise reveal. */
export function withSharedSecrets(targets: readonly TargetPlan[]): TargetPlan[] {
  const secretFiles = new Set<string | undefined>();
  for (const each of targets) {
    for (const [path, source] of each.target.sources) if (each.target.isSecret(path)) secretFiles.add(source);
    for (const entry of each.plan.entries) if (entry.secret) secretFiles.add(sourceOf(each, entry));
  }
  secretFiles.delete(undefined);
  return targets.map((each) => {
    const entries = each.plan.entries.map((entry) =>
      secretFiles.has(sourceOf(each, entry)) ? { ...entry, secret: true } : entry,
    );
    return { ...each, plan: { ...each.plan, entries } };
  });
}
