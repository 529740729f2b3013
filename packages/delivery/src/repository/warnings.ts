import type { CallOptions } from '@skerry/client';
import { changeSetOf } from '../change-set.ts';
import { DeliveryError } from '../errors.ts';
import { checkWay } from '../rollout/abandoned.ts';
import { requireNoRollout } from '../rollout/guard.ts';
import { listText } from '../rollout/reasons.ts';
import { findOwnRollout } from '../rollout/resume.ts';
import { RolloutStore, type RolloutClient } from '../rollout/store.ts';
import { commitText, type Checkout } from './checkout.ts';
import { prepareTarget, settingsOf } from './decisions.ts';
import type { RepositoryPlan, TargetPlan } from './run-types.ts';

/** The ways in which a plan may differ from what its reader expects. None of them stops an apply. */
export function runWarnings(
  { targets, commitProblem }: Pick<RepositoryPlan, 'targets' | 'commitProblem'>,
  checkout: Checkout | null,
): string[] {
  const warnings: string[] = [];
  if (checkout === null && commitProblem === undefined && targets.some(({ plan }) => plan.record?.commit !== undefined))
    warnings.push('the files are not in a git checkout, so they may be older than the commit that was applied');
  const diverged = targets.filter(
    ({ order, plan }) => order === 'diverged' && (plan.entries.length > 0 || plan.schemas !== undefined),
  );
  const applied = diverged[0]?.plan.record?.commit;
  if (applied !== undefined)
    warnings.push(
      `the history of this checkout lacks the commit ${JSON.stringify(commitText(applied))}, which was applied to ${listText(diverged.map(({ target }) => target.prefix))}, so this plan may revert it; pull or rebase first`,
    );
  if (checkout !== null && checkout.ignored.length > 0)
    warnings.push(
      `git ignores these files, but they become keys unless "exclude" matches them: ${listText(checkout.ignored)}`,
    );
  if (targets.some(({ plan }) => plan.behind))
    warnings.push('the region is behind, so this plan may lack recent writes; see skerry status');
  return warnings;
}

/** A plan shows drift and invalid files, but not that a change is too large, deletes too much or meets an open rollout. */
export async function withPredictions(db: RolloutClient, planned: TargetPlan, call: CallOptions): Promise<TargetPlan> {
  if (planned.plan.problems.length > 0) return planned;
  const warnings = [...planned.warnings];
  const refusal = await refusalOf(() => prepareTarget(db, planned, { drift: 'overwrite' }));
  if (refusal !== null) warnings.push(`apply would refuse this plan: ${refusal}`);
  const hasOpenRollout = (await refusalOf(() => requireNoRollout(db, planned.plan.prefix, call))) !== null;
  if (hasOpenRollout && refusal === null) warnings.push(await openRolloutText(db, planned, call));
  return { ...planned, warnings, hasOpenRollout };
}

const ownRolloutTexts = {
  attended: 'is running',
  unattended: 'is unattended, and apply would resume it',
  held: 'is held',
};

async function openRolloutText(db: RolloutClient, { target, plan }: TargetPlan, call: CallOptions): Promise<string> {
  const changeSet = changeSetOf(
    plan,
    { drift: 'keep', allowMassDelete: true },
    { author: null, message: null, timeMs: 0 },
  );
  const isStaged = changeSet !== null && settingsOf(target) !== null;
  const own = isStaged ? await findOwnRollout(new RolloutStore(db, plan.prefix, call), { plan, changeSet }) : null;
  if (own !== null) return `a rollout of this change ${ownRolloutTexts[own.state]}`;
  const refusal = await refusalOf(() => checkWay(db, plan.prefix, call));
  return refusal === null
    ? 'a rollout is open but has failed or was abandoned, so apply would abort it'
    : `apply would skip this target: ${refusal}`;
}

async function refusalOf(attempt: () => unknown): Promise<string | null> {
  try {
    await attempt();
    return null;
  } catch (error) {
    if (error instanceof DeliveryError) return error.message;
    throw error;
  }
}
