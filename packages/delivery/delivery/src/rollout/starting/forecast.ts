import { fixesStages, type InstanceReport } from '@skerry/delivery-records';
import type { KeyChange, Plan } from '../../plan-types.ts';
import { minRolloutMsOf, rulesOn, utcText } from '../../rules.ts';
import { requireNoNestedReaders } from '../decisions/fixed-stages.ts';
import { isWell } from '../decisions/members.ts';
import { readKnownReach } from '../fleet/affected-instances.ts';
import { readOutsiders } from '../fleet/read-instances.ts';
import { listText } from '../records/reasons.ts';
import { bakeMsDefault, protectedStages, type RolloutSettings } from '../records/settings.ts';
import { RolloutStore, type RolloutClient, type RolloutOptions } from '../records/store.ts';

/* The warnings of a plan about what its rollout would meet. Most are estimates, so an apply refuses nothing because of them. */

/** `affected` has the instances of the prefix that would run the change. Null settings stand for a direct apply. */
export function healthWarnings(affected: readonly InstanceReport[], settings: RolloutSettings | null): string[] {
  // An instance that bakes another candidate was healthy when it was selected.
  const isFit = (report: InstanceReport): boolean =>
    isWell(report) || (report.state === 'baking' && report.rollout !== null);
  if (affected.length === 0 || affected.some(isFit)) return [];
  const names = listText([...new Set(affected.map(({ name }) => name))].sort());
  const effect =
    settings?.includeUnhealthy === true
      ? 'The rollout fails unless the change makes them recover'
      : 'A rollout would select none of them; to test a fix on them, pass --include-unhealthy';
  return [`no instance that would run this change is healthy (${names}). ${effect}`];
}

/** How long a rollout takes if each stage adds an instance, as far as there are any. It leaves out restarts and gates. */
export function rolloutMsOf(
  { rules = [] }: Plan,
  { stages, bakeMs }: Pick<RolloutSettings, 'stages' | 'bakeMs'>,
  instanceCount: number,
): number {
  return Math.max(Math.min(stages.length, instanceCount) * bakeMs, minRolloutMsOf(rules));
}

/** Names the first freeze of the plan's keys that is in force at some time after `nowMs`, and before the change is stored at `endMs`. */
export function freezeWarnings(
  { rules = [] }: Plan,
  { nowMs, endMs }: { readonly nowMs: number; readonly endMs: number },
): string[] {
  const [first] = rules
    .flatMap(({ rule }) => (rule.kind === 'freeze' && rule.fromMs !== null ? { ...rule, fromMs: rule.fromMs } : []))
    .filter(({ fromMs }) => fromMs > nowMs && fromMs <= endMs)
    .sort((a, b) => a.fromMs - b.fromMs);
  if (first === undefined) return [];
  const end = utcText(Math.ceil(endMs / 1_000) * 1_000);
  return [
    `a rollout would run into the freeze "${first.name}", which begins at ${utcText(first.fromMs)}: started now, it could last until ${end}. A freeze aborts a running rollout, so apply the change after ${utcText(first.untilMs)}`,
  ];
}

/** Rejects as the start of the rollout would if instances of a nested prefix read a key whose stages are fixed. */
export async function predictNestedReaders(
  store: RolloutStore,
  plan: Plan,
  changes: readonly KeyChange[],
): Promise<void> {
  const fixing = (plan.rules ?? []).map(({ rule }) => rule).filter((rule) => fixesStages(rule));
  const rules = rulesOn(
    fixing,
    changes.map(({ key }) => key),
  );
  if (rules.length === 0) return;
  const keys = changes.map(({ key, version }) => ({ key, value: null, replaces: version }));
  requireNoNestedReaders(rules, plan.prefix, await readOutsiders(store, { id: '', changes: keys }));
}

/**
 * The warnings for the plan of a single directory. Without settings, it assumes the default stages, which a flag of the apply may give.
 * It rejects as {@link predictNestedReaders} does.
 */
export async function forecastWarnings(
  db: RolloutClient,
  plan: Plan,
  { settings, ...options }: RolloutOptions & { readonly settings: RolloutSettings | null },
): Promise<string[]> {
  const store = new RolloutStore(db, plan.prefix, options);
  const changes = plan.entries.flatMap(({ key, action, file, stored }) =>
    action === 'orphan' ? [] : { key, value: file, version: stored?.version ?? null },
  );
  if (changes.length === 0) return [];
  await predictNestedReaders(store, plan, changes);
  const { affected } = await readKnownReach(store, { plan, changes, settings: {} });
  const nowMs = store.attribution().timeMs;
  const lastsMs = rolloutMsOf(plan, settings ?? { stages: protectedStages, bakeMs: bakeMsDefault }, affected.length);
  return [...healthWarnings(affected, settings), ...freezeWarnings(plan, { nowMs, endMs: nowMs + lastsMs })];
}
