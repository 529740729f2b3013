import { assert, assertPresent, unreachable } from '@skerry/base';
import {
  activeOf,
  announcedOf,
  failureOf,
  isSettled,
  mayRunCandidate,
  type Application,
  type Checked,
  type InstanceState,
  type Settled,
} from './instance-state.ts';
import { afterProbe, type Probe, type StartFailure } from './start.ts';
import type { Version } from '../values/version.ts';

/** The stored values or the records of a rollout may have changed. */
interface Reviewed {
  readonly kind: 'reviewed';
  /** The version that the application should run. Null until stored values have arrived. */
  readonly wanted: Version | null;
  readonly hasTrial: boolean;
  readonly isPromoted: (rollout: string) => boolean;
}

type ActivationEvent =
  /** The activation has run for so long that a controller should learn of it. */
  | { readonly kind: 'activationSlow' }
  | { readonly kind: 'activationSucceeded' }
  /** `reason` is null if the failure says nothing about stored values: it belongs to a trial, or the instance is closing. */
  | { readonly kind: 'activationFailed'; readonly reason: string | null };

type SettledEvent<T> =
  | { readonly kind: 'activationBegan'; readonly target: Checked<T>; readonly isCandidate: boolean }
  | { readonly kind: 'withdrawalEnded'; readonly hasSucceeded: boolean }
  /** The installed files differ from `target`, the active version. */
  | { readonly kind: 'damaged'; readonly target: Checked<T> };

/** These events occur only with a budget. */
type StartEvent =
  /** An activation has succeeded. */
  | { readonly kind: 'startBegan'; readonly nowMs: number; readonly wasUp: boolean }
  | ({ readonly kind: 'probed' } & Probe)
  | { readonly kind: 'startOverdue' }
  /** The start is overdue for a reason of the instance's own, which also explains its earlier failures on this version. */
  | { readonly kind: 'startExcused' }
  | ({ readonly kind: 'startFailed' } & StartFailure)
  /** The command has exited after a failed switch. */
  | { readonly kind: 'exited'; readonly reason: string }
  /** The stored values have this digest. */
  | { readonly kind: 'storedSeen'; readonly digest: string }
  /** The command is not running, and nothing is left to start. */
  | { readonly kind: 'ended'; readonly reason: string };

export type InstanceEvent<T> =
  /** The instance has a budget. This is its first event. */
  | { readonly kind: 'budgeted' }
  /** `target` is the last good version of an earlier process. */
  | { readonly kind: 'seeded'; readonly target: Checked<T> }
  | { readonly kind: 'checked'; readonly target: Checked<T> }
  | { readonly kind: 'kept'; readonly target: Checked<T>; readonly revision: string | null }
  | { readonly kind: 'failureReported' }
  | { readonly kind: 'closeRequested' }
  | { readonly kind: 'lastStepBegan' }
  | StartEvent
  | Reviewed
  | ActivationEvent
  | SettledEvent<T>;

/** Returns the state after an event. Steps run one at a time, so an event of a step in the wrong state is a bug, and throws. */
export function transition<T>(state: InstanceState<T>, event: InstanceEvent<T>): InstanceState<T> {
  const { application } = state;
  switch (event.kind) {
    case 'budgeted':
      return { ...state, start: { kind: 'down', failure: null } };
    case 'seeded':
      return state.good === null ? { ...state, good: event.target, keptDigest: event.target.version.digest } : state;
    case 'checked':
      return { ...state, checked: event.target };
    case 'kept':
      return { ...state, good: event.target, keptRevision: event.revision, keptDigest: event.target.version.digest };
    case 'reviewed':
      return review(state, event);
    case 'activationBegan':
    case 'withdrawalEnded':
    case 'damaged':
      return fromSettled(state, event);
    case 'activationSlow':
    case 'activationSucceeded':
    case 'activationFailed':
      return fromActivating(state, event);
    case 'startBegan':
    case 'probed':
    case 'startOverdue':
    case 'startExcused':
    case 'startFailed':
    case 'exited':
    case 'storedSeen':
    case 'ended':
      return withStart(state, event);
    case 'failureReported':
      assert(application.kind === 'failing', 'no activation has failed', { state: application.kind });
      return { ...state, application: application.next };
    case 'closeRequested':
      return state.lifecycle === 'open' ? { ...state, lifecycle: 'closing' } : state;
    case 'lastStepBegan':
      return { ...state, lifecycle: 'closed' };
    default:
      return unreachable(event);
  }
}

function fromSettled<T>(state: InstanceState<T>, event: SettledEvent<T>): InstanceState<T> {
  const from = state.application;
  assert(isSettled(from), 'a step overlaps an activation', { state: from.kind, event: event.kind });
  switch (event.kind) {
    case 'activationBegan': {
      const { target, isCandidate } = event;
      return { ...state, application: { kind: 'activating', from, target, isCandidate, isAnnounced: false } };
    }
    case 'withdrawalEnded':
      return {
        ...state,
        application: event.hasSucceeded ? { kind: 'inactive', failure: failureOf(from) } : deactivated(from),
        start: state.start && { kind: 'down', failure: 'there is no good stored version to return to' },
      };
    case 'damaged':
      return { ...state, application: deactivated(from), checked: event.target };
    default:
      return unreachable(event);
  }
}

function fromActivating<T>(state: InstanceState<T>, event: ActivationEvent): InstanceState<T> {
  const from = state.application;
  assert(from.kind === 'activating', 'no activation is running', { state: from.kind, event: event.kind });
  const { target, isCandidate } = from;
  switch (event.kind) {
    case 'activationSlow':
      return { ...state, application: { ...from, isAnnounced: isCandidate } };
    case 'activationSucceeded':
      return isCandidate
        ? { ...state, application: { kind: 'candidate', active: target } }
        : {
            ...state,
            application: { kind: 'stored', active: target },
            good: state.start === null && target.version.pending !== true ? target : state.good,
          };
    case 'activationFailed': {
      const next = deactivated(from, event.reason);
      return { ...state, application: { kind: 'failing', next, announced: announcedOf(from) } };
    }
    default:
      return unreachable(event);
  }
}

function withStart<T>(state: InstanceState<T>, event: StartEvent): InstanceState<T> {
  const { application, start, good, refusal } = state;
  assert(start !== null, 'the instance has no budget', { event: event.kind });
  switch (event.kind) {
    case 'startBegan': {
      const { version } = assertPresent(activeOf(application), 'a start follows an activation');
      const progress = { hasPassed: false, passingSinceMs: null, isOverdue: false };
      return { ...state, start: { kind: 'starting', version, sinceMs: event.nowMs, wasUp: event.wasUp, ...progress } };
    }
    case 'probed': {
      const next = afterProbe(start, event);
      const isLifted = next.kind === 'started' && next.version.digest === refusal?.digest;
      return { ...state, start: next, refusal: isLifted ? null : refusal };
    }
    case 'startOverdue':
      return start.kind === 'starting' ? { ...state, start: { ...start, isOverdue: true } } : state;
    case 'startExcused': {
      if (start.kind !== 'starting') return state;
      const isLifted = start.version.digest === refusal?.digest;
      return { ...state, start: { ...start, isOverdue: true }, refusal: isLifted ? null : refusal };
    }
    case 'startFailed': {
      const { digest, reason, isRunning = false } = event;
      const isRefused = event.isStored && good !== null && good.version.digest !== digest;
      const tries = 1 + (refusal?.digest === digest ? refusal.tries : 0);
      return {
        ...state,
        start: { kind: 'down', failure: reason, isRunning },
        refusal: isRefused ? { digest, reason, tries } : refusal,
      };
    }
    case 'exited':
      return { ...state, start: { kind: 'down', failure: event.reason } };
    case 'storedSeen':
      return refusal === null || refusal.digest === event.digest ? state : { ...state, refusal: null };
    case 'ended':
      return { ...state, lifecycle: 'closed', start: { kind: 'down', failure: event.reason } };
    default:
      return unreachable(event);
  }
}

/** The state once the instance no longer knows which version the application runs. */
function deactivated<T>(
  from: Application<T>,
  reason: string | null = null,
): Extract<Settled<T>, { kind: 'inactive' | 'tainted' }> {
  return { kind: mayRunCandidate(from) ? 'tainted' : 'inactive', failure: reason ?? failureOf(from) };
}

/** Updates the role of the active version, which can change without a step: a promotion, for example, changes no value. */
function review<T>(state: InstanceState<T>, { wanted, hasTrial, isPromoted }: Reviewed): InstanceState<T> {
  const { application, good } = state;
  let active = activeOf(application);
  if (active === null || !isSettled(application)) return state;
  const isWanted = wanted?.digest === active.version.digest;
  if (isWanted) active = { version: wanted, value: active.value };
  // A candidate can equal the last good version, and then needs no return.
  else if (!hasTrial && good?.version.digest === active.version.digest) active = good;
  const { rollout, pending } = active.version;
  if (rollout !== null && !isPromoted(rollout)) return { ...state, application: { kind: 'candidate', active } };
  // An outdated stored version that is still active must not replace a newer one that was kept for a candidate.
  const isGood = state.start === null ? isWanted || rollout !== null : state.start.kind === 'started';
  return { ...state, application: { kind: 'stored', active }, good: isGood && pending !== true ? active : good };
}
