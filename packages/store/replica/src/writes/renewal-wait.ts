import type { PartitionCore } from '../group/core.ts';
import { renewedLease } from '../state/command.ts';

/** A renewal waits for at most this long, and for at most this share of its TTL. */
const waitMsMax = 250;
const ttlShareMax = 1 / 20;
/** The shares of that time: on a follower before the renewal is forwarded, and on the leader before it is proposed. */
const shares = { forward: 0.16, entry: 0.84 };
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
  readonly #partition: PartitionCore;
  readonly #share: number;
  /** When renewals last left the queue. */
  #sentMs = Number.NEGATIVE_INFINITY;
  /** A timer ends the wait by this time, whether or not a renewal has joined. It is null once the wait has ended. */
  #dueMs: number | null = null;
  /** The time of the timer that is in force, or null if there is none. */
  #timerMs: number | null = null;
  #renewalCount = 0;

  constructor(partition: PartitionCore, place: keyof typeof shares) {
    this.#partition = partition;
    this.#share = shares[place];
  }

  /** True if the queue contains only renewals, and may still wait. The partition is woken when that ends. */
  get isWaiting(): boolean {
    return this.#renewalCount > 0 && this.#dueMs !== null;
  }

  /** Call it for each encoded command that joins the queue. */
  add(command: Uint8Array): void {
    const lease = renewedLease(command);
    if (lease !== null) this.#renewalCount++;
    if (lease === null || this.#dueMs === null || this.#renewalCount >= renewalsMax) return this.end();
    const { turn } = this.#partition;
    const dueMs = Math.min(this.#dueMs, this.#sentMs + this.#share * this.#waitMsOf(lease));
    if (dueMs <= turn.now.monoMs) this.end();
    else if (dueMs < this.#dueMs) this.#endBy(dueMs);
    else turn.quietRenewalCount++;
  }

  /** Ends the wait of the commands that are in the queue. */
  end(): void {
    this.#dueMs = null;
  }

  /** Call it when the queue is empty again. */
  recordSend(): void {
    const { monoMs } = this.#partition.turn.now;
    if (this.#renewalCount > 0) this.#sentMs = monoMs;
    this.#renewalCount = 0;
    const dueMs = this.#sentMs + this.#share * waitMsMax;
    if (dueMs > monoMs) this.#endBy(dueMs);
    else this.end();
  }

  /** Ends the wait in the last tick before `dueMs`. */
  #endBy(dueMs: number): void {
    const { turn, id } = this.#partition;
    const { tickMs } = turn.options.timing;
    const check = (): void => {
      if (this.#timerMs !== dueMs) return;
      if (turn.now.monoMs + tickMs <= dueMs) return turn.at(turn.now.monoMs, check);
      this.#timerMs = null;
      this.end();
      if (this.#renewalCount > 0) turn.schedule.wake(id);
    };
    this.#dueMs = dueMs;
    if (this.#timerMs === dueMs) return;
    this.#timerMs = dueMs;
    // A timer fires up to two ticks late.
    turn.at(dueMs - 2 * tickMs, check);
  }

  #waitMsOf(name: string): number {
    const { state, proposals } = this.#partition;
    const lease = state.leases.find(name);
    if (lease === null || lease.expiresMs - proposals.clusterMs() < remainingShareMin * lease.ttlMs) return 0;
    return Math.min(waitMsMax, ttlShareMax * lease.ttlMs);
  }
}
