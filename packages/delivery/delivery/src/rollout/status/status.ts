import { compareText } from '@skerry/base';
import {
  isUnattended,
  recordKey,
  TroubleRecords,
  type InstanceReport,
  type RolloutAbort,
  type RolloutPromotion,
  type Trouble,
} from '@skerry/delivery-records';
import type { RegionStatus } from '@skerry/protocol';
import type { Attribution } from '../../record.ts';
import { summariesMax } from '../ending/cleanup.ts';
import { backlogOf, type Backlog } from '../decisions/backlog.ts';
import { superseded } from '../ending/endings.ts';
import { findFailure, tallyOf, type Tally } from '../decisions/evidence.ts';
import {
  decodeValue,
  readArchive,
  stageSize,
  type AbortRecord,
  type Change,
  type FailedInstance,
  type StartRecord,
} from '../records/formats.ts';
import {
  findGaps,
  keysOutside,
  noGaps,
  reachableChanges,
  runningChanges,
  type Gaps,
  type Survey,
} from '../decisions/gaps.ts';
import { headcountOf, type Headcount } from '../decisions/headcount.ts';
import { isReachable, situationOf, type Reachable } from '../decisions/members.ts';
import type { EndReason } from '../records/reasons.ts';
import type { RolloutRecords } from '../records/records.ts';
import { stageText, type RolloutSettings } from '../records/settings.ts';
import type { LatestChange } from './latest-change.ts';

/* The model that the CLI and the console show. Names, reasons and messages in it are untrusted text. */

/** `held`: the last stage has passed, and the rollout waits for an operator. */
export type RolloutState = 'running' | 'held' | 'promoted' | 'aborted' | 'undone';

export interface RolloutSummary extends Attribution {
  readonly id: string;
  readonly state: RolloutState;
  /** How it ended, or that it is held. Null while it runs. */
  readonly reason: EndReason | null;
  readonly stages: readonly string[];
  /** The stage that runs, or at which the rollout was aborted; null if there is none, or if that is unknown. */
  readonly stage: number | null;
  readonly keyCount: number;
  /** A rollout has both an abort and a promotion if they were concurrent. The promotion then stands. */
  readonly abort: RolloutAbort | null;
  readonly promotion: RolloutPromotion | null;
  /** The instance that caused the abort, or whose failure no controller has acted on yet. */
  readonly failure: FailedInstance | null;
  /** The keys that its promotion named as untested. */
  readonly untested: readonly string[];
  /** True if the rollout's changes are still kept, so that `rolloutChanges` returns them. */
  readonly hasChanges: boolean;
  /**
   * True if the rollout was promoted and not undone, and its undo record is still kept. An undo can still be refused
   * for other reasons.
   */
  readonly canUndo: boolean;
}

export interface StageStatus {
  readonly stage: string;
  readonly state: 'passed' | 'running' | 'waiting';
  /** The instances of this stage and all earlier ones, and how many it chose among. Null until the stage begins. */
  readonly selected: number | null;
  readonly total: number | null;
}

/** A null value means that the key does not exist, unless `hidden` or `omitted` is set. */
export interface ChangeStatus {
  readonly key: string;
  readonly action: 'create' | 'update' | 'delete';
  readonly from: Uint8Array | null;
  readonly to: Uint8Array | null;
  /** True if the values are secret, and were left out. */
  readonly hidden: boolean;
  /** True if the values were left out because one was purged, or is a secret of an ended rollout. */
  readonly omitted: boolean;
}

export interface OpenRollout {
  readonly id: string;
  readonly settings: RolloutSettings;
  readonly stages: readonly StageStatus[];
  readonly tally: Tally;
  readonly changes: readonly ChangeStatus[];
  /** The promotion also replaces the schemas of the prefix, which needs the action `schema`. */
  readonly changesSchemas: boolean;
  /** The regions that the latest stage left out because they were unreachable. */
  readonly leftOut: readonly string[];
  /** The changed keys that no instance runs at present. */
  readonly untested: readonly string[];
  /** What will stay untested, even after the remaining stages. */
  readonly gaps: Gaps;
  /** True if the rollout is not held, and its controller has stopped. */
  readonly unattended: boolean;
  /** Why a write of one of its keys keeps the rollout from being promoted, or null. */
  readonly hotfix: string | null;
}

/** The instances of a region that run the same version in the same state. */
export interface InstanceGroup {
  readonly version: string | null;
  readonly state: InstanceReport['state'];
  /** The rollout whose candidate they run, or null for stored values. */
  readonly rollout: string | null;
  /** True if the instances are known only through an unreachable region. The other fields may then be outdated. */
  readonly unknown: boolean;
  /** Set if they run neither the stored version nor a candidate. It needs the option `storedDigestOf` of `rolloutStatus`. */
  readonly behind?: true;
  /** The region that serves them while their home is unreachable, or null. */
  readonly via: string | null;
  /** `hasCheck` tells whether an instance has a health check. */
  readonly instances: readonly (Pick<InstanceReport, 'name' | 'process' | 'reason'> & {
    readonly hasCheck: boolean;
  })[];
}

export interface RegionInstances {
  readonly region: string;
  /** False if the link to the region is down, so that its reports may be outdated. Null if that is unknown. */
  readonly reachable: boolean | null;
  readonly groups: readonly InstanceGroup[];
}

export interface RolloutStatus extends Trouble {
  readonly prefix: string;
  /** The details of the open rollout, whose summary is the first. */
  readonly open: OpenRollout | null;
  /** The current rollout, and then the others from the newest to the oldest. */
  readonly summaries: readonly RolloutSummary[];
  readonly regions: readonly RegionInstances[];
  readonly headcount: Headcount;
  readonly backlog: Backlog;
  /** With the option `storedDigestOf`: the names of the instances that could not be compared. Absent if there are none. */
  readonly uncompared?: readonly string[];
  /** With the option `withLatestChange`, `rolloutStatus` adds it if instances are unhealthy or in other trouble. */
  readonly latestChange?: LatestChange;
  /** Present with `latestChange`. True if that change was made after the last rollout had ended. */
  readonly isChangedSinceRollout?: boolean;
}

export interface StatusInput {
  readonly regions: readonly RegionStatus[] | null;
  readonly showSecrets: boolean;
  /** The number of instances that the apply record states. */
  readonly minInstances?: number | undefined;
  /** The processes of the instances that are behind the stored version. */
  readonly behind?: ReadonlySet<string>;
  /** The remaining fields are about the open rollout. */
  readonly hotfix?: string | null;
  readonly survey?: Survey | undefined;
  /** Milliseconds since the Unix epoch. */
  readonly nowMs?: number;
}

export function statusOf(records: RolloutRecords, input: StatusInput): RolloutStatus {
  const { prefix, open, currentId } = records;
  const ids = new Set([...(currentId === null ? [] : [currentId]), ...records.summaryIds]);
  return {
    prefix,
    open: open && openOf(records, open, input),
    summaries: [...ids].flatMap((id) => summaryOf(records, id) ?? []).slice(0, summariesMax),
    regions: regionsOf(records, input),
    headcount: headcountOf(records, input.minInstances),
    backlog: backlogOf(records.instances, reachableOf(input.regions)),
    ...troubleOf(records, reachableOf(input.regions)),
  };
}

export function troubleOf({ prefix, stored, reports }: RolloutRecords, reachable: Reachable): Trouble {
  const [under, trouble] = [recordKey('report', prefix), new TroubleRecords()];
  for (const [key, { value }] of stored) if (key.startsWith(under)) trouble.take(key.slice(under.length), value);
  return trouble.read({
    reportOf: (process) => reports.get(process),
    isReachable: (region) => reachable?.has(region) !== false,
  });
}

/** Null if the summary has not arrived in this region, or was deleted. */
export function summaryOf(records: RolloutRecords, id: string): RolloutSummary | null {
  const summary = records.summary(id);
  if (summary === null) return null;
  const { author, message, timeMs, stages, keyCount } = summary;
  const [start, stored, promotion] = [records.start(id), records.abort(id), records.promotion(id)];
  const state = stateOf(records, id);
  const abort: AbortRecord | null = stored ?? (state === 'aborted' ? { ...superseded, author: null, timeMs } : null);
  const fault = start && findFailure(situationOf(records, start, null));
  const reasons: Record<RolloutState, EndReason | null> = {
    running: null,
    held: 'held',
    promoted: promotion?.forced === undefined ? 'unknown' : promotion.forced ? 'forced' : 'passed',
    aborted: abort?.code ?? 'unknown',
    undone: 'undone',
  };
  return {
    id,
    state,
    reason: reasons[state],
    author,
    message,
    timeMs,
    stages,
    stage: promotion === null ? stored?.stage || (start && records.lastStage(start)?.number) || null : null,
    keyCount,
    abort: abort && { reason: abort.reason, author: abort.author, timeMs: abort.timeMs },
    promotion: promotion && { author: promotion.author, timeMs: promotion.timeMs },
    failure: stored?.instance ?? fault?.instance ?? null,
    untested: promotion?.untested ?? [],
    hasChanges: start !== null || records.stored.has(records.keys.archive(id)),
    canUndo: state === 'promoted' && records.stored.has(records.keys.undo(id)),
  };
}

function stateOf(records: RolloutRecords, id: string): RolloutState {
  const { keys, stored } = records;
  if (stored.has(keys.promotion(id))) return stored.has(keys.undone(id)) ? 'undone' : 'promoted';
  if (stored.has(keys.abort(id)) || records.currentId !== id) return 'aborted';
  return stored.has(keys.held(id)) ? 'held' : 'running';
}

function openOf(records: RolloutRecords, start: StartRecord, input: StatusInput): OpenRollout {
  const {
    id,
    stages,
    bakeMs,
    deadlineMs,
    tolerate,
    hasGate,
    hold,
    untested = 'warn',
    includeUnhealthy = false,
    minInstances,
  } = start;
  const { survey } = input;
  const reachable = reachableOf(input.regions);
  const situation = situationOf(records, start, reachable);
  const last = records.lastStage(start);
  const current = stateOf(records, id) === 'held' ? Infinity : (last?.number ?? 0);
  return {
    id,
    settings: {
      stages,
      bakeMs,
      deadlineMs,
      tolerate,
      hasGate,
      hold,
      untested,
      includeUnhealthy,
      ...(minInstances !== undefined && { minInstances }),
    },
    stages: stages.map((stage, index) => {
      const record = records.stage(id, index + 1);
      const state = index + 1 < current ? 'passed' : index + 1 === current ? 'running' : 'waiting';
      return {
        stage: stageText(stage),
        state,
        selected: record && stageSize(record),
        total: record?.total ?? null,
      };
    }),
    tally: tallyOf(situation.members),
    changes: changesOf(records, id, input.showSecrets) ?? [],
    changesSchemas: start.schemas !== undefined,
    leftOut: last?.leftOut ?? [],
    untested: survey === undefined ? [] : keysOutside(situation, runningChanges(situation, survey.effects)),
    gaps: survey === undefined ? noGaps : findGaps(situation, survey, reachableChanges(situation, survey.effects)),
    unattended: isUnattendedIn(records, { id, reachable, nowMs: input.nowMs ?? 0 }),
    hotfix: input.hotfix ?? null,
  };
}

/** The regions whose links are not down; null if that is unknown. */
export function reachableOf(regions: readonly RegionStatus[] | null): Reachable {
  return regions && new Set(regions.filter(({ state }) => state !== 'down').map(({ region }) => region));
}

export function isUnattendedIn(
  records: RolloutRecords,
  { id, reachable, nowMs }: { readonly id: string; readonly reachable: Reachable; readonly nowMs: number },
): boolean {
  return isUnattended(id, {
    keys: records.keys,
    get: (key) => records.stored.get(key),
    hasHeartbeat: records.hasHeartbeat(id),
    isReachable: (region) => reachable?.has(region) !== false,
    nowMs,
  });
}

/** The changes of an open or ended rollout; null if they are no longer kept. */
export function changesOf(records: RolloutRecords, id: string, showSecrets: boolean): ChangeStatus[] | null {
  const { changes } = records.start(id) ?? readArchive(records.value(records.keys.archive(id))) ?? {};
  const statusOfChange = (change: Change, index: number): ChangeStatus => {
    const hidden = change.secret === true && !showSecrets;
    const from = records.value(records.keys.replaced(id, index));
    const omitted = change.omitted === true || (from === null && change.replaces !== null);
    const isDelete = change.value === null && change.omitted !== true;
    return {
      key: change.key,
      action: isDelete ? 'delete' : change.replaces === null ? 'create' : 'update',
      from: hidden || omitted ? null : from,
      to: hidden || omitted ? null : decodeValue(change),
      hidden,
      omitted,
    };
  };
  return changes?.map(statusOfChange) ?? null;
}

function regionsOf(records: RolloutRecords, { regions: links, behind }: StatusInput): RegionInstances[] {
  type Group = InstanceGroup & { readonly instances: InstanceGroup['instances'][number][] };
  const reachable = reachableOf(links);
  const regions = new Map<string, Map<string, Group>>(links?.map(({ region }) => [region, new Map()]));
  for (const report of records.instances.toSorted((a, b) => compareText(a.name, b.name))) {
    const { region, version, state, rollout, name, process, reason, via = null, hasCheck = false } = report;
    const groups = regions.get(region) ?? new Map<string, Group>();
    const isBehind = behind?.has(process) === true;
    const label = JSON.stringify([rollout, version, state, via, isBehind]);
    const unknown = !isReachable(report, reachable);
    const group = groups.get(label) ?? {
      version,
      state,
      rollout,
      unknown,
      ...(isBehind && { behind: true as const }),
      via,
      instances: [],
    };
    group.instances.push({ name, process, reason, hasCheck });
    regions.set(region, groups.set(label, group));
  }
  const sorted = <T>(map: ReadonlyMap<string, T>): [string, T][] => [...map].sort(([a], [b]) => compareText(a, b));
  return sorted(regions).map(([region, groups]) => ({
    region,
    reachable: reachable?.has(region) ?? null,
    groups: sorted(groups).map(([, group]) => group),
  }));
}
