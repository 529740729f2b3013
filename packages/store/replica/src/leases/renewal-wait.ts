import type { ReplicaContext } from '../group/replica-context.ts';
import { decodeRenewal } from '../state/command.ts';

/** A renewal waits for at most this long, and for at most this share of its TTL. */
const waitMsMax = 250;
const ttlShareMax = 1 / 20;
/** The shares of that time: on a follower before the renewal is forwarded, and on the leader before it is proposed. */
const shares = { forward: 0.16, entry: 0.84 };
/**
 * The same for `leaseRenewals`. It tells the leader how much time is left, so the two waits can overlap: both count from the
 * last entry, and a follower forwards once, just before the next.
 */
const overlappingShares = { forward: 0.66, entry: 0.82 };
/**
 * Clients renew in bursts, 250 ms apart. While batches have several renewals and follow each other within `burstGapMsMax`,
 * the first of a burst waits this long for the others. The entries then fall into step with the bursts.
 */
const burstMs = { forward: 40, entry: 70 };
const burstGapMsMax = 1_000;
/** This many renewals justify an entry of their own. An etcd client's stream has no more in progress. */
const renewalsMax = 256;
/**
 * A renewal waits only if its lease has this share of its TTL left. The wait therefore cannot cost a lease, even for a
 * client that renews many leases one after another.
 */
const remainingShareMin = 0.4;

/**
 * Decides whether a queue of commands may wait, so that more lease renewals share its message or log entry. It may while it
 * contains only renewals. Any other command takes them along, in order, so an expiry never overtakes a renewal. As in
 * `Batcher`, the wait counts from the previous batch, so a renewal after a quiet period does not wait at all.
 */
export class RenewalWait {
  readonly #replica: ReplicaContext;
  readonly #place: keyof typeof shares;
  /** When the previous batch left. */
  #sinceMs: number = Number.NEGATIVE_INFINITY;
  /** The wait ends in the first tick after this much time since the previous batch. */
  #periodMs: number = Number.POSITIVE_INFINITY;
  /** The wait ends in the last tick before this time, when a renewal has used up all its time. */
  #limitMs: number = Number.POSITIVE_INFINITY;
  /** The time of the timer that is in force. */
  #timerMs: number = Number.POSITIVE_INFINITY;
  /** The period lasts at least until this time; see {@link burstMs}. */
  #burstEndMs: number = Number.NEGATIVE_INFINITY;
  #previousCount = 0;
  #isOver = false;
  #renewalCount = 0;

  constructor(replica: ReplicaContext, place: keyof typeof shares) {
    this.#replica = replica;
    this.#place = place;
  }

  /** True if the queue contains only renewals, and may still wait. The replica is marked busy when that ends. */
  get isWaiting(): boolean {
    return this.#renewalCount > 0 && !this.#isOver;
  }

  /** How much longer all renewals in the queue could wait in another one. */
  get remainingMs(): number {
    return Math.max(0, Math.min(waitMsMax, Math.floor(this.#limitMs - this.#replica.nodeContext.now.monoMs)));
  }

  /** Call it for each encoded command that joins the queue. */
  add(bytes: Uint8Array): void {
    if (this.#isOver && this.#renewalCount > 0) return;
    const command = decodeRenewal(bytes);
    if (command === null) return this.end();
    if (command.kind === 'leaseRenewals') {
      // The sender has checked the leases, and counts on no more than this wait.
      this.#join(1, overlappingShares[this.#place] * waitMsMax, command.waitMs);
      return;
    }
    const waitMs = shares[this.#place] * this.#waitMsOf(command.lease);
    const { nodeContext } = this.#replica;
    if (this.#join(1, waitMs, this.#sinceMs + waitMs - nodeContext.now.monoMs)) nodeContext.batchedRenewalCount++;
  }

  /** Call it for renewals whose command is built when the wait ends. Returns true if they need no flush. */
  addShared(leases: readonly string[]): boolean {
    let waitMs = waitMsMax;
    for (const lease of leases) waitMs = Math.min(waitMs, this.#waitMsOf(lease));
    return this.#join(leases.length, overlappingShares[this.#place] * waitMs, waitMs);
  }

  /** Ends the wait of the commands that are in the queue, here and on the leader. */
  end(): void {
    this.#isOver = true;
    this.#limitMs = Number.NEGATIVE_INFINITY;
  }

  /** Call it when the queue is empty again. */
  recordSend(): void {
    if (this.#renewalCount > 0) {
      this.restartPeriod();
      this.#previousCount = this.#renewalCount;
    }
    this.#renewalCount = 0;
    this.#isOver = false;
    this.#periodMs = this.#limitMs = this.#timerMs = Number.POSITIVE_INFINITY;
  }

  /** Counts the wait from now. */
  restartPeriod(): void {
    this.#sinceMs = this.#replica.nodeContext.now.monoMs;
  }

  #join(count: number, periodMs: number, waitMs: number): boolean {
    const { monoMs } = this.#replica.nodeContext.now;
    if (this.#renewalCount === 0) {
      const expectsBurst = this.#previousCount > 1 && monoMs - this.#sinceMs < burstGapMsMax;
      this.#burstEndMs = expectsBurst ? monoMs + burstMs[this.#place] : Number.NEGATIVE_INFINITY;
    }
    this.#renewalCount += count;
    this.#periodMs = Math.min(this.#periodMs, periodMs);
    this.#limitMs = Math.min(this.#limitMs, monoMs + waitMs);
    if (this.#renewalCount >= renewalsMax) this.end();
    return this.#review();
  }

  /** Ends the wait if it is due, or else sets its timer. Returns true if neither was necessary. */
  #review(): boolean {
    const { nodeContext, id } = this.#replica;
    const { tickMs } = nodeContext.options.timing;
    const endMs = Math.max(this.#sinceMs + this.#periodMs, this.#burstEndMs);
    this.#isOver ||= nodeContext.now.monoMs >= endMs || nodeContext.now.monoMs + tickMs > this.#limitMs;
    if (this.#isOver) {
      nodeContext.schedule.markBusy(id);
      return false;
    }
    // A timer fires up to two ticks late.
    const timerMs = Math.floor(Math.min(endMs, this.#limitMs - 2 * tickMs));
    if (timerMs >= this.#timerMs) return true;
    this.#setTimer(timerMs);
    return false;
  }

  #setTimer(timerMs: number): void {
    this.#timerMs = timerMs;
    this.#replica.nodeContext.at(timerMs, () => {
      if (this.#timerMs !== timerMs) return;
      this.#timerMs = Number.POSITIVE_INFINITY;
      this.#review();
    });
  }

  #waitMsOf(name: string): number {
    const { state, proposals } = this.#replica;
    const lease = state.leases.find(name);
    if (lease === null || lease.expiresMs - proposals.clusterMs() < remainingShareMin * lease.ttlMs) return 0;
    return Math.min(waitMsMax, ttlShareMax * lease.ttlMs);
  }
}
