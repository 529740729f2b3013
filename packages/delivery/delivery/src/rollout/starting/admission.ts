import type { TxnCompare } from '@skerry/client';
import type { Decisions } from '../../change-set.ts';
import type { Plan } from '../../plan-types.ts';
import { findProtection, type RuleDecisions } from '../../rules.ts';
import { makeWay, type TakeoverOptions } from './abandoned.ts';
import {
  headcountOf,
  headcountText,
  haveStarted,
  isRestarting,
  missingCount,
  type Headcount,
} from '../decisions/headcount.ts';
import { conclude } from '../status/outcome.ts';
import { readReach, type Reach, type StagedChange } from '../fleet/affected-instances.ts';
import { RolloutRefusal } from '../records/reasons.ts';
import { rememberInstances } from '../records/seen-marker.ts';
import { sleep, type RolloutStore } from '../records/store.ts';
import { unreachableText } from '../records/unreachable.ts';
import { requireNoVerdict } from './verdicts.ts';

/* Decides whether a change with stages may proceed. If information is missing, it may not (I30). */

export interface AdmissionOptions extends TakeoverOptions, Pick<Decisions, 'commit'> {
  /** Rolls out a change although an operator has aborted it, or it has failed under another commit. */
  readonly retry?: boolean | undefined;
  /** Called before the call waits for instances that are restarting. */
  readonly onWaiting?: (headcount: Headcount) => void;
}

export interface Admission {
  readonly reach: Reach;
  /** A transaction condition that holds only while no further rollout has started. */
  readonly unchanged: TxnCompare;
}

export function commitHashOf({ head, commit }: Pick<AdmissionOptions, 'head' | 'commit'>): string | undefined {
  return head?.hash ?? commit?.hash;
}

/** Refuses if another rollout is open, if the change was rejected before, or if instances are missing. */
export async function admit(store: RolloutStore, staged: StagedChange, options: AdmissionOptions): Promise<Admission> {
  const { unchanged, aborted } = await makeWay(store.db, store.prefix, { ...store.options, ...options });
  // Wait for the aborted rollout's instances to return to stored values, so that they can be selected again.
  if (aborted !== null) await conclude(store, aborted);
  const verdicts = { changes: staged.changes, commit: commitHashOf(options), retry: options.retry };
  const reach = await awaitInstances(store, staged, {
    ...options,
    onRead: ({ records, isRun }) => requireNoVerdict(records, { ...verdicts, isRun }),
  });
  return { reach, unchanged };
}

/**
 * Rejects as {@link admit} would if no rollout were open, but neither writes nor waits. With `isAboutToWait`, it assumes that restarting
 * instances return.
 */
export async function predictAdmission(
  store: RolloutStore,
  staged: StagedChange,
  options: AdmissionOptions & { readonly isAboutToWait?: boolean; readonly unreachable?: readonly string[] },
): Promise<Reach> {
  const reach = await readReach(store, staged, options.unreachable);
  const { records, isRun } = reach;
  requireNoVerdict(records, { changes: staged.changes, commit: commitHashOf(options), isRun, retry: options.retry });
  if (options.isAboutToWait !== true || !isRestarting(records, reach, store.attribution().timeMs))
    requireInstances(reach, staged);
  return reach;
}

/** Waits up to the deadline for instances that are restarting, and refuses if some are still missing. */
export async function awaitInstances(
  store: RolloutStore,
  staged: StagedChange,
  { onWaiting, onRead }: Pick<AdmissionOptions, 'onWaiting'> & { readonly onRead?: (reach: Reach) => void },
): Promise<Reach> {
  const { minInstances, deadlineMs } = staged.settings;
  const read = async (): Promise<Reach> => {
    const reach = await readReach(store, staged);
    if (reach.records.reports.size + reach.records.notices.size > 0) await rememberInstances(store);
    onRead?.(reach);
    return reach;
  };
  let reach = await read();
  if (!isFirstApply(staged.plan, reach) && isRestarting(reach.records, reach, store.attribution().timeMs)) {
    onWaiting?.({ registered: reach.registered, expected: reach.expected });
    const { runtime } = store.db;
    for (const dueMs = runtime.nowMs() + deadlineMs; runtime.nowMs() < dueMs;) {
      await sleep(store.db, Math.min(store.waits.pollMs, dueMs - runtime.nowMs()), store.options.signal);
      const records = await store.read();
      if (haveStarted(records, headcountOf(records, minInstances))) break;
    }
    reach = await read();
  }
  requireInstances(reach, staged);
  return reach;
}

function requireInstances(reach: Reach, { plan, settings }: StagedChange): void {
  const { registered, expected, isAffected, unreachable } = reach;
  const outage = unreachable.length === 0 ? '' : `, and ${unreachableText(unreachable)}`;
  if (missingCount(reach) > 0 && !(isFirstApply(plan, reach) && unreachable.length === 0))
    throw new RolloutRefusal(
      'missing-instances',
      `${plan.prefix} ${headcountText(reach)}${outage}, so the change cannot be tested as required. Start the instances, or pass --min-instances ${isAffected ? registered : 0} to proceed without them`,
    );
  if (unreachable.length > 0 && expected > 0 && !isAffected && !settings.hold)
    throw new RolloutRefusal(
      'missing-instances',
      `the change affects no known instance of ${plan.prefix}, but ${unreachableText(unreachable)}, and may have instances that would run it. Wait for the region, or pass --min-instances 0 to apply the change untested`,
    );
}

/** False if the change may be written directly, because no instance could test it, no operator wants to approve it, and no rule protects it. */
export function needsRollout(reach: Reach, { plan, settings }: StagedChange, decisions: RuleDecisions): boolean {
  return reach.isAffected || (settings.hold && !isFirstApply(plan, reach)) || findProtection(plan, decisions) !== null;
}

/** Many applications cannot start without their configuration, so its first version cannot wait for them. */
function isFirstApply({ entries, unchanged, unmanaged, record }: Plan, { registered }: Headcount): boolean {
  const isEmpty = unchanged.size + unmanaged === 0 && entries.every(({ stored }) => stored === null);
  return isEmpty && registered === 0 && (record?.hashes.size ?? 0) + (record?.pruned?.length ?? 0) === 0;
}
