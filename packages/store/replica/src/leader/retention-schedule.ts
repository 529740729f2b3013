import type { ReplicaContext } from '../group/replica-context.ts';
import type { Command } from '../state/command.ts';
import { collectedKinds, firstDue } from './due-work.ts';
import type { LeaseExpiry } from '../leases/lease-expiry.ts';
import { StallBackoff } from '../node/timing/stall-backoff.ts';

const expireEveryMs = 1_000;
const leasesEveryMs = 50;
/**
 * One `expire` command removes a limited number of records. While more are due, the next follows after this pause,
 * which leaves time for clients.
 */
const backlogPauseMs = 20;
export const expirePostponedMsMax = 60_000;
/** While the state does not change, one scan for expired records covers this much time. */
const lookAheadMs = 60_000;

/** Runs on the leader, and decides when to remove expired leases and records. */
export class RetentionSchedule {
  readonly #replica: ReplicaContext;
  readonly #leaseExpiry: LeaseExpiry;
  readonly #backoff = new StallBackoff();
  #lastCheckMs = 0;
  /** When to continue with the records that the last `expire` command left, or null if it left none. */
  #backlogAtMs: number | null = null;
  /** The time since which an `expire` command has been waiting for a moment at which no lease is due. */
  #postponedSinceMs: number | null = null;
  /** In the state at index `applied`, nothing expires up to the cluster time `untilMs`. */
  #unexpired = { applied: -1, untilMs: 0 };

  constructor(replica: ReplicaContext, leaseExpiry: LeaseExpiry) {
    this.#replica = replica;
    this.#leaseExpiry = leaseExpiry;
  }

  get hasBacklog(): boolean {
    return this.#backlogAtMs !== null;
  }

  /** Called when an `expire` command was applied. */
  onApplied(): void {
    const { state, nodeContext } = this.#replica;
    if (this.#isAnythingExpired(state.header.clusterMs)) this.#backlogAtMs = nodeContext.now.monoMs + backlogPauseMs;
  }

  stop(): void {
    this.#backlogAtMs = null;
    this.#postponedSinceMs = null;
    this.#backoff.reset();
  }

  tick(): void {
    if (this.#leaseExpiry.isBusy) return;
    const { nodeContext, state, proposals } = this.#replica;
    const clusterMs = proposals.clusterMs();
    const sinceMs = nodeContext.now.monoMs - this.#lastCheckMs;
    const isLeaseDue = sinceMs >= leasesEveryMs && state.leases.hasExpired(clusterMs);
    const isBacklogDue = this.#backlogAtMs !== null && nodeContext.now.monoMs >= this.#backlogAtMs;
    if (!isLeaseDue && !isBacklogDue && sinceMs < expireEveryMs) return;
    this.#lastCheckMs = nodeContext.now.monoMs;
    this.#backlogAtMs = null;
    if (!isLeaseDue && !this.isCollectionDue(clusterMs)) return this.#backoff.reset();
    if (state.header.regions.size > 0) return this.#expireReplicated(clusterMs);
    if (isLeaseDue && this.#leaseExpiry.begin(clusterMs)) return;
    const command = this.#commandAt(clusterMs);
    if (command !== null) proposals.proposeOwn(command);
  }

  /**
   * True if the `expire` command has records to remove, apart from leases. The result is cached, so that an idle
   * partition rarely scans the storage.
   */
  isCollectionDue(clusterMs: number): boolean {
    const { applied } = this.#replica.state;
    if (applied !== this.#unexpired.applied) this.#unexpired = { applied, untilMs: Number.NEGATIVE_INFINITY };
    else if (clusterMs > this.#unexpired.untilMs && !this.#isAnythingExpired(clusterMs + lookAheadMs))
      this.#unexpired.untilMs = clusterMs + lookAheadMs;
    return clusterMs > this.#unexpired.untilMs && this.#isAnythingExpired(clusterMs);
  }

  /**
   * Expiry in a cluster with other regions. The `expire` command would remove due leases with ordinary deletes, so it
   * runs only while none is due, in an entry that has the time of that check. If leases expire continuously, it must
   * still run occasionally for retry records and tombstones.
   */
  #expireReplicated(clusterMs: number): void {
    const { state, nodeContext, proposals } = this.#replica;
    const isStarved =
      nodeContext.now.monoMs - (this.#postponedSinceMs ?? nodeContext.now.monoMs) > expirePostponedMsMax;
    if (state.leases.hasExpired(clusterMs) && !isStarved) {
      if (this.#isAnythingExpired(clusterMs)) this.#postponedSinceMs ??= nodeContext.now.monoMs;
      if (this.#leaseExpiry.begin(clusterMs)) this.#backlogAtMs = this.#postponedSinceMs;
      return;
    }
    this.#postponedSinceMs = null;
    const command = this.#commandAt(clusterMs);
    if (command === null) return;
    // A command that can end leases takes its place in the queue, behind the renewals that wait there.
    if (isStarved) proposals.proposeOwn(command);
    else proposals.proposeTogether([command]);
  }

  /** The command that removes what is due. Null if nothing can be removed, or the last attempt at it had no effect. */
  #commandAt(clusterMs: number): Command | null {
    const { state, nodeContext, regionState } = this.#replica;
    const records = collectedKinds.flatMap((kind) => firstDue[kind](this.#replica, clusterMs) ?? []);
    // The expiry time distinguishes a lease from an earlier one of the same name.
    const leases = this.#leaseExpiry
      .removableLeases(clusterMs)
      .map((lease) => `${lease}@${state.leases.find(lease)?.expiresMs}`);
    const work = [...leases, ...records].join();
    if (work === '' || !this.#backoff.tryAttempt(work, nodeContext.now.monoMs)) return null;
    const { sessionIdleMs, sessionIdleQuorumlessMs, tombstoneKeepMs } = nodeContext.options.timing;
    const { receiptCountMax, ledgerCountMax, ledgerAgeMs } = nodeContext.options.limits;
    const retention = {
      sessionIdleMs,
      sessionIdleQuorumlessMs,
      receiptCountMax,
      ledgerCountMax,
      ledgerAgeMs,
      tombstoneKeepMs,
    };
    const regionMs = regionState.time.nowMs();
    return regionMs > clusterMs ? { kind: 'expireLagging', regionMs, retention } : { kind: 'expire', retention };
  }

  #isAnythingExpired(clusterMs: number): boolean {
    return collectedKinds.some((kind) => firstDue[kind](this.#replica, clusterMs) !== null);
  }
}
