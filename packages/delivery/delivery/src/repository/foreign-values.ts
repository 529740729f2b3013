import type { Origin } from '../change-set.ts';
import { DeliveryError } from '../errors.ts';
import type { Plan, PlanEntry } from '../plan-types.ts';
import type { Commit } from '../record.ts';
import { listText } from '../rollout/records/reasons.ts';
import { commitText, type Checkout } from './checkout.ts';
import type { SoughtValue } from './history-search.ts';
import type { Target } from './repository-types.ts';
import type { ForeignValues, TargetPlan } from './run-types.ts';

/*
 * A hotfix branch, or a second manifest with the same prefix, must not revert values that it has never known (I30). A squashed or
 * rebased history has known them, so the check compares values and not commits.
 */

/**
 * Finds the values that the plan updates or prunes, and that the files of this manifest have not held since the histories diverged.
 * It also finds the keys that the other history has pruned, and that the plan creates again.
 */
export async function findForeignValues(
  { target, plan }: { readonly target: Target; readonly plan: Plan },
  checkout: Checkout | null,
): Promise<Pick<TargetPlan, 'origin' | 'foreign' | 'lacksCommit'>> {
  if (checkout === null) return { lacksCommit: plan.record?.commit !== undefined };
  if (checkout.history === undefined) return {};
  const { manifest, search, basesWith } = checkout.history;
  const { record, prefix } = plan;
  const isOtherManifest = await hasOtherManifest(plan, checkout);
  const generated = [...(target.generated ?? [])];
  const missing = (await mayLack(checkout, record?.commit)) ? record?.commit : undefined;
  const origin: Origin = { manifest, followsOther: isOtherManifest || missing !== undefined, generated };
  const [inherited, pruned] = [new Set(record?.inherited), new Set(missing && record?.pruned)];
  const sought = plan.entries.flatMap(({ key, action, stored, file }): SoughtValue | [] => {
    const path = key.slice(prefix.length);
    const sources = target.directories.map((directory) => directory + path);
    if (action === 'create' && file !== null && pruned.has(path)) return { key, value: file, sources, isPruned: true };
    const isSuspect = origin.followsOther || inherited.has(path);
    if (!isSuspect || (action !== 'update' && action !== 'delete') || !stored?.value) return [];
    return { key, value: stored.value, sources };
  });
  if (sought.length === 0) return { origin };
  const bases = missing === undefined ? [] : await basesWith(missing);
  return { origin, foreign: { isOtherManifest, isOtherBranch: bases.length > 0, ...(await search(sought, bases)) } };
}

/** True if the histories have diverged. A shallow clone orders the commits by their times, so its history may have diverged too. */
export async function mayLack(checkout: Checkout, applied: Commit | undefined): Promise<boolean> {
  if (applied === undefined) return false;
  const order = await checkout.orderOf(applied);
  return order === 'diverged' || (order === 'newer' && !(await checkout.descendsFrom(applied.hash)));
}

export async function hasOtherManifest({ record }: Plan, { history }: Checkout): Promise<boolean> {
  if (history === undefined || record?.manifest === undefined || record.manifest === history.manifest) return false;
  return record.commit === undefined || !(await history.wasAt(record.manifest, record.commit));
}

/** Returns null if the plan undoes nothing that another manifest or history has applied. */
export function foreignRefusal({ plan, foreign, order, lacksCommit }: TargetPlan): DeliveryError | null {
  const { commit, manifest } = plan.record ?? {};
  const applied = `${plan.prefix} was applied from the commit ${JSON.stringify(commit && commitText(commit))}`;
  const reverted = lacksCommit === true ? revertibleKeys(plan) : [];
  if (reverted.length > 0)
    return new DeliveryError(
      'NO_COMMIT',
      `${applied}, but these files have no commit, so they may be older or incomplete, and they may revert ${listText(reverted)}. Apply from a git checkout, or pass --allow-older`,
    );
  if (foreign === undefined) return null;
  const problem = problemOf(plan, foreign);
  if (problem === '') return shallowRefusal(plan, foreign);
  if (foreign.isOtherManifest)
    return new DeliveryError(
      'OTHER_MANIFEST',
      `${plan.prefix} was applied from another manifest, ${manifest}, and this manifest ${problem}. Give each manifest its own prefixes, or pass --allow-older to take this one over`,
    );
  if (foreign.isOtherBranch)
    return new DeliveryError(
      'DIVERGED',
      `${applied} of another branch, and this branch ${problem}. Merge or rebase first, or pass --allow-older to undo those changes`,
    );
  const source =
    order === 'diverged'
      ? `${applied}, which shares no known history with this checkout`
      : `${plan.prefix} still has values from an earlier apply of another repository, branch or manifest`;
  return new DeliveryError(
    'DIVERGED',
    `${source}, and this run ${problem}. Give each repository its own prefixes. If that was a branch of this one, fetch and merge it. To take the prefix over, pass --allow-older`,
  );
}

/** Continues a sentence about the run. It is empty if there is no problem. */
function problemOf(plan: Plan, { neverHeld, leftOver, isOtherBranch }: ForeignValues): string {
  const [replaced, recreated] = [withoutGenerated(plan, neverHeld), withoutGenerated(plan, leftOver)];
  const held = isOtherBranch ? 'have not held since the histories diverged' : 'never held in this git history';
  return [
    ...(replaced.length === 0 ? [] : [`would replace values that its files ${held} (${listText(replaced)})`]),
    ...(recreated.length === 0 ? [] : [`would recreate pruned keys from its old files (${listText(recreated)})`]),
  ].join(', and ');
}

function shallowRefusal(plan: Plan, { undecided }: ForeignValues): DeliveryError | null {
  const keys = withoutGenerated(plan, undecided);
  if (keys.length === 0) return null;
  return new DeliveryError(
    'DIVERGED',
    `this shallow clone cannot tell whether the plan reverts another branch's or manifest's values of ${listText(keys)}. Fetch the whole history with git fetch --unshallow, or pass --allow-older`,
  );
}

/** The keys that the plan updates or prunes, and the pruned keys that it creates again. */
function revertibleKeys({ prefix, entries, record }: Plan): string[] {
  const pruned = new Set(record?.pruned?.map((path) => prefix + path));
  const mayRevert = ({ key, action }: PlanEntry): boolean =>
    action === 'update' || action === 'delete' || (action === 'create' && pruned.has(key));
  return entries.filter(mayRevert).map(({ key }) => key);
}

/** Git has no history of a generated file. */
function withoutGenerated({ entries }: Plan, keys: ForeignValues['neverHeld'] = []): string[] {
  const generated = new Set(entries.filter((entry) => entry.generated === true).map(({ key }) => key));
  return keys.filter((key) => !generated.has(key));
}
