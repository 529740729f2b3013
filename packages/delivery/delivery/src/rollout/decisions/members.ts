import { servingRegion, type InstanceReport } from '@skerry/delivery-records';
import type { SelectionRecord, StartRecord } from '../records/formats.ts';
import type { RolloutRecords } from '../records/records.ts';

/**
 * The state of a selected instance.
 * - `pending`: it has not applied the candidate, or is still baking it. It may be waiting for a slot to restart.
 * - `vanished`: its report is gone or superseded, and there is no stop notice.
 * - `lost`: its region is unreachable.
 * - `stopped`: it has stopped cleanly.
 * - `unaffected`: it reports that its layers hide all changes.
 *
 * Stopped and unaffected members are called *retired*, and do not count toward the stage.
 */
export type MemberState = 'healthy' | 'pending' | 'unhealthy' | 'vanished' | 'lost' | 'stopped' | 'unaffected';

/** A process that a rollout has selected. */
export interface Member {
  readonly process: string;
  readonly name: string;
  readonly region: string | null;
  readonly state: MemberState;
  readonly report: InstanceReport | undefined;
  /** Undefined until the controller has written it. */
  readonly selection: SelectionRecord | undefined;
}

/** The regions that have confirmed a new write; null to assume that all would. */
export type Reachable = ReadonlySet<string> | null;

/** What is known of a rollout at one moment. All decisions are functions of it. */
export interface Situation {
  readonly records: RolloutRecords;
  readonly start: StartRecord;
  readonly reachable: Reachable;
  readonly members: readonly Member[];
}

export function isReachable(report: InstanceReport, reachable: Reachable): boolean {
  return reachable?.has(servingRegion(report)) !== false;
}

export function isRetired({ state }: Member): boolean {
  return state === 'stopped' || state === 'unaffected';
}

export function isWaiting({ state, report }: Member): boolean {
  return state === 'pending' && report?.waiting !== undefined;
}

/**
 * True if the instance is healthy, or was healthy until a change made it restart or queue for a slot. Such restarts can
 * occupy a fleet for minutes, and a rollout that starts meanwhile must not pass those instances over.
 */
export function isWell({ state, hasSlot, waiting }: InstanceReport): boolean {
  return state === 'healthy' || (state === 'baking' && (hasSlot === true || waiting === 'slot'));
}

export function situationOf(records: RolloutRecords, start: StartRecord, reachable: Reachable): Situation {
  const members = [...records.selected(start)].map((process): Member => {
    const [report, notice, latest] = [
      records.instance(process),
      records.notices.get(process),
      records.selections.get(process),
    ];
    const selection = latest?.id === start.id ? latest : undefined;
    const known = records.reports.get(process) ?? notice ?? latest;
    const hasStopped = notice !== undefined || selection?.stopped === true;
    const state = hasStopped ? 'stopped' : stateOf(report, start.id, reachable);
    return { process, name: known?.name ?? process, region: known?.region ?? null, state, report, selection };
  });
  return { records, start, reachable, members };
}

function stateOf(report: InstanceReport | undefined, id: string, reachable: Reachable): MemberState {
  if (report === undefined) return 'vanished';
  const state = report.rollout === id ? report.state : 'baking';
  if (state === 'unhealthy') return state;
  if (report.rollout === id && report.runs === '') return 'unaffected';
  if (!isReachable(report, reachable)) return 'lost';
  return state === 'healthy' ? state : 'pending';
}

/** The members that have retired (stopped cleanly, or reported being unaffected) since the current stage began. */
export function retiredInStage({ records, start, members }: Situation): Member[] {
  const earlier = new Set(records.lastStage(start)?.retired);
  return members.filter((member) => isRetired(member) && !earlier.has(member.process));
}

/** The members that have retired in the current stage, and have not been replaced yet. */
export function vacanciesOf(situation: Situation): Member[] {
  const replaced = new Set(situation.members.map(({ selection }) => selection?.replaces));
  return retiredInStage(situation).filter(({ process }) => !replaced.has(process));
}

export function isLastStage({ records, start }: Situation): boolean {
  return records.lastStage(start)?.number === start.stages.length;
}
