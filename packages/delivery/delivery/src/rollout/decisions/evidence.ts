import { groupsText, stageQueueOf } from './backlog.ts';
import { longestRestartMs } from './deadlines.ts';
import { stageSize, type FailedInstance } from '../records/formats.ts';
import { isRetired, isWaiting, retiredInStage, type Member, type MemberState, type Situation } from './members.ts';
import type { AbortReason } from '../records/reasons.ts';
import { amountOf, type RolloutSettings } from '../records/settings.ts';

/** The selected instances, by what is known of them. */
export interface Tally {
  /** The instances that count, which are neither stopped nor unaffected. */
  readonly selected: number;
  readonly healthy: number;
  /** The instances that have not applied the candidate, or are still baking it. */
  readonly pending: number;
  /** The pending instances that wait for their turn to restart. */
  readonly waiting: number;
  /** The instances whose reports have expired, or whose regions are unreachable. */
  readonly gone: number;
  /** The instances that have stopped cleanly. They are not part of `selected`. */
  readonly stopped: number;
}

export interface Fault {
  readonly code: AbortReason;
  readonly reason: string;
  readonly instance?: FailedInstance;
}

/**
 * `failed`: an instance has reported a failure. `missing`: instances are silent or gone, which replication lag can also
 * explain. `unconfirmed`: all instances have baked, but some have not responded to the roll call.
 */
export type Verdict = { readonly tally: Tally } & (
  | { readonly kind: 'passed' | 'unconfirmed' | 'waiting' }
  | { readonly kind: 'failed' | 'missing'; readonly fault: Fault }
);

export interface EvidenceInput {
  /** Returns true if a member has exceeded the time limit of its current state. By default, no member has. */
  readonly isOverdue?: (member: Member) => boolean;
  /** The roll call that the instances must have confirmed. */
  readonly nonce?: string | undefined;
}

/** A stage may need twice its size in replacements, but at least this many. */
const replacementsMin = 3;

export function tallyOf(members: readonly Member[]): Tally {
  const count = (...states: MemberState[]): number => members.filter(({ state }) => states.includes(state)).length;
  return {
    selected: members.length - count('stopped', 'unaffected'),
    healthy: count('healthy'),
    pending: count('pending'),
    waiting: members.filter(isWaiting).length,
    gone: count('vanished', 'lost'),
    stopped: count('stopped'),
  };
}

/** Returns how many selected instances may disappear. Whatever `tolerate` says, one must remain to test the candidate. */
export function toleratedIn({ tolerate }: RolloutSettings, selected: number): number {
  return Math.max(0, Math.min(amountOf(tolerate, selected, Math.floor), selected - 1));
}

/** Decides whether the instances that are selected so far allow the rollout to advance (I23, I25). */
export function weighEvidence(situation: Situation, { isOverdue = () => false, nonce }: EvidenceInput = {}): Verdict {
  const { members } = situation;
  const tally = tallyOf(members);
  const failure = findFailure(situation);
  if (failure !== null) return { kind: 'failed', tally, fault: failure };
  const tolerated = toleratedIn(situation.start, tally.selected);
  const isDepleted = tally.gone > tolerated || (tally.selected === 0 && tally.stopped > 0);
  const silent = members.filter((member) => isSilent(member, nonce));
  const fault =
    findTooManyStops(situation) ??
    (isDepleted ? findDeparture(situation, isOverdue, tolerated) : null) ??
    findLatecomer(situation, isOverdue) ??
    blame(silent.find(isOverdue), 'deadline', 'it did not confirm that it is still healthy');
  if (fault !== null) return { kind: 'missing', tally, fault };
  if (isDepleted || tally.pending > 0) return { kind: 'waiting', tally };
  return { kind: silent.length > 0 ? 'unconfirmed' : 'passed', tally };
}

/**
 * True if a healthy member has not confirmed the roll call. Its report alone does not prove that it is alive, because a
 * report outlives its process by up to the lease's TTL.
 */
function isSilent({ state, report }: Member, nonce: string | undefined): boolean {
  if (nonce === undefined || state !== 'healthy' || report === undefined) return false;
  return report.confirms?.includes(nonce) !== true;
}

/** A failure that an instance has stored or reports. */
export function findFailure({ records, start, members }: Situation): Fault | null {
  const [failure] = records.failures(start.id);
  if (failure !== undefined) {
    const { name, process, region, reason, afterMs } = failure;
    return faultOf('instance-failed', { name, process, region, reason, afterMs });
  }
  const unhealthy = members.find(({ state }) => state === 'unhealthy');
  return blame(unhealthy, 'instance-failed', unhealthy?.report?.reason ?? 'it is unhealthy');
}

/** A bad candidate can make its instances stop cleanly. It would otherwise run through the whole fleet, one replacement at a time. */
function findTooManyStops(situation: Situation): Fault | null {
  const stage = situation.records.lastStage(situation.start);
  if (stage === null) return null;
  const stopped = retiredInStage(situation).filter(({ state }) => state === 'stopped');
  const vanished = situation.members.filter(({ state }) => state === 'vanished');
  const original = new Set(vanished.length === 0 ? [] : stage.processes);
  // The last stage also replaces a tolerated instance if no other runs its keys.
  const count = stopped.length + vanished.filter(({ process }) => !original.has(process)).length;
  const countMax = Math.max(2 * stageSize(stage), replacementsMin);
  if (count <= countMax) return null;
  const reason = `${count} instances stopped during stage ${stage.number}, which allows ${countMax} replacements; the change may be what stops them`;
  return { code: 'too-many-stops', reason };
}

function findDeparture(
  { members, records }: Situation,
  isOverdue: (member: Member) => boolean,
  tolerated: number,
): Fault | null {
  if (members.every(isRetired)) {
    const reason = 'all selected instances have stopped, and none took their place within the deadline';
    const isOver = members.every((member) => member.state !== 'stopped' || isOverdue(member));
    return isOver ? { code: 'too-many-stops', reason } : null;
  }
  // A stop notice may arrive shortly after the report has vanished, so only overdue members count as gone.
  const gone = members.filter((member) => ['vanished', 'lost'].includes(member.state) && isOverdue(member));
  if (gone.length <= tolerated) return null;
  const vanished = gone.find(({ state }) => state === 'vanished');
  if (vanished === undefined) return blame(gone[0], 'region-lost', 'its region does not confirm writes');
  const successor = records.successors.get(vanished.process);
  if (successor?.via !== undefined)
    return blame(
      vanished,
      'region-lost',
      `it lost its region, and dropped the change when it failed over to ${successor.via}`,
    );
  const how =
    successor === undefined
      ? 'it disappeared: it crashed, or lost its connection'
      : 'it lost its lease, and dropped the change';
  return blame(vanished, 'instance-disappeared', how);
}

function findLatecomer(situation: Situation, isOverdue: (member: Member) => boolean): Fault | null {
  const { members, start, records } = situation;
  const overdue = members.filter((member) => member.state === 'pending' && isOverdue(member));
  // A member that is late with its own restart may be the reason why the others wait.
  const late = overdue.find((member) => !isWaiting(member)) ?? overdue[0];
  if (late === undefined) return null;
  if (isWaiting(late)) {
    const limitMs = start.deadlineMs + longestRestartMs(records.instances);
    const queue = groupsText(stageQueueOf(situation));
    return blame(late, 'deadline', `no waiting instance advanced for ${limitMs} ms (${queue})`);
  }
  const { recovering, restartMs = 0 } = late.report ?? {};
  const what = recovering === true ? 'recover' : 'report healthy';
  const extra = restartMs === 0 ? '' : `, plus ${restartMs} ms to restart`;
  return blame(late, 'deadline', `it did not ${what} within the deadline of ${start.deadlineMs} ms${extra}`);
}

function blame(member: Member | undefined, code: AbortReason, reason: string): Fault | null {
  if (member === undefined) return null;
  const { name, process, region, report } = member;
  return faultOf(code, { name, process, region, reason, afterMs: report?.failedAfterMs ?? null });
}

function faultOf(code: AbortReason, instance: FailedInstance): Fault {
  return { code, reason: `${instance.name} failed: ${instance.reason}`, instance };
}
