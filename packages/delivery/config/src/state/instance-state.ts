import { unreachable } from '@skerry/base';
import type { Refusal, Start } from './start.ts';
import type { Version } from '../values/version.ts';

/* The states of an instance, and the questions that other modules ask about them. `instance-transition.ts` has the changes. */

/** A version that has passed its check. */
export interface Checked<T> {
  readonly version: Version;
  /** The result of the check, such as the parsed values or the decrypted secrets. */
  readonly value: T;
}

/** The application runs stored values, or a candidate that has been promoted. */
interface OnStored<T> {
  readonly kind: 'stored';
  /** The version that the application runs. */
  readonly active: Checked<T>;
}

/** The application runs a candidate that is not promoted. The trial may have ended, and a return is then due. */
interface OnCandidate<T> {
  readonly kind: 'candidate';
  /** The version that the application runs. */
  readonly active: Checked<T>;
}

/** No version is active: none was activated yet, an activation failed, the version is damaged, or a candidate was withdrawn. */
interface Inactive {
  readonly kind: 'inactive';
  /** Why the last activation outside a trial failed. Null if none has failed since the last success. */
  readonly failure: string | null;
}

/** No version is active, but the application may still hold values of a candidate, which the instance must replace or withdraw. */
interface Tainted {
  readonly kind: 'tainted';
  /** Why the last activation outside a trial failed. Null if none has failed since the last success. */
  readonly failure: string | null;
}

/** The application is switching to another version. No health check starts meanwhile. */
interface Activating<T> {
  readonly kind: 'activating';
  /** The state before the switch, which the status still describes. */
  readonly from: Settled<T>;
  /** The version that the application is switching to. */
  readonly target: Checked<T>;
  /** The target belonged to the open trial when the activation began. */
  readonly isCandidate: boolean;
  /** The target is a candidate whose activation takes long, so the report names it before the activation ends. */
  readonly isAnnounced: boolean;
}

/** An activation has just failed, and the instance is reporting that. */
interface Failing {
  readonly kind: 'failing';
  /** The state after the failure is reported. */
  readonly next: Inactive | Tainted;
  /** The candidate that the report named during the activation. The report of the failure names it too. */
  readonly announced: Version | null;
}

/** The states in which a step can begin. */
export type Settled<T> = OnStored<T> | OnCandidate<T> | Inactive | Tainted;

/** What the application runs, as far as the instance knows. */
export type Application<T> = Settled<T> | Activating<T> | Failing;

/**
 * - `open`: the instance follows the stored values and the rollouts.
 * - `closing`: the instance has stopped, and takes one more step if the application may run a candidate.
 * - `closed`: that step has begun, and is not retried. An instance with a command takes no such step.
 */
type Lifecycle = 'open' | 'closing' | 'closed';

export interface InstanceState<T> {
  readonly lifecycle: Lifecycle;
  readonly application: Application<T>;
  /** The version to return to: the last stored or promoted one that was active, or was kept while a candidate ran. With a budget, it has started. */
  readonly good: Checked<T> | null;
  /** The last version that passed its check or was found damaged. Its activation needs no further check. */
  readonly checked: Checked<T> | null;
  /** The revision of the stored version that was last kept. */
  readonly keptRevision: string | null;
  /** The digest of that version, or of the one that an earlier process kept. */
  readonly keptDigest: string | null;
  /** The progress of the application since its last switch. Null without a budget. */
  readonly start: Start | null;
  /** The failure of the stored version to start here. Null once it has started, or another version is stored. */
  readonly refusal: Refusal | null;
}

export const initialState: InstanceState<never> = {
  lifecycle: 'open',
  application: { kind: 'inactive', failure: null },
  good: null,
  checked: null,
  keptRevision: null,
  keptDigest: null,
  start: null,
  refusal: null,
};

/** The version that the application is known to run. During an activation, that is still the previous version. */
export function activeOf<T>(application: Application<T>): Checked<T> | null {
  const settled = settledOf(application);
  return 'active' in settled ? settled.active : null;
}

/** Why the last activation outside a trial failed, unless one has succeeded since. */
export function failureOf<T>(application: Application<T>): string | null {
  const settled = settledOf(application);
  return 'failure' in settled ? settled.failure : null;
}

/** True if the application may be running a candidate: its activation began, and no other has succeeded since. */
export function mayRunCandidate<T>(application: Application<T>): boolean {
  if (application.kind === 'activating' && application.isCandidate) return true;
  const { kind } = settledOf(application);
  return kind === 'candidate' || kind === 'tainted';
}

/** The candidate that the report names although its activation has not succeeded. */
export function announcedOf<T>(application: Application<T>): Version | null {
  if (application.kind === 'failing') return application.announced;
  return application.kind === 'activating' && application.isAnnounced ? application.target.version : null;
}

export function isSettled<T>(application: Application<T>): application is Settled<T> {
  return settledOf(application) === application;
}

/** The versions whose check results the instance still holds, in order of preference. */
export function heldVersions<T>({ application, good, checked }: InstanceState<T>): Checked<T>[] {
  return [activeOf(application), good, checked].filter((one) => one !== null);
}

function settledOf<T>(application: Application<T>): Settled<T> {
  switch (application.kind) {
    case 'stored':
    case 'candidate':
    case 'inactive':
    case 'tainted':
      return application;
    case 'activating':
      return application.from;
    case 'failing':
      return application.next;
    default:
      return unreachable(application);
  }
}
