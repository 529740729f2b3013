import { markEncrypted, planWarnings, type PlanEntry, type TargetPlan } from '@skerry/delivery';
import { hasChanges, type OutputOptions } from '../../plan/plan-wording.ts';

/** True if the target has drift, or a change of its keys or schemas. */
export function isChanged({ plan }: TargetPlan): boolean {
  return hasChanges(plan) || plan.schemas !== undefined;
}

export function sourceOf({ target }: TargetPlan, { key }: PlanEntry): string | undefined {
  return target.sources.get(key.slice(target.prefix.length));
}

/** Prepares targets for printing. The warnings about their files come last, because only then is it known which files are secret. */
export function printableTargets(planned: readonly TargetPlan[], { showSecrets }: OutputOptions): TargetPlan[] {
  return withSharedSecrets(planned).map((each) => ({
    ...each,
    warnings: [...each.warnings, ...planWarnings(each.plan, { target: each.target, showSecrets })],
  }));
}

/**
 * Marks the encrypted files. It also marks a change as secret if its file is a secret of another target, which its diff would otherwise
 * reveal.
 */
function withSharedSecrets(planned: readonly TargetPlan[]): TargetPlan[] {
  const targets = planned.map((each) => ({ ...each, plan: markEncrypted(each.plan, each.target.schemas) }));
  const formats = new Map<string | undefined, PlanEntry['encryption']>();
  const secretFiles = new Set<string | undefined>();
  for (const each of targets) {
    for (const [path, source] of each.target.sources) if (each.target.isSecret(path)) secretFiles.add(source);
    for (const entry of each.plan.entries) {
      if (entry.secret) secretFiles.add(sourceOf(each, entry));
      if (entry.encryption !== undefined) formats.set(sourceOf(each, entry), entry.encryption);
    }
  }
  secretFiles.delete(undefined);
  formats.delete(undefined);
  return targets.map((each) => {
    const entries = each.plan.entries.map((entry) => {
      const source = sourceOf(each, entry);
      const encryption = entry.encryption ?? formats.get(source);
      return secretFiles.has(source) ? { ...entry, secret: true, ...(encryption && { encryption }) } : entry;
    });
    return { ...each, plan: { ...each.plan, entries } };
  });
}
