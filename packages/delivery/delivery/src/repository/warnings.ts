import { listText } from '../rollout/records/reasons.ts';
import { unreachableWarning } from '../rollout/records/unreachable.ts';
import { commitText, type Checkout } from './checkout.ts';
import type { RepositoryPlan } from './run-types.ts';

/** The ways in which a plan may differ from what its reader expects. None of them stops an apply. */
export function runWarnings(
  { targets, unreachable = [] }: Pick<RepositoryPlan, 'targets' | 'unreachable'>,
  checkout: Checkout | null,
): string[] {
  const warnings = unreachable.length === 0 ? [] : [unreachableWarning(unreachable)];
  const diverged = targets.filter(
    ({ order, plan }) => order === 'diverged' && (plan.entries.length > 0 || plan.schemas !== undefined),
  );
  const applied = diverged[0]?.plan.record?.commit;
  if (applied !== undefined)
    warnings.push(
      `the history of this checkout lacks the commit ${JSON.stringify(commitText(applied))}, which was applied to ${listText(diverged.map(({ target }) => target.prefix))}, so this plan may revert it; if it is from this repository, pull or rebase first`,
    );
  if (checkout !== null && checkout.ignored.length > 0)
    warnings.push(
      `git ignores these files, but they become keys unless "exclude" matches them: ${listText(checkout.ignored)}`,
    );
  if (targets.some(({ plan }) => plan.behind))
    warnings.push('the region is behind, so this plan may lack recent writes; see skerry status');
  return warnings;
}
