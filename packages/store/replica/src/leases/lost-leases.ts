import type { ReplicaId } from '@skerry/base';
import type { Value } from '@skerry/crdt';
import { lockVoteKey } from '@skerry/api';
import { exactDeleteOf } from './exact-deletes.ts';
import type { ReplicaContext } from '../group/replica-context.ts';
import { mayBeLeased, viewKeyRecord } from '../state/values/key-record.ts';
import { leaseOriginOf } from '../state/leases/lease-owner.ts';
import { areRelated } from '../state/regions/restart-record.ts';

/**
 * The maximum number of records that one tick scans, and of keys that it deletes. Together they take a few milliseconds
 * at most.
 */
const scannedPerTickMax = 512;
const deletesPerTickMax = 64;

/**
 * Runs on the leader, and deletes leased keys whose lease no longer exists because its region was evicted, rebuilt or
 * restored. A region that is merely unreachable may still have live lock holders, so its keys stay.
 * Each delete has the lowest timestamp after the write's, so it removes no later write. Two regions may therefore both
 * delete a lock, and a client that acquired it in between keeps it.
 */
export class LostLeases {
  readonly #replica: ReplicaContext;
  /** The result of `#lostLogs`, as text, for the current or last scan. A different result restarts the scan. */
  #scannedLogs = '';
  /** The storage key at which the scan continues, or null if no scan is running. */
  #cursor: string | null = null;

  constructor(replica: ReplicaContext) {
    this.#replica = replica;
  }

  get isScanning(): boolean {
    return this.#cursor !== null;
  }

  /** Restarts the scan, because the progress of the previous leader is unknown. */
  onElected(): void {
    this.#scannedLogs = '';
    this.#cursor = null;
  }

  tick(): void {
    const { state } = this.#replica;
    const { header, keys } = state;
    // Nothing takes effect while the state is being replaced.
    if (header.reseeding !== null) return;
    const lost = this.#lostLogs();
    const logsText = Array.from(lost, ([origin, progress]) => `${origin} ${progress}`).join();
    if (logsText !== this.#scannedLogs) {
      this.#scannedLogs = logsText;
      this.#cursor = lost.size === 0 ? null : keys.userFrom;
    }
    if (this.#cursor === null) return;
    let deleteCount = 0;
    let scannedCount = 0;
    for (const { key: storageKey, value: record } of state.keyRecords({
      from: this.#cursor,
      to: keys.userTo,
      limit: scannedPerTickMax,
    })) {
      if (mayBeLeased(record)) {
        const stored = viewKeyRecord(record);
        const key = storageKey.slice(keys.userFrom.length);
        // An evicted region may still vote for a global lock of 0.8, and a delete of its vote would admit a second holder (I20).
        const origin = stored.lease !== null || lockVoteKey.test(key) ? null : leaseOriginOf(key, stored);
        if (
          origin !== null &&
          [...lost.keys()].some((log) => areRelated(log, origin)) &&
          (deleteCount++ === deletesPerTickMax || !this.#proposeDelete(key, stored.value))
        )
          return;
      }
      this.#cursor = `${storageKey}\0`;
      scannedCount++;
    }
    if (scannedCount < scannedPerTickMax) this.#cursor = null;
  }

  /**
   * The region logs whose leases are lost, each with a progress marker that changes whenever more of its keys may have
   * arrived.
   */
  #lostLogs(): Map<ReplicaId, string> {
    const { state, nodeContext } = this.#replica;
    const { header, regions } = state;
    // A sole survivor keeps its leases across a new log, so only the log's own region knows which of them are lost.
    const lost: Map<ReplicaId, string> = new Map();
    for (const [origin, { region, applied }] of header.origins) {
      if (origin === header.origin) continue;
      if (regions.isEvicted(region)) lost.set(origin, 'evicted');
      else if (region === nodeContext.options.region) lost.set(origin, `${applied} ${header.unmerged?.regions.length}`);
    }
    return lost;
  }

  /** Proposes the delete. Returns false if the proposal queue rejects it. */
  #proposeDelete(key: string, value: Value): boolean {
    const command = exactDeleteOf(key, value);
    return command === null || this.#replica.proposals.add(command, null);
  }
}
