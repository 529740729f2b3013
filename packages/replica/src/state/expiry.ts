import { clientId } from '@skerry/base';
import { endLease } from './leases/ending.ts';
import type { Machine } from './machine.ts';
import { touchOfLease } from './transactions/locks.ts';

import type { Retention } from './retention.ts';
import { decodeConflict } from './values/ledger.ts';
import type { CommandResult } from './result.ts';

/** At most this many of a kind end with one command; the leader proposes the next one soon. */
const expireCountMax = 2_048;
/** Of receipts more: they go page by page, and quorum-less writes are the fastest. */
const expireReceiptsMax = 131_072;

/** Ends leases, lock delays, client sessions, idempotency keys, receipts and conflicts whose time is over. */
export function expire(state: Machine, retention: Retention): void {
  const { header, store } = state;
  if (header.reseeding === null) {
    // One whose keys a transaction holds ends after that.
    const due = state.leases
      .due(header.clusterMs, expireCountMax)
      .filter((lease) => state.spanning.isIdle || !state.spanning.keepsOut(touchOfLease(state.leases, lease)));
    // All keys are looked up first: a range that follows a change costs as much as there are changes.
    const isKeyed = (lease: string): boolean => state.leases.find(lease)?.keyless === null;
    const ended = due.map((lease) => ({ lease, keys: isKeyed(lease) ? state.leases.keysOf(lease) : undefined }));
    for (const { lease, keys } of ended) endLease(state, lease, keys);
  }
  state.leases.lockDelays.collect(header.clusterMs, expireCountMax);
  expireSessions(state, retention);
  state.idempotency.expire(expireCountMax);
  expireReceipts(state, retention);
  for (let left = expireCountMax; left > 0 && header.conflicts.next > header.conflicts.first; left--) {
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
 * A session that is unknown and was born this much after the horizon may still have been forgotten: activity is noted in
 * steps, and births are told in the furthest of the partitions' times.
 */
function birthMarginMs(idleMs: number): number {
  return Math.min(600_000, Math.floor(idleMs / 2));
}

function expireSessions(state: Machine, retention: Retention): void {
  const { header, store } = state;
  const horizonMs = header.clusterMs - retention.sessionIdleMs;
  const quorumlessHorizonMs = header.clusterMs - retention.sessionIdleQuorumlessMs;
  header.sessionHorizonMs = Math.max(header.sessionHorizonMs, horizonMs + birthMarginMs(retention.sessionIdleMs));
  header.sessionQuorumlessHorizonMs = Math.max(
    header.sessionQuorumlessHorizonMs,
    quorumlessHorizonMs + birthMarginMs(retention.sessionIdleQuorumlessMs),
  );
  for (const range of state.sessions.idleRanges(horizonMs, quorumlessHorizonMs)) {
    for (const { key } of [...store.scan({ ...range, limit: expireCountMax })]) {
      const client = clientId(key.slice(-32));
      const session = state.sessions.find(client);
      if (session === null) store.deferDelete(key);
      else state.sessions.remove(client, session);
    }
  }
}

/** What is still owed to a client is kept in its session. */
function expireReceipts(state: Machine, { receiptCountMax }: Retention): void {
  for (const { dot, receipt, write } of state.receipts.trim(receiptCountMax, expireReceiptsMax)) {
    state.copies.forget(dot);
    const session = write === null ? null : state.sessions.find(write.client);
    if (write === null || session === null) continue;
    const result: CommandResult = { kind: 'promoted', stamp: receipt.stamp, dot };
    state.sessions.owe(write.client, session, { sequence: write.sequence, result });
  }
}
