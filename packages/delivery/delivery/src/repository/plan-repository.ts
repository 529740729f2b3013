import { forEachLimited } from '@skerry/base';
import type { CallOptions, Page } from '@skerry/client';
import {
  isInForce,
  parseRecordKey,
  recordsUnder,
  RuleMatcher,
  type ChangeRule,
  rolloutKeys,
} from '@skerry/delivery-records';
import { prefixInterval } from '@skerry/protocol';
import { DeliveryError } from '../errors.ts';
import { sharedSignal } from '../node-modules.ts';
import type { RolloutClient, RolloutOptions } from '../rollout/records/store.ts';
import { unreachableRegions, unreachableWarning } from '../rollout/records/unreachable.ts';
import { readRules } from '../rules.ts';
import { callOptionsOf, inTime, type Store } from '../store.ts';
import { markGoneGenerated } from '../worktree/generated.ts';
import { readCheckout, type Checkout, commitText } from './checkout.ts';
import { headOfPlan, olderCommitText } from './decisions.ts';
import { planTarget } from './plan-target.ts';
import type { Repository, Target } from './repository-types.ts';
import type { RepositoryPlan, TargetPlan } from './run-types.ts';
import { withPredictions, type SkipDecisions } from './predictions.ts';
import { listText } from '../rollout/records/reasons.ts';

type Read = (key: string, options?: object) => Promise<unknown>;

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

/**
 * Returns a client for one plan, which makes these reads only once: the current rollout of a prefix, which several predictions need, and
 * the listings of other prefixes' apply records and reports, which every target needs. An apply must not use it, because it reads again
 * in order to notice changes.
 */
function withSharedReads<Db extends RolloutClient>(db: Db): Db {
  const get = shared(db.get.bind(db), (key) => key === rolloutKeys(parseRecordKey(key)?.prefix ?? '').current);
  const list = shared(
    db.list.bind(db),
    (under) => under === recordsUnder('report', '') || under.startsWith(recordsUnder('apply', '')),
  );
  return new Proxy(db, {
    get: (target, name): unknown => {
      if (name === 'get') return get;
      if (name === 'list') return list;
      const member: unknown = Reflect.get(target, name);
      return typeof member === 'function' ? member.bind(target) : member;
    },
  });
}

function shared(read: Read, isShared: (key: string) => boolean): Read {
  const responses = new Map<string, Promise<unknown>>();
  return (key, options) => {
    if (!isShared(key)) return read(key, options);
    const request = key + JSON.stringify(options, ['after', 'limit', 'keysOnly', 'as']);
    const response = responses.get(request) ?? read(key, options);
    responses.set(request, response);
    return response;
  };
}

/** The ways in which a plan may differ from what its reader expects. None of them stops an apply. */
function runWarnings(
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
