import type { Origin } from '../change-set.ts';
import { DeliveryError } from '../errors.ts';
import type { Plan } from '../plan-types.ts';
import { listText } from '../rollout/reasons.ts';
import { commitText, type Checkout, type CommitOrder } from './checkout.ts';
import type { Target } from './repository-types.ts';
import type { ForeignValues, TargetPlan } from './run-types.ts';

/*
 * A hotfix branch, or a second manifest with the same prefix, must not revert values that it has never known (I30). A squashed or
 * rebased history has known them, so the check compares values and not commits.
 */

/** Finds the values that the plan updates or prunes, and that the files of this manifest never held in this history. */
export async function findForeignValues(
  { target, plan, order }: { readonly target: Target; readonly plan: Plan; readonly order: CommitOrder },
  checkout: Checkout | null,
): Promise<Pick<TargetPlan, 'origin' | 'foreign'>> {
  if (checkout?.history === undefined) return {};
  const { manifest, search } = checkout.history;
  const { record, prefix } = plan;
  const isOtherManifest = await hasOtherManifest(plan, checkout);
  const origin: Origin = { manifest, followsOther: isOtherManifest || order === 'diverged' };
  // A shallow clone orders the commits by their times, so its history may have diverged too.
  const isUnproven = order === 'newer' && !(await checkout.descendsFrom(record?.commit?.hash ?? ''));
  const inherited = new Set(record?.inherited);
  const sought = plan.entries.flatMap(({ key, action, stored }) => {
    const path = key.slice(prefix.length);
    const isSuspect = origin.followsOther || isUnproven || inherited.has(path);
    if (!isSuspect || (action !== 'update' && action !== 'delete') || !stored?.value) return [];
    return { key, value: stored.value, sources: target.directories.map((directory) => directory + path) };
  });
  if (sought.length === 0) return { origin };
  return { origin, foreign: { isOtherManifest, ...(await search(sought)) } };
}

export async function hasOtherManifest({ record }: Plan, { history }: Checkout): Promise<boolean> {
  if (history === undefined || record?.manifest === undefined || record.manifest === history.manifest) return false;
  return record.commit === undefined || !(await history.wasAt(record.manifest, record.commit));
}

/** Returns null if the plan replaces no foreign value. */
export function foreignRefusal({ plan, foreign, order }: TargetPlan): DeliveryError | null {
  const keys = withoutGenerated(plan, foreign?.neverHeld);
  if (foreign === undefined || keys.length === 0) return null;
  const { commit, manifest } = plan.record ?? {};
  const problem = `would replace values that its files never held in this git history (${listText(keys)})`;
  if (foreign.isOtherManifest)
    return new DeliveryError(
      'OTHER_MANIFEST',
      `${plan.prefix} was applied from the manifest ${manifest}, and this manifest ${problem}. Give each manifest its own prefixes, or pass --allow-older to take this one over`,
    );
  const source = order === 'diverged' && commit ? `the commit ${JSON.stringify(commitText(commit))}` : 'a commit';
  return new DeliveryError(
    'DIVERGED',
    `${plan.prefix} was applied from ${source} of another branch, repository or manifest, and this manifest ${problem}. Merge or rebase first, or pass --allow-older to replace them`,
  );
}

export function shallowWarnings({ plan, foreign }: TargetPlan): string[] {
  const keys = withoutGenerated(plan, foreign?.undecided);
  if (keys.length === 0) return [];
  return [
    `this shallow clone cannot tell whether the plan reverts another branch's or manifest's values of ${listText(keys)}; fetch the whole history with git fetch --unshallow`,
  ];
}

/** Git has no history of a generated file. */
function withoutGenerated({ entries }: Plan, keys: ForeignValues['neverHeld'] = []): string[] {
  const generated = new Set(entries.filter((entry) => entry.generated === true).map(({ key }) => key));
  return keys.filter((key) => !generated.has(key));
}
