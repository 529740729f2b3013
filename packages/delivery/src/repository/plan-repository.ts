import { forEachLimited } from '@skerry/base';
import type { CallOptions, Page } from '@skerry/client';
import { parseRecordKey, recordsUnder } from '@skerry/protocol';
import { changeSetOf } from '../change-set.ts';
import { DeliveryError } from '../errors.ts';
import { sharedSignal } from '../node-modules.ts';
import { checkWay } from '../rollout/abandoned.ts';
import { findOwnRollout } from '../rollout/resume.ts';
import { RolloutStore, type RolloutClient } from '../rollout/store.ts';
import { callOptionsOf, inTime, type Store } from '../store.ts';
import { readCheckout, type Checkout } from './checkout.ts';
import { olderCommitText, optionsFor, prepareTarget, settingsOf } from './decisions.ts';
import { planTarget } from './plan-target.ts';
import type { Repository, Target } from './repository-types.ts';
import type { RepositoryPlan, TargetPlan } from './run-types.ts';

/** The calls of a client that a repository uses. */
export type RepositoryClient = Store & RolloutClient;

/** Options for {@link planRepository}. A deadline applies to each request. */
export interface RepositoryPlanOptions extends CallOptions {
  /** Also warns about what would refuse or skip an apply. An apply finds that itself. The default is true. */
  readonly predict?: boolean;
  /** Called with the number of targets that are planned. */
  readonly onProgress?: (count: number) => void;
}

/** A plan waits for round trips rather than for work, so many targets are read at once. Their files must fit the client's buffer. */
export const concurrentReads = { limit: 128, bytesMax: 16_777_216 } as const;

/** Plans all selected targets. It writes nothing, and needs `read` on their prefixes. */
export async function planRepository(
  db: RepositoryClient,
  repository: Repository,
  options: RepositoryPlanOptions = {},
): Promise<RepositoryPlan> {
  const { predict = true, onProgress, signal } = options;
  const call = { ...callOptionsOf(options), ...(signal && { signal: sharedSignal(signal) }) };
  const { checkout, commitProblem } = await checkoutOf(repository);
  const plans = new Map<Target, TargetPlan>();
  await forEachLimited(repository.targets, { ...concurrentReads, bytesOf, signal }, async (target) => {
    const planned = await planTarget(db, target, { ...call, checkout });
    const refusals = predict ? await predictRefusals(db, planned, call) : [];
    plans.set(target, { ...planned, warnings: [...planned.warnings, ...refusals] });
    onProgress?.(plans.size);
  });
  const targets = repository.targets.flatMap((target) => plans.get(target) ?? []);
  const abandoned = (await appliedPrefixes(db, call)).filter(repository.isAbandoned);
  const plan = {
    targets,
    commit: checkout?.commit ?? null,
    abandoned,
    checkout,
    ...(commitProblem && { commitProblem }),
  };
  const refusal = predict ? (commitProblem ?? olderCommitText(plan)) : null;
  const warnings = [
    ...(refusal === null ? [] : [`apply would refuse this plan: ${refusal}`]),
    ...(checkout === null && commitProblem === null && targets.some((one) => one.plan.record?.commit !== undefined)
      ? ['the files are not in a git checkout, so they may be older than the commit that was applied']
      : []),
    ...(targets.some((one) => one.plan.behind)
      ? ['the region is behind, so this plan may lack recent writes; see skerry status']
      : []),
  ];
  return { ...plan, warnings };
}

function bytesOf({ files }: Target): number {
  return [...files.values()].reduce((sum, { length }) => sum + length, 0);
}

async function checkoutOf(
  repository: Repository,
): Promise<{ readonly checkout: Checkout | null; readonly commitProblem: string | null }> {
  try {
    return { checkout: await readCheckout(repository), commitProblem: null };
  } catch (error) {
    if (!(error instanceof DeliveryError)) throw error;
    return {
      checkout: null,
      commitProblem: `${error.message}. Fix that, or pass --allow-older to apply without a commit`,
    };
  }
}

/** The plan itself shows drift and invalid files, but not that a change is too large, deletes too much or meets an open rollout. */
async function predictRefusals(db: RepositoryClient, planned: TargetPlan, call: CallOptions): Promise<string[]> {
  const { plan } = planned;
  if (plan.problems.length > 0) return [];
  const refusals: string[] = [];
  const refusalOf = (error: unknown): string => {
    if (error instanceof DeliveryError) return error.message;
    throw error;
  };
  try {
    prepareTarget(db, planned, { drift: 'overwrite' });
  } catch (error) {
    return [`apply would refuse this plan: ${refusalOf(error)}`];
  }
  try {
    await checkWay(db, plan.prefix, call);
  } catch (error) {
    const refusal = `apply would skip this target: ${refusalOf(error)}`;
    const changeSet = changeSetOf(plan, optionsFor(planned, { drift: 'keep', allowMassDelete: true }), {
      author: null,
      message: null,
      timeMs: 0,
    });
    const isStaged = changeSet !== null && settingsOf(planned.target) !== null;
    const own = isStaged ? await findOwnRollout(new RolloutStore(db, plan.prefix, call), { plan, changeSet }) : null;
    const states = { attended: 'is running', unattended: 'is unattended, and apply would resume it', held: 'is held' };
    refusals.push(own === null ? refusal : `a rollout of this change ${states[own.state]}`);
  }
  return refusals;
}

/** The applied prefixes that the token may read. */
async function appliedPrefixes(db: Store, call: CallOptions): Promise<string[]> {
  const prefixes: string[] = [];
  for (let after: string | null = ''; after !== null;) {
    const page: Page = await db.list(recordsUnder('apply', ''), { ...call, keysOnly: true, after, limit: 1_000 });
    for (const { key } of inTime(page, 'the applied prefixes', call).entries)
      prefixes.push(parseRecordKey(key)?.prefix ?? '');
    after = page.next;
  }
  return prefixes.filter((prefix) => prefix !== '');
}
