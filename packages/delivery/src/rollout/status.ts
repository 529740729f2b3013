import { compareText } from '@skerry/base';
import type { InstanceReport, RegionStatus, RolloutAbort, RolloutPromotion } from '@skerry/protocol';
import type { Attribution } from '../record.ts';
import { summariesMax } from './cleanup.ts';
import { supersededReason } from './endings.ts';
import { weighEvidence, type Tally } from './evidence.ts';
import { decodeValue, type FailedInstance, type StartRecord } from './formats.ts';
import type { RolloutRecords } from './records.ts';
import { untestedKeys } from './selection.ts';
import { stageText, type RolloutSettings } from './settings.ts';

/* The model that the CLI and the console show. Names, reasons and messages in it are untrusted text. */

/** `held`: the last stage has passed, and the rollout waits for an operator. */
export type RolloutState = 'running' | 'held' | 'promoted' | 'aborted' | 'undone';

export interface RolloutSummary extends Attribution {
  readonly id: string;
  readonly state: RolloutState;
  readonly stages: readonly string[];
  /** The stage that runs, or at which the rollout was aborted; null if there is none, or if that is unknown. */
  readonly stage: number | null;
  readonly keyCount: number;
  /** A rollout has both an abort and a promotion if they were concurrent. The promotion then stands. */
  readonly abort: RolloutAbort | null;
  readonly promotion: RolloutPromotion | null;
  /** The instance that caused the abort, or whose failure no controller has acted on yet. */
  readonly failure: FailedInstance | null;
}

export interface StageStatus {
  readonly stage: string;
  readonly state: 'passed' | 'running' | 'waiting';
  /** The instances of this stage and all earlier ones, and how many it chose among. Null until the stage begins. */
  readonly selected: number | null;
  readonly total: number | null;
}

/** A null value means that the key does not exist, unless `hidden` is set. */
export interface ChangeStatus {
  readonly key: string;
  readonly action: 'create' | 'update' | 'delete';
  readonly from: Uint8Array | null;
  readonly to: Uint8Array | null;
  /** True if the values are secret, and were left out. */
  readonly hidden: boolean;
}

export interface OpenRollout {
  readonly id: string;
  readonly settings: RolloutSettings;
  readonly stages: readonly StageStatus[];
  readonly tally: Tally;
  readonly changes: readonly ChangeStatus[];
  /** The regions that the latest stage left out because they were unreachable. */
  readonly leftOut: readonly string[];
  /** The changed keys that no instance with the candidate reads. */
  readonly untested: readonly string[];
  /** Why a write of one of its keys keeps the rollout from being promoted, or null. */
  readonly hotfix: string | null;
}

/** The instances of a region that run the same version in the same state. */
export interface InstanceGroup {
  readonly version: string | null;
  readonly state: InstanceReport['state'];
  /** The rollout whose candidate they run, or null for stored values. */
  readonly rollout: string | null;
  readonly instances: readonly Pick<InstanceReport, 'name' | 'process' | 'reason'>[];
}

export interface RegionInstances {
  readonly region: string;
  /** False if the link to the region is down, so that its reports may be outdated. Null if that is unknown. */
  readonly reachable: boolean | null;
  readonly groups: readonly InstanceGroup[];
}

export interface RolloutStatus {
  readonly prefix: string;
  /** The details of the open rollout, whose summary is the first. */
  readonly open: OpenRollout | null;
  /** The current rollout, and then the others from the newest to the oldest. */
  readonly summaries: readonly RolloutSummary[];
  readonly regions: readonly RegionInstances[];
}

export interface StatusInput {
  readonly regions: readonly RegionStatus[] | null;
  readonly showSecrets: boolean;
  readonly hotfix?: string | null;
}

export function statusOf(records: RolloutRecords, { regions, showSecrets, hotfix = null }: StatusInput): RolloutStatus {
  const { prefix, open, currentId } = records;
  const ids = new Set([...(currentId === null ? [] : [currentId]), ...records.summaryIds]);
  return {
    prefix,
    open: open && { ...openOf(records, open, showSecrets), hotfix },
    summaries: [...ids].flatMap((id) => summaryOf(records, id) ?? []).slice(0, summariesMax),
    regions: regionsOf(records, regions),
  };
}

/** Null if the summary has not arrived in this region, or was deleted. */
export function summaryOf(records: RolloutRecords, id: string): RolloutSummary | null {
  const summary = records.summary(id);
  if (summary === null) return null;
  const { author, message, timeMs, stages, keyCount } = summary;
  const [start, stored, promotion] = [records.start(id), records.abort(id), records.promotion(id)];
  const state = stateOf(records, id);
  const abort = stored ?? (state === 'aborted' ? { reason: supersededReason, author: null, timeMs } : null);
  const verdict = start && weighEvidence(records, { start, isOverdue: false, reachable: null });
  return {
    id,
    state,
    author,
    message,
    timeMs,
    stages,
    stage: promotion === null ? stored?.stage || (start && records.lastStage(start)?.number) || null : null,
    keyCount,
    abort: abort && { reason: abort.reason, author: abort.author, timeMs: abort.timeMs },
    promotion: promotion && { author: promotion.author, timeMs: promotion.timeMs },
    failure: stored?.instance ?? (verdict?.kind === 'failed' ? verdict.instance : null),
  };
}

function stateOf(records: RolloutRecords, id: string): RolloutState {
  const { keys, stored } = records;
  if (stored.has(keys.promotion(id))) return stored.has(keys.undone(id)) ? 'undone' : 'promoted';
  if (stored.has(keys.abort(id)) || records.currentId !== id) return 'aborted';
  return stored.has(keys.held(id)) ? 'held' : 'running';
}

function openOf(records: RolloutRecords, start: StartRecord, showSecrets: boolean): Omit<OpenRollout, 'hotfix'> {
  const { id, stages, bakeMs, deadlineMs, tolerate, hasGate, hold } = start;
  const last = records.lastStage(start);
  const running = stateOf(records, id) === 'held' ? Infinity : (last?.number ?? 0);
  return {
    id,
    settings: { stages, bakeMs, deadlineMs, tolerate, hasGate, hold },
    stages: stages.map((stage, index) => {
      const record = records.stage(id, index + 1);
      const state = index + 1 < running ? 'passed' : index + 1 === running ? 'running' : 'waiting';
      return {
        stage: stageText(stage),
        state,
        selected: record?.processes.length ?? null,
        total: record?.total ?? null,
      };
    }),
    tally: weighEvidence(records, { start, isOverdue: false, reachable: null }).tally,
    changes: start.changes.map((change, index) => {
      const hidden = change.secret === true && !showSecrets;
      return {
        key: change.key,
        action: change.value === null ? 'delete' : change.replaces === null ? 'create' : 'update',
        from: hidden ? null : records.value(records.keys.replaced(id, index)),
        to: hidden ? null : decodeValue(change),
        hidden,
      };
    }),
    leftOut: last?.leftOut ?? [],
    untested: untestedKeys(records, start),
  };
}

function regionsOf(records: RolloutRecords, links: readonly RegionStatus[] | null): RegionInstances[] {
  type Group = InstanceGroup & { readonly instances: InstanceGroup['instances'][number][] };
  const regions = new Map<string, Map<string, Group>>(links?.map(({ region }) => [region, new Map()]));
  const reports = [...records.reports.values()].sort((a, b) => compareText(a.name, b.name));
  for (const { region, version, state, rollout, name, process, reason } of reports) {
    const groups = regions.get(region) ?? new Map<string, Group>();
    const label = JSON.stringify([rollout, version, state]);
    const group = groups.get(label) ?? { version, state, rollout, instances: [] };
    group.instances.push({ name, process, reason });
    regions.set(region, groups.set(label, group));
  }
  const sorted = <T>(map: ReadonlyMap<string, T>): [string, T][] => [...map].sort(([a], [b]) => compareText(a, b));
  return sorted(regions).map(([region, groups]) => ({
    region,
    reachable: links?.some((link) => link.region === region && link.state !== 'down') ?? null,
    groups: sorted(groups).map(([, group]) => group),
  }));
}
