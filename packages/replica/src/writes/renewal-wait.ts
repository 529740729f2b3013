import type { PartitionCore } from '../group/core.ts';
import { renewedLease } from '../state/command.ts';

/** A renewal waits for at most this long, and for at most this share of its TTL. */
const waitMsMax = 250;
const ttlShareMax = 1 / 20;
/**
 * The shares of that time: on a follower before it is forwarded, and on the leader before it is proposed. The
 * rest allows for the ticks that end the two waits.
 */
const shares = { forward: 0.08, entry: 0.84 };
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
  /** When the queue must be sent. It is infinite until a command joins, and negative infinity once the wait has ended. */
  #dueMs = Number.POSITIVE_INFINITY;
  #renewalCount = 0;

  constructor(partition: PartitionCore, place: keyof typeof shares) {
    this.#partition = partition;
    this.#share = shares[place];
  }

  /** True if the queue contains only renewals, and may still wait. The partition is woken when that ends. */
  get isWaiting(): boolean {
    return this.#renewalCount > 0 && this.#dueMs > Number.NEGATIVE_INFINITY;
  }

  /** Call it for each encoded command that joins the queue. */
  add(command: Uint8Array): void {
    const lease = renewedLease(command);
    if (lease !== null) this.#renewalCount++;
    if (lease === null || this.#renewalCount >= renewalsMax) return this.end();
    const { turn, id } = this.#partition;
    if (!this.isWaiting) return;
    const dueMs = Math.min(this.#dueMs, this.#sentMs + this.#share * this.#waitMsOf(lease));
    if (dueMs <= turn.now.monoMs) return this.end();
    if (dueMs === this.#dueMs) return;
    this.#dueMs = dueMs;
    // A timer fires up to two ticks late.
    turn.at(dueMs - turn.options.timing.tickMs, () => {
      if (this.#dueMs !== dueMs) return;
      this.end();
      turn.schedule.wake(id);
    });
  }

  /** Ends the wait of the commands that are in the queue. */
  end(): void {
    this.#dueMs = Number.NEGATIVE_INFINITY;
  }

  /** Call it when the queue is empty again. */
  recordSend(): void {
    if (this.#renewalCount > 0) this.#sentMs = this.#partition.turn.now.monoMs;
    this.#dueMs = Number.POSITIVE_INFINITY;
    this.#renewalCount = 0;
  }

  #waitMsOf(name: string): number {
    const { state, proposals } = this.#partition;
    const lease = state.leases.find(name);
    if (lease === null || lease.expiresMs - proposals.clusterMs() < remainingShareMin * lease.ttlMs) return 0;
    return Math.min(waitMsMax, ttlShareMax * lease.ttlMs);
  }
}
