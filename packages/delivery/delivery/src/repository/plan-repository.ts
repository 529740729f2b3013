import { forEachLimited } from '@skerry/base';
import type { CallOptions, Page } from '@skerry/client';
import { isInForce, parseRecordKey, recordsUnder, RuleMatcher, type ChangeRule } from '@skerry/delivery-records';
import { prefixInterval } from '@skerry/protocol';
import { DeliveryError } from '../errors.ts';
import { sharedSignal } from '../node-modules.ts';
import type { RolloutClient, RolloutOptions } from '../rollout/records/store.ts';
import { unreachableRegions } from '../rollout/records/unreachable.ts';
import { readRules } from '../rules.ts';
import { callOptionsOf, inTime, type Store } from '../store.ts';
import { markGoneGenerated } from '../worktree/generated.ts';
import { readCheckout, type Checkout } from './checkout.ts';
import { headOfPlan, olderCommitText } from './decisions.ts';
import { planTarget } from './plan-target.ts';
import type { Repository, Target } from './repository-types.ts';
import type { RepositoryPlan, TargetPlan } from './run-types.ts';
import { withPredictions, type SkipDecisions } from './predictions.ts';
import { withSharedReads } from './shared-reads.ts';
import { runWarnings } from './warnings.ts';

/** The calls of a client that a repository uses. */
export type RepositoryClient = Store & RolloutClient;

/** Options for {@link planRepository}. A deadline applies to each request. */
export interface RepositoryPlanOptions extends CallOptions, Pick<RolloutOptions, 'wallClock' | 'confirmMs'> {
  /** The commit of the files, or null if they have none. By default, git is asked. */
  readonly checkout?: Checkout | null;
  /**
   * Adds warnings about conditions that would make an apply refuse or skip a target. An apply checks these conditions
   * itself, and so does not need the warnings. The default is true.
   */
  readonly predict?: boolean;
  /** Without `predict`, finds only the targets that an apply with these options would skip, for an apply that shows its plan first. */
  readonly skipsWith?: SkipDecisions | undefined;
  /** Called with the number of targets that are planned. */
  readonly onProgress?: (count: number) => void;
}

/** Planning mostly waits for round trips, so many targets are read concurrently. Their files must fit the client's buffer. */
export const concurrentReads = { limit: 128, bytesMax: 16_777_216 } as const;

/** Plans all selected targets. It writes nothing, and needs `read` on their prefixes. */
export async function planRepository(
  client: RepositoryClient,
  repository: Repository,
  options: RepositoryPlanOptions = {},
): Promise<RepositoryPlan> {
  const { predict = true, onProgress, signal } = options;
  const call = { ...callOptionsOf(options), ...(signal && { signal: sharedSignal(signal) }) };
  const [first] = repository.targets;
  const [{ checkout, commitProblem }, unreachable] = await Promise.all([
    options.checkout === undefined ? checkoutOf(repository) : { checkout: options.checkout, commitProblem: null },
    first === undefined ? [] : unreachableRegions(client, first.prefix, options),
  ]);
  const commit = checkout?.commit ?? null;
  const db = withSharedReads(client);
  const applied = appliedPrefixes(db, call);
  // This is awaited last, because the error of a target explains a missing right or a timeout better.
  applied.catch(() => {});
  const rules = await readRules(db, options);
  const plans = new Map<Target, TargetPlan>();
  await forEachLimited(repository.targets, { ...concurrentReads, bytesOf, signal }, async (target) => {
    plans.set(target, await planTarget(db, target, { ...call, checkout, rules }));
    onProgress?.(plans.size);
  });
  const planned = withGoneGenerated(
    repository,
    repository.targets.flatMap((target) => plans.get(target) ?? []),
  );
  const targets = await withPredictions(db, planned, {
    ...options,
    ...call,
    predict,
    unreachable,
    concurrency: concurrentReads.limit,
    head: headOfPlan({ commit, checkout }),
  });
  const abandoned = (await applied).filter(repository.isAbandoned);
  const abandonedUnderRules = prefixesUnder(rules, abandoned, options);
  const plan = {
    targets,
    commit,
    unreachable,
    abandoned,
    ...(abandonedUnderRules.length > 0 && { abandonedUnderRules }),
    checkout,
    ...(commitProblem && { commitProblem }),
  };
  const refusal = predict ? (commitProblem ?? olderCommitText(plan)) : null;
  const refusals = refusal === null ? [] : [`apply would refuse this plan: ${refusal}`];
  return { ...plan, warnings: [...refusals, ...runWarnings(plan, checkout)] };
}

function prefixesUnder(
  rules: readonly ChangeRule[],
  prefixes: readonly string[],
  { wallClock = Date.now }: RepositoryPlanOptions,
): string[] {
  const matcher = new RuleMatcher(rules.filter((rule) => isInForce(rule, wallClock())));
  return prefixes.filter((prefix) => matcher.overlapping(prefixInterval(prefix)).length > 0);
}

function withGoneGenerated({ findIgnored }: Repository, targets: readonly TargetPlan[]): readonly TargetPlan[] {
  if (findIgnored === undefined) return targets;
  const planned = targets.map(({ plan, target }) => ({ plan, directories: target.directories }));
  const marked = markGoneGenerated(planned, findIgnored);
  return targets.map((each, at) => ({ ...each, plan: marked[at] ?? each.plan }));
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
