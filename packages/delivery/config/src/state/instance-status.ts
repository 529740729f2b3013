import type { FailureMark, HarmMark, InstanceReport, WaitCause, WaitReason } from '@skerry/delivery-records';
import type { Bake } from './bake.ts';
import type { InitialUse } from './initial-version.ts';
import type { InstanceStatus } from '../instance-types.ts';
import type { Refusal, Start } from './start.ts';
import type { Version } from '../values/version.ts';

/* Derives an instance's status, and the rollout fields of its report, from the state of the instance. */

export interface Facts {
  /** The active version, or a candidate whose activation is slow. */
  readonly version: Version | null;
  /** The bake of the latest trial, which may have ended. */
  readonly bake: Bake | null;
  /** True if the trial of `bake` has not ended. */
  readonly isTrialOpen: boolean;
  /** The rollout whose candidate the application runs or is leaving, unless it is promoted. */
  readonly unpromoted: string | null;
  /** Why a step or the health checks fail. */
  readonly problem: string | null;
  /** The application has loaded the version that it should keep, and a check has passed since. */
  readonly isConfirmed: boolean;
  readonly note: string | null;
  /** Present while the application runs the version of an earlier process, which Skerry has not confirmed. */
  readonly initial?: InitialUse | undefined;
  /** Present if the instance has a budget. */
  readonly flags?: RestartFacts['flags'] | undefined;
}

/** The facts that only an instance with a budget has. */
export interface RestartFacts {
  readonly flags: Pick<InstanceStatus, 'waiting' | 'waitCause' | 'hasSlot' | 'starting' | 'withoutSlot'>;
  readonly start: Start;
  /** Why a switch waits. */
  readonly note: string | null;
}

/** JSON takes up to 6 bytes for a character, and a report is limited in size. */
const reasonLengthMax = 400;

export function statusOf(facts: Facts): InstanceStatus {
  const { version, bake, isTrialOpen, unpromoted, isConfirmed, initial } = facts;
  const problem = facts.problem ?? initial?.refusal ?? null;
  const remark = facts.note ?? (version?.pending === true ? 'running writes that are not committed yet' : null);
  const note = initial === undefined ? remark : [initial.note, remark].filter((one) => one !== null).join('; ');
  const rollout = unpromoted ?? version?.rollout ?? null;
  const own = bake?.trial.id === unpromoted ? bake : null;
  // A controller takes an unhealthy report about its candidate as a failure, so no other problem may cause one.
  const reason = unpromoted === null ? problem : (own?.failure ?? null);
  const isHealthy = isConfirmed && problem === null && (unpromoted === null || (isTrialOpen && own?.isBaked === true));
  return {
    version: version?.digest ?? null,
    keyVersion: version?.keyVersion ?? null,
    rollout,
    state: reason !== null ? 'unhealthy' : isHealthy ? 'healthy' : 'baking',
    reason: reason && shorten(reason),
    note: note && shorten(note),
    ...(version?.pending && { pending: true }),
    ...facts.flags,
  };
}

type Evidence = Pick<
  InstanceReport,
  'version' | 'rollout' | 'state' | 'reason' | 'failedAfterMs' | 'runs' | 'confirms' | 'recovering'
> &
  RestartFacts['flags'];

export function evidenceOf(facts: Facts, nowMs: number): Evidence {
  const { version, rollout, state, reason, note } = statusOf(facts);
  // A report has no note, so its reason also names the saved version.
  const hasBoth = facts.initial !== undefined && reason !== null;
  const remark = hasBoth ? shorten(`${shorten(reason, reasonLengthMax / 2)}; ${note}`) : (reason ?? note);
  const status = { version, rollout, state, reason: remark, ...facts.flags };
  if (rollout === null) return status;
  const bake = facts.bake?.trial.id === rollout ? facts.bake : null;
  const runs = (bake?.effect ?? facts.version?.effect)?.encoded;
  return {
    ...status,
    ...(runs !== undefined && { runs }),
    ...(state === 'unhealthy' && { failedAfterMs: bake?.failedAfterMs(nowMs) ?? 0 }),
    ...(state === 'healthy' && bake !== null && bake.confirms.length > 0 && { confirms: bake.confirms }),
    ...(state === 'baking' && facts.isTrialOpen && bake?.isRecovering === true && { recovering: true }),
  };
}

/** The most precise reason why a switch waits. */
export type Obstacle = WaitReason | WaitCause;

export function waitFlagsOf(obstacle: Obstacle): RestartFacts['flags'] {
  if (obstacle === 'harm') return { waiting: 'failure', waitCause: obstacle };
  return obstacle === 'reload' ? { waiting: 'slot', waitCause: obstacle } : { waiting: obstacle };
}

/** What is known against the stored version. */
interface Objections {
  readonly refusal: Refusal | null;
  readonly mark: FailureMark | null;
  readonly harm: readonly HarmMark[];
}

const waitNotes: Readonly<Record<Obstacle, string>> = {
  slot: 'waiting for a slot to restart',
  start: 'waiting until the running version has started',
  failure: 'waiting to try the stored version',
  harm: 'waiting for a recovery or a newer version',
  reload: 'waiting until one instance has survived the reload',
  quorum: 'waiting for a connection and a quorum, to claim a slot',
};

export function waitNoteOf(waiting: Obstacle, { refusal, mark, harm }: Objections): string {
  const note = waitNotes[waiting];
  if (waiting === 'harm' && harm[0] !== undefined) {
    const { name, reason } = harm[0];
    const others = harm.length > 1 ? ` and ${harm.length - 1} other ${harm.length > 2 ? 'instances' : 'instance'}` : '';
    const remedy =
      'correct or roll back the version if it is the cause, and otherwise repair or stop the unhealthy instances';
    // The reason comes last, because a long note is cut off.
    return `${note}, because ${name}${others} became unhealthy after switching to the stored version; ${remedy}. ${name} reported: ${reason}`;
  }
  if (waiting !== 'failure') return note;
  if (refusal !== null) return `${note}, which did not start here: ${refusal.reason}`;
  return mark === null ? note : `${note}, which did not start on ${mark.name}: ${mark.reason}`;
}

export function shorten(reason: string, lengthMax: number = reasonLengthMax): string {
  return reason.length > lengthMax ? `${reason.slice(0, lengthMax)}…` : reason;
}
