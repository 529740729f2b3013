import { clientId } from '@skerry/base';
import { hasRule } from '../legacy/replay-rules.ts';
import { endLease } from '../leases/ending.ts';
import type { Machine, ChangeDefinitions } from '../machine.ts';
import { locksToEndLease } from '../transactions/locks.ts';

import { type Retention, retentionLayout } from './retention.ts';
import { decodeConflict } from '../values/ledger.ts';
import type { CommandResult } from '../result.ts';
import { clientCreatedMs } from '../retries/retry-table.ts';
import { dropAbandonedUploads } from '../backups/uploads.ts';
import { count } from '../encoding/record.ts';

/** The commands carry the leader's retention settings, so that every replica uses the same ones. */
export type ExpireCommand =
  /** Removes the records that have expired by cluster time. */
  | { readonly kind: 'expire'; readonly retention: Retention }
  /**
   * Replaces `expire` in a partition whose cluster time is behind the region time, which client IDs carry. It needs cluster
   * version 0.5.
   */
  | { readonly kind: 'expireLagging'; readonly regionMs: number; readonly retention: Retention };

export const expireCommands: ChangeDefinitions<ExpireCommand> = {
  expire: {
    code: 10,
    fields: { retention: retentionLayout },
    apply: (machine, { retention }) => expire(machine, retention, machine.header.clusterMs),
  },
  expireLagging: {
    code: 123,
    fields: { regionMs: count, retention: retentionLayout },
    apply: (machine, { regionMs, retention }) =>
      expire(machine, retention, Math.max(regionMs, machine.header.clusterMs)),
  },
};

/**
 * Receipts have a higher limit, because they are deleted a page at a time and quorum-less writes have the highest rate.
 */
const expireReceiptsMax = 131_072;
/** Collection is behind if a tombstone outlives its retention by this much. */
const overdueMs = 10_000;

/**
 * The most records of one kind that one command expires, which takes a few milliseconds. The leader proposes another
 * command soon for the rest. Older logs replay with a higher limit.
 */
function expireCountMax({ clusterVersion }: Machine['header']): number {
  return hasRule(clusterVersion, 'smallExpiryBatches') ? 512 : 2_048;
}

/** Removes expired leases, lock delays, retry records, idempotency keys, receipts, conflicts and tombstones. */
export function expire(state: Machine, retention: Retention, regionMs: number): void {
  const { header, store } = state;
  const countMax = expireCountMax(header);
  if (header.reseeding === null) {
    // A lease whose keys are locked by a transaction expires after that transaction ends.
    const expired = state.leases
      .listExpired(header.clusterMs, countMax)
      .filter(
        (lease) =>
          state.crossPartition.isIdle || !state.crossPartition.conflictsWith(locksToEndLease(state.leases, lease)),
      );
    // Look up all keys before ending any lease, because a range scan takes longer with each staged change before it.
    const isKeyed = (lease: string): boolean => state.leases.find(lease)?.keyless === null;
    const ended = expired.map((lease) => ({ lease, keys: isKeyed(lease) ? state.leases.keysOf(lease) : undefined }));
    for (const { lease, keys } of ended) endLease(state, lease, keys);
  }
  state.leases.lockDelays.collect(header.clusterMs, countMax);
  expireRetryRecords(state, retention, regionMs);
  if (hasRule(header.clusterVersion, 'dropsAbandonedUploads')) dropAbandonedUploads(state);
  state.idempotency.expire(countMax);
  expireReceipts(state, retention);
  for (let remaining = countMax; remaining > 0 && header.conflicts.next > header.conflicts.first; remaining--) {
    const key = state.keys.conflict(header.conflicts.first);
    const record = store.get(key);
    const isOld = record === undefined || decodeConflict(record).clusterMs < header.clusterMs - retention.ledgerAgeMs;
    if (!isOld && header.conflicts.next - header.conflicts.first <= retention.ledgerCountMax) break;
    store.deferDelete(key);
    header.conflicts.first++;
    if (!isOld) state.outcome.conflictsDropped++;
  }
  state.regions.collectTombstones(retention.tombstoneKeepMs, tombstoneCountMax(state, retention));
}

/** Expired keys leave long streams of tombstones. Smaller steps keep the latency low, as long as they keep up. */
function tombstoneCountMax({ header, regions }: Machine, { tombstoneKeepMs }: Retention): number {
  const keepsUp =
    header.expiry !== undefined && regions.firstCollectable(header.clusterMs - tombstoneKeepMs - overdueMs) === null;
  return keepsUp ? 128 : expireCountMax(header);
}

/**
 * The retry record of an unknown client ID that was created less than this long after the idle horizon may still have expired. Activity is
 * recorded only in coarse steps, and a client ID's creation time is the region time, which can be ahead of
 * the partition's.
 */
function creationMarginMs(idleMs: number): number {
  return Math.min(600_000, Math.floor(idleMs / 2));
}

/** At `nowMs`, the retry record of an ID from before this time may have expired. */
function retryHorizonMs(nowMs: number, idleMs: number): number {
  return nowMs - idleMs + creationMarginMs(idleMs);
}

/**
 * Removes the idle retry records. The horizons must pass the ID of a removed retry record, which would otherwise be mistaken for a new
 * one. IDs carry the region time, so from cluster version 0.5, the horizons can get ahead of the partition's own time. They
 * only pass IDs that are old in the region time, so that a client cannot lock out the others with an ID from the future.
 */
function expireRetryRecords({ header, store, retries }: Machine, retention: Retention, regionMs: number): void {
  const { clusterMs } = header;
  const { sessionIdleMs, sessionIdleQuorumlessMs } = retention;
  const raiseHorizons = (consistentMs: number, quorumlessMs: number): void => {
    header.retryHorizonMs = Math.max(header.retryHorizonMs, consistentMs);
    header.quorumlessRetryHorizonMs = Math.max(header.quorumlessRetryHorizonMs, quorumlessMs);
  };
  raiseHorizons(retryHorizonMs(clusterMs, sessionIdleMs), retryHorizonMs(clusterMs, sessionIdleQuorumlessMs));
  for (const range of retries.idleRanges(clusterMs - sessionIdleMs, clusterMs - sessionIdleQuorumlessMs)) {
    for (const { key } of store.scanQueue({ ...range, limit: expireCountMax(header) })) {
      const client = clientId(key.slice(-32));
      const retryRecord = retries.find(client);
      if (retryRecord === null) {
        store.deferDelete(key);
        continue;
      }
      if (hasRule(header.clusterVersion, 'expiryChecksHorizon')) {
        const idleMs = retryRecord.quorumless ? sessionIdleQuorumlessMs : sessionIdleMs;
        const createdMs = clientCreatedMs(client);
        if (createdMs >= retryHorizonMs(regionMs, idleMs)) {
          // The retry record becomes idle again when its ID is as old as the retention.
          retries.setLastActive(client, retryRecord, createdMs - (regionMs - clusterMs));
          continue;
        }
        raiseHorizons(createdMs + 1, retryRecord.quorumless ? createdMs + 1 : 0);
      }
      retries.remove(client, retryRecord);
    }
  }
}

/**
 * Drops the oldest receipts. If a client has not acknowledged a write yet, its result moves to the client's retry record.
 */
function expireReceipts(state: Machine, { receiptCountMax }: Retention): void {
  for (const { dot, receipt, write } of state.receipts.trim(receiptCountMax, expireReceiptsMax)) {
    state.duplicates.forget(dot);
    const retryRecord = write === null ? null : state.retries.find(write.client);
    if (write === null || retryRecord === null) continue;
    const result: CommandResult = { kind: 'promoted', stamp: receipt.stamp, dot };
    state.retries.keepResult(write.client, retryRecord, { sequence: write.sequence, result });
  }
}
