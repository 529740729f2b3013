import { DeliveryError } from '../../errors.ts';

/* The machine-readable reasons for which a rollout ends, or a command is refused. Later releases may add some. */

export type AbortReason =
  | 'instance-failed'
  | 'instance-disappeared'
  | 'region-lost'
  | 'deadline'
  | 'too-many-stops'
  | 'gate-failed'
  | 'gate-timeout'
  | 'hotfix'
  | 'superseded'
  | 'nobody-selected'
  | 'region-unreachable'
  | 'untested'
  | 'operator'
  | 'unattended'
  | 'abort-open'
  | 'reverted'
  | 'restarted'
  | 'frozen'
  | 'purged';

/** `passed` and `forced` are promotions. `unknown` is an abort or a promotion in the records of 0.4. */
export type EndReason = AbortReason | 'passed' | 'forced' | 'held' | 'undone' | 'unknown';

/**
 * - `open`, `not-open`: a rollout is open, or the one that the command needs is not.
 * - `incomplete`: the rollout has not passed its last stage.
 * - `changed`: a key changed meanwhile. `lag`: the region lacks a version that the command needs.
 * - `later-apply`, `not-kept`: an undo is not of the last apply, or its values are no longer kept.
 * - `missing-instances`: fewer instances than expected are registered, or an unreachable region may have the affected ones.
 * - `rejected`: an operator has aborted the same change, or it has failed under another commit.
 * - `instances-registered`: instances may still read the prefix that the command would remove.
 * - `invalid`: the settings, the size of the change or an argument.
 */
export type RefusalReason =
  | AbortReason
  | 'open'
  | 'not-open'
  | 'incomplete'
  | 'changed'
  | 'lag'
  | 'later-apply'
  | 'not-kept'
  | 'missing-instances'
  | 'rejected'
  | 'instances-registered'
  | 'invalid';

/** The state of the prefix does not allow the command, which has changed no key. */
export class RolloutRefusal extends DeliveryError {
  readonly reason: RefusalReason;

  constructor(reason: RefusalReason, message: string) {
    super('ROLLOUT', message);
    this.reason = reason;
  }
}

const namesShownMax = 10;

/** Joins the first few names. */
export function listText(names: readonly string[]): string {
  const more = names.length > namesShownMax ? ` and ${names.length - namesShownMax} more` : '';
  return names.slice(0, namesShownMax).join(', ') + more;
}

/** The endings that judge a candidate, the most binding first. Outages, timeouts and freezes say nothing about it. */
export const verdictCodes: readonly AbortReason[] = ['operator', 'instance-failed', 'gate-failed'];

export const behindText =
  'this region may lack data until it has caught up with another region, so its instances and rollouts are unknown; see skerry status';
