import type { InstanceProblem } from '../instance-types.ts';
import type { Retries } from './retries.ts';
import type { Refusal } from './start.ts';
import type { Version } from '../values/version.ts';

/* Explains why an instance runs the version that an earlier process saved. Nothing here has a side effect. */

/** Why no stored values have arrived. */
export interface ReadFailure {
  /** The clause that follows "because". */
  readonly cause: string;
  /** The error, if Skerry refuses the instance. An outage ends by itself, but a refusal does not, so it counts as a failure. */
  readonly refusal: string | null;
}

/** The effect of the saved version on the status. */
export interface InitialUse extends Pick<ReadFailure, 'refusal'> {
  readonly note: string;
}

interface Circumstances {
  /** Null until stored values have arrived. */
  readonly stored: Version | null;
  readonly readFailure: ReadFailure;
  readonly retries: Pick<Retries, 'reasonOf'>;
  readonly failedStart: Refusal | null;
}

export const noResponse: ReadFailure = { cause: 'Skerry has not responded', refusal: null };

const refusalCauses: Partial<Record<NonNullable<InstanceProblem['code']>, string>> = {
  UNAUTHENTICATED: 'Skerry does not accept the credentials',
  FORBIDDEN: 'the token lacks a right on the prefix',
  WRONG_CLUSTER: 'another cluster responds',
};

export function readFailureOf({ message, code }: Pick<InstanceProblem, 'message' | 'code'>): ReadFailure {
  const cause = code && refusalCauses[code];
  return cause === undefined
    ? { cause: `reading from Skerry failed: ${message}`, refusal: null }
    : { cause, refusal: message };
}

export function initialUseOf(name: string, circumstances: Circumstances): InitialUse {
  const { stored, readFailure } = circumstances;
  const { cause, refusal } = stored === null ? readFailure : { cause: causeIn(stored, circumstances), refusal: null };
  return { note: `running ${name}, because ${cause}`, refusal };
}

function causeIn({ digest, entries }: Version, { retries, failedStart }: Circumstances): string {
  if (retries.reasonOf('check', digest) !== null)
    return entries.size === 0 ? 'Skerry has no keys for it any more' : 'the stored version failed its check';
  const hasFailed = failedStart?.digest === digest || retries.reasonOf('activate', digest) !== null;
  return hasFailed ? 'the stored version did not start' : 'the stored version is not active yet';
}
