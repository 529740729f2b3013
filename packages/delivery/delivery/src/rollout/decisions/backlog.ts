import { compareText, groupBy } from '@skerry/base';
import { supersededProcesses, type InstanceReport } from '@skerry/delivery-records';
import { isReachable, isWaiting, type Reachable, type Situation } from './members.ts';
import { listText } from '../records/reasons.ts';

/* Instances with a budget of unavailable instances restart a few at a time, so a change reaches them late (I32). */

/**
 * Why an instance does not run its version yet. Later releases may add reasons.
 * - `restarting`: it is switching, or its application is starting.
 * - `slot`: it waits for a slot.
 * - `returning`: it waits for a slot to leave a candidate.
 * - `start`: it waits for the end of its previous start.
 * - `failure`: the stored version has failed to start, here or on another instance.
 * - `harm`: the stored version has made a whole budget of healthy instances unhealthy.
 * - `reload`: it waits until one instance has survived the reload.
 * - `quorum`: it cannot claim a slot.
 */
export type BacklogReason =
  | 'restarting'
  | 'slot'
  | 'returning'
  | 'start'
  | 'failure'
  | 'harm'
  | 'reload'
  | 'quorum'
  | (string & {});

export interface BacklogGroup {
  readonly reason: BacklogReason;
  readonly names: readonly string[];
}

/** The instances that do not run the stored version yet, by reason. */
export interface Backlog {
  readonly count: number;
  readonly groups: readonly BacklogGroup[];
}

export const noBacklog: Backlog = { count: 0, groups: [] };

/** True if the instance waits for a switch, or has not completed one. Only an instance with a budget reports that. */
export function isSwitching({ waiting, hasSlot, starting }: InstanceReport): boolean {
  return waiting !== undefined || hasSlot === true || starting === true;
}

/** It leaves out superseded and unreachable reports, and the instances that are busy only with an open rollout's candidate. */
export function backlogOf(reports: Iterable<InstanceReport>, reachable: Reachable): Backlog {
  const all = [...reports];
  const late = all.filter((report) => isLate(report) && isReachable(report, reachable));
  if (late.length === 0) return noBacklog;
  const superseded = supersededProcesses(all);
  const current = late.filter(({ process }) => !superseded.has(process));
  return { count: current.length, groups: groupsOf(current) };
}

function isLate(report: InstanceReport): boolean {
  const { rollout, declines, waiting, forCandidate } = report;
  const isStartingCandidate = rollout !== null && rollout !== declines && waiting === undefined;
  return isSwitching(report) && forCandidate !== true && !isStartingCandidate;
}

/** The selected instances that wait to run the candidate, and the instances that hold the slots. It is empty if none waits. */
export function stageQueueOf({ records, members, reachable }: Situation): BacklogGroup[] {
  const waiting = members.filter(isWaiting).flatMap(({ report }) => report ?? []);
  if (waiting.length === 0) return [];
  const holders = records.instances.filter((report) => report.hasSlot === true && isReachable(report, reachable));
  return groupsOf([...new Set([...waiting, ...holders])]);
}

function groupsOf(reports: readonly InstanceReport[]): BacklogGroup[] {
  return [...groupBy(reports, reasonOf)]
    .map(([reason, group]) => ({ reason, names: group.map(({ name }) => name).sort(compareText) }))
    .sort((a, b) => compareText(a.reason, b.reason));
}

function reasonOf({ waiting, waitCause, rollout, declines }: InstanceReport): BacklogReason {
  if (waitCause !== undefined) return waitCause;
  return waiting === 'slot' && rollout === declines ? 'returning' : (waiting ?? 'restarting');
}

const labels: ReadonlyMap<BacklogReason, string> = new Map([
  ['restarting', 'restarting'],
  ['slot', 'waiting for a slot to restart'],
  ['returning', 'waiting for a slot to leave a candidate'],
  ['start', 'waiting for the previous start to end'],
  ['failure', 'waiting because the stored version failed to start'],
  ['harm', 'waiting because others became unhealthy after switching to the stored version'],
  ['reload', 'waiting until one instance has survived the reload'],
  ['quorum', 'waiting for a quorum'],
]);

/** For example `restarting: web-1; waiting for a slot to restart: web-2, web-3`. */
export function groupsText(groups: readonly BacklogGroup[]): string {
  return groups
    .map(({ reason, names }) => `${labels.get(reason) ?? `waiting (${reason})`}: ${listText(names)}`)
    .join('; ');
}

/** For example `1 instance does not run the stored version yet (restarting: web-1)`. */
export function backlogText({ count, groups }: Backlog): string {
  const subject = count === 1 ? '1 instance does' : `${count} instances do`;
  return `${subject} not run the stored version yet (${groupsText(groups)})`;
}
