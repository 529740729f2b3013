import { forEachLimited } from '@skerry/base';
import { withBypassFallback } from '../bypass-fallback.ts';
import { sharedSignal } from '../node-modules.ts';
import { resultOf, TargetApplier, type Run } from './apply-target.ts';
import { commitText, modificationText } from './checkout.ts';
import { haveSameVariables, headOfPlan } from './decisions.ts';
import { concurrentReads, type RepositoryClient } from './plan-repository.ts';
import { preflight, prepareRepository, type PreparedTargets } from './preflight.ts';
import type { Target } from './repository-types.ts';
import type { RepositoryApplyOptions, RepositoryPlan, TargetPlan, TargetResult } from './run-types.ts';

const parallelDefault = 8;
const heldBackReasons: ReadonlySet<string | null> = new Set(['earlier-held', 'earlier-skipped', 'earlier-failed']);

/**
 * Applies the targets of a plan, entry by entry, and resolves to one result for each, in the plan's order. It rejects before any write if
 * a file is invalid, a safeguard refuses, a right is missing, or a newer commit was applied.
 */
export async function applyRepository(
  client: RepositoryClient,
  plan: RepositoryPlan,
  options: RepositoryApplyOptions = {},
): Promise<TargetResult[]> {
  const db = withBypassFallback(client, options.bypass);
  const commit = plan.commit ?? undefined;
  const message =
    options.message ??
    (commit && commitText(commit) + (commit.modified ? ` (${modificationText(plan.checkout)})` : ''));
  const run: Run = {
    db,
    plan,
    options: {
      ...options,
      commit,
      head: headOfPlan(plan),
      message,
      ...(options.signal && { signal: sharedSignal(options.signal) }),
    },
  };
  const prepared = prepareRepository(db, plan, run.options);
  await preflight(db, prepared, run.options);
  const holdBack: EntryOptions['holdBack'] = (planned, result) =>
    new TargetApplier(run, planned, () => {}).holdBack(result);
  return runEntries(prepared, { ...options, holdBack }, (planned, onAbort) =>
    new TargetApplier(run, planned, onAbort).run(),
  );
}

interface EntryOptions extends Pick<RepositoryApplyOptions, 'parallel' | 'signal' | 'onEvent'> {
  /** Completes the result of a target without changes that does not run because of an earlier target. */
  readonly holdBack?: (planned: TargetPlan, result: TargetResult) => Promise<TargetResult>;
}

/** Decides which target runs when, and which ones do not run. */
export async function runEntries(
  prepared: PreparedTargets,
  { parallel = parallelDefault, signal, onEvent, holdBack }: EntryOptions,
  applyTarget: (planned: TargetPlan, onAbort: () => void) => Promise<TargetResult>,
): Promise<TargetResult[]> {
  const results = new Map<TargetPlan, TargetResult>();
  /** The targets that were skipped or held, which later ones with the same variables must not overtake. */
  const unfinished: { readonly target: Target; readonly result: TargetResult }[] = [];
  /** Why no further target starts. */
  let stop: Pick<TargetResult, 'reason' | 'message'> | null = null;
  const reasonNotToRun = (target: Target): TargetResult | null => {
    const { prefix } = target;
    if (signal?.aborted === true)
      return resultOf(prefix, 'not-started', { reason: 'interrupted', message: 'the command was interrupted' });
    if (stop !== null) return resultOf(prefix, 'not-started', stop);
    const earlier = unfinished.find(
      (one) => one.target.entry < target.entry && haveSameVariables(one.target, target),
    )?.result;
    if (earlier === undefined) return null;
    return earlier.state === 'held'
      ? resultOf(prefix, 'not-started', { reason: 'earlier-held', message: `the rollout of ${earlier.prefix} is held` })
      : resultOf(prefix, 'skipped', { reason: 'earlier-skipped', message: `${earlier.prefix} was skipped` });
  };
  const runOne = async (planned: TargetPlan): Promise<void> => {
    const { target } = planned;
    const refusal = reasonNotToRun(target);
    const fail = (): void => {
      stop ??= { reason: 'earlier-failed', message: `${target.prefix} failed` };
    };
    let result = refusal ?? (await applyTarget(planned, fail));
    if (holdBack && heldBackReasons.has(result.reason) && !isChange(planned)) result = await holdBack(planned, result);
    if (result.state === 'failed') fail();
    // A run with a newer commit may have skipped other targets because this run's rollout was open. Their records do
    // not show the newer commit, so one target that has it stops the whole run.
    if (result.reason === 'older-commit')
      stop ??= { reason: 'older-commit', message: `${target.prefix} has received a newer commit` };
    if (refusal === null && (result.state === 'skipped' || result.state === 'held'))
      unfinished.push({ target, result });
    results.set(planned, result);
    onEvent?.({ prefix: target.prefix, kind: 'ended', result });
  };
  const isChange = (planned: TargetPlan): boolean =>
    prepared.get(planned)?.some(({ changes, schemas }) => changes.length > 0 || schemas !== undefined) === true;
  for (const targets of entriesOf([...prepared.keys()])) {
    // Recording a commit changes nothing that an application reads, so `parallel` does not limit it.
    await forEachLimited(
      targets.filter((one) => !isChange(one)),
      { limit: concurrentReads.limit },
      runOne,
    );
    await forEachLimited(targets.filter(isChange), { limit: parallel }, runOne);
  }
  return [...prepared.keys()].flatMap((planned) => results.get(planned) ?? []);
}

function entriesOf(targets: readonly TargetPlan[]): TargetPlan[][] {
  const entries: TargetPlan[][] = [];
  for (const planned of targets) {
    const last = entries.at(-1);
    if (last?.[0]?.target.entry === planned.target.entry) last.push(planned);
    else entries.push([planned]);
  }
  return entries;
}
