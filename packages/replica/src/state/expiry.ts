import { clientId } from '@skerry/base';
import { isAtLeast } from './cluster-version.ts';
import type { StateHeader } from './header.ts';
import { endLease } from './leases/ending.ts';
import type { Machine } from './machine.ts';
import { locksToEndLease } from './transactions/locks.ts';

import type { Retention } from './retention.ts';
import { decodeConflict } from './values/ledger.ts';
import type { CommandResult } from './result.ts';
import { sessionCreatedMs } from './sessions.ts';

/** The most records of one kind that one command expires. The leader proposes another command soon for the rest. */
const expireCountMax = 2_048;
/**
 * Receipts have a higher limit, because they are deleted a page at a time and quorum-less writes have the highest rate.
 */
const expireReceiptsMax = 131_072;

/** A session stores its last activity in 48 bits, and a client can put any such time into its ID. */
const lastActiveMsMax = 2 ** 48 - 1;

/** Removes expired leases, lock delays, client sessions, idempotency keys, receipts, conflicts and tombstones. */
export function expire(state: Machine, retention: Retention): void {
  const { header, store } = state;
  if (header.reseeding === null) {
    // A lease whose keys are locked by a transaction expires after that transaction ends.
    const expired = state.leases
      .listExpired(header.clusterMs, expireCountMax)
      .filter(
        (lease) =>
          state.crossPartition.isIdle || !state.crossPartition.conflictsWith(locksToEndLease(state.leases, lease)),
      );
    // Look up all keys before ending any lease, because a range scan takes longer with each staged change before it.
    const isKeyed = (lease: string): boolean => state.leases.find(lease)?.keyless === null;
    const ended = expired.map((lease) => ({ lease, keys: isKeyed(lease) ? state.leases.keysOf(lease) : undefined }));
    for (const { lease, keys } of ended) endLease(state, lease, keys);
  }
  state.leases.lockDelays.collect(header.clusterMs, expireCountMax);
  expireSessions(state, retention);
  state.idempotency.expire(expireCountMax);
  expireReceipts(state, retention);
  for (let remaining = expireCountMax; remaining > 0 && header.conflicts.next > header.conflicts.first; remaining--) {
    const key = state.keys.conflict(header.conflicts.first);
    const record = store.get(key);
    const isOld = record === undefined || decodeConflict(record).clusterMs < header.clusterMs - retention.ledgerAgeMs;
    if (!isOld && header.conflicts.next - header.conflicts.first <= retention.ledgerCountMax) break;
    store.deferDelete(key);
    header.conflicts.first++;
    if (!isOld) state.outcome.conflictsDropped++;
  }
  state.regions.collectTombstones(retention.tombstoneKeepMs, expireCountMax);
}

/**
 * An unknown session that was created less than this long after the idle horizon may still have expired. Activity is
 * recorded only in coarse steps, and a session's creation time is the region time, which can be ahead of
 * the partition's.
 */
function sessionCreationMarginMs(idleMs: number): number {
  return Math.min(600_000, Math.floor(idleMs / 2));
}

/** From now on, rejects the unknown client IDs that are old enough at `nowMs` for their sessions to have expired. */
export function raiseSessionHorizons(header: StateHeader, nowMs: number, retention: Retention): void {
  const horizonMs = (idleMs: number): number => nowMs - idleMs + sessionCreationMarginMs(idleMs);
  header.sessionHorizonMs = Math.max(header.sessionHorizonMs, horizonMs(retention.sessionIdleMs));
  header.sessionQuorumlessHorizonMs = Math.max(
    header.sessionQuorumlessHorizonMs,
    horizonMs(retention.sessionIdleQuorumlessMs),
  );
}

function expireSessions({ header, store, sessions }: Machine, retention: Retention): void {
  const { clusterMs } = header;
  const { sessionIdleMs, sessionIdleQuorumlessMs } = retention;
  raiseSessionHorizons(header, clusterMs, retention);
  for (const range of sessions.idleRanges(clusterMs - sessionIdleMs, clusterMs - sessionIdleQuorumlessMs)) {
    for (const { key } of [...store.scan({ ...range, limit: expireCountMax })]) {
      const client = clientId(key.slice(-32));
      const session = sessions.find(client);
      if (session === null) {
        store.deferDelete(key);
        continue;
      }
      const idleMs = session.quorumless ? sessionIdleQuorumlessMs : sessionIdleMs;
      const horizonMs = session.quorumless ? header.sessionQuorumlessHorizonMs : header.sessionHorizonMs;
      const aheadMs = sessionCreatedMs(client) - horizonMs;
      // The session stays until the horizon has passed its ID, which would otherwise be mistaken for a new one.
      if (aheadMs < 0 || !isAtLeast(header.clusterVersion, 5)) sessions.remove(client, session);
      else
        sessions.setLastActive(
          client,
          session,
          Math.min(lastActiveMsMax, clusterMs - idleMs + aheadMs + sessionCreationMarginMs(idleMs)),
        );
    }
  }
}

/**
 * Drops the oldest receipts. If a client has not acknowledged a write yet, its result moves to the client's session.
 */
function expireReceipts(state: Machine, { receiptCountMax }: Retention): void {
  for (const { dot, receipt, write } of state.receipts.trim(receiptCountMax, expireReceiptsMax)) {
    state.duplicates.forget(dot);
    const session = write === null ? null : state.sessions.find(write.client);
    if (write === null || session === null) continue;
    const result: CommandResult = { kind: 'promoted', stamp: receipt.stamp, dot };
    state.sessions.keepResult(write.client, session, { sequence: write.sequence, result });
  }
}
