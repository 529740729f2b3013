import {
  continuesLock,
  leaseTtlMsMax,
  lockStepOf,
  type Answer,
  type ClientRequest,
  type KnownState,
} from '@skerry/api';
import { compareText } from '@skerry/base';
import { isTombstone, stampToText, valueVersion } from '@skerry/crdt';
import type { Refusal } from '../node/refusals.ts';
import type { Replica } from '../replica.ts';
import type { VoterView } from '../regions/voters/voter-view.ts';
import { isAtLeast } from '../state/upgrades/cluster-version.ts';
import { errorAnswer } from '../writes/answers.ts';
import { majorityTimeMaxMs, majorityTimeMs } from './majority.ts';
import { plainKeepMsMin } from './retention.ts';
import { clientCreatedMs } from '../state/retries/retry-table.ts';

/* What a node checks before it logs the request of a global write. */

/** An outcome is kept until the time of its ID, so an ID that is further ahead would use up the budget for that long. */
const aheadMsMax = plainKeepMsMin;
/** A caller that can correct its time must stay well within both that limit and the shortest retention. */
const skewMsMax = 60_000;

const tooFarAhead: Answer = errorAnswer(
  'BAD_REQUEST',
  "the ID of this global write is more than five minutes ahead of the cluster's clocks; correct the clock of the client",
);

/** Tells a caller whose clock is off to repeat the write with a new ID. No duplicate of the request may exist, so only the receiving node may. */
export function refusalOfSkew(
  replica: Replica,
  view: VoterView,
  { id, isCurrentCaller }: ClientRequest,
): Answer | null {
  const earliestMs = majorityTimeMs(replica, view);
  if (isCurrentCaller !== true || id?.retry !== false || earliestMs === null) return null;
  const timeMs = clientCreatedMs(id.client);
  // With a short retention, a clock that is only seconds behind can already be behind the horizon.
  const horizonMs = replica.state.values.global.outcomes.horizonMs(true);
  const lowestMs = Math.max(earliestMs - skewMsMax, horizonMs < earliestMs ? horizonMs + 1 : 0);
  if (timeMs >= lowestMs && timeMs <= majorityTimeMaxMs(replica, view) + skewMsMax) return null;
  const detail = 'the ID of this global write must begin with the time of a majority of the regions';
  return { kind: 'error', code: 'SESSION_EXPIRED', detail, details: { timeMs: earliestMs } };
}

export function refusalOfFutureId(replica: Replica, view: VoterView, timeMs: number): Answer | null {
  return timeMs > majorityTimeMaxMs(replica, view) + aheadMsMax ? tooFarAhead : null;
}

export function refusalOfRegionalLock({ operation }: ClientRequest): Refusal | null {
  return lockStepOf(operation) === null
    ? null
    : { code: 'BAD_REQUEST', detail: 'lockTtlMs applies only to a global swap' };
}

/** A node of 0.8 would take a lock for a plain swap, and cannot evaluate a transaction. */
export function refusalOfRelease({ operation }: ClientRequest, view: VoterView): Refusal | null {
  if (operation.kind === 'swap' && (operation.lockTtlMs ?? 0) > leaseTtlMsMax)
    return { code: 'BAD_REQUEST', detail: `the TTL of a lock can be at most one year, not ${operation.lockTtlMs} ms` };
  if (!view.awaitsFinalization || (operation.kind !== 'txn' && lockStepOf(operation) === null)) return null;
  const subject = operation.kind === 'txn' ? 'transaction' : 'lock';
  return {
    code: 'UPGRADE_FIRST',
    detail: `a global ${subject} needs cluster version 0.9; run skerry upgrade finalize`,
  };
}

/** False while the write needs the rules of a cluster version that is about to begin, or a lock of 0.8 may still be held. */
export function isReadyFor({ operation }: ClientRequest, { state }: Replica, view: VoterView): boolean {
  if (!isAtLeast(state.header.clusterVersion, 9))
    return view.awaitsFinalization
      ? operation.kind !== 'txn' && lockStepOf(operation) === null
      : !('oneWinner' in operation) && operation.kind !== 'txn';
  return lockStepOf(operation) === null || continuesLock(operation) || view.hasEndedVotes;
}

/** True if this region lacks a write of the key that the caller has made or read. */
export function lacksKnownState({ state }: Replica, key: string, { version, isDeleted }: KnownState): boolean {
  const stored = state.read(key)?.value ?? null;
  if (isDeleted)
    return stored !== null && !isTombstone(stored) && compareText(stampToText(valueVersion(stored)), version) <= 0;
  return compareText(stampToText(stored === null ? state.header.collected : valueVersion(stored)), version) < 0;
}
