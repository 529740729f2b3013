import { continuesLock, type ControlOperation, type Operation } from '@skerry/api';

/**
 * The number of requests that a client may have open in a queue until the node grants credit.
 */
export const creditDefault = 128;

/**
 * The admission queue of an operation, or null if it needs no credit. `partition` is the initial partition of its first key.
 * Each partition has its own queue, so that one without a quorum delays neither the others nor quorum-less writes.
 */
export function queueOf(operation: Operation | ControlOperation, partition: number | null): number | null {
  switch (operation.kind) {
    case 'get':
    case 'read':
      return operation.consistent ? firstPartitionQueue + (partition ?? 0) : null;
    case 'set':
    case 'delete':
    case 'update':
    case 'expire':
    case 'program':
      return operation.consistent ? firstPartitionQueue + (partition ?? 0) : localQueue;
    case 'swap':
      // Like the renewal of a lease, that of a global lock must not wait behind the client's other calls.
      return continuesLock(operation) ? null : firstPartitionQueue + (partition ?? 0);
    case 'restore':
    case 'txn':
    case 'purge':
    case 'compact':
    case 'leaseGrant':
    case 'leaseRevoke':
      return firstPartitionQueue + (partition ?? 0);
    case 'range':
      // One key at the latest revision costs as much as a get.
      if (operation.select !== undefined && !operation.prefix && (operation.end ?? operation.revision) === undefined)
        return operation.consistent ? firstPartitionQueue + (partition ?? 0) : null;
      return operation.consistent ? listQueue : localQueue;
    case 'list':
    case 'history':
      return operation.consistent ? listQueue : localQueue;
    case 'leases':
      // A long poll is not queued, because its duration does not reflect the node's load.
      if (operation.waitAbove !== undefined) return null;
      // Renewing a Consul session includes this read of one lease, and renewals are never queued.
      if (!operation.prefix && operation.limit === 0) return null;
      return operation.consistent ? listQueue : localQueue;
    case 'conflicts':
      return localQueue;
    default:
      return null;
  }
}

const localQueue = 0;
const listQueue = 1;
const firstPartitionQueue = 2;

/** The initial partition of a queue, or null if it serves all of them. */
export function partitionOfQueue(queue: number): number | null {
  return queue < firstPartitionQueue ? null : queue - firstPartitionQueue;
}

const intervalMs = 100;
/** An interval counts as overloaded if this many times more calls joined the queue than left it to be served. */
const excess = 1.3;
/**
 * Three overloaded intervals in a row distinguish overload from a burst, which arrives within one. The count can rise
 * to `strikesMax`, so that the state does not flap.
 */
const strikesOverloaded = 3;
const strikesMax = 6;
const forgetAfterMs = 1_000;
/** Under overload, a call may wait in a queue for a fraction of its timeout within these bounds. */
const overloadedWaitShare = { min: 1 / 40, max: 1 / 20 };

/**
 * Decides how long a non-blocking call may wait in one queue, in the client or on a node. A burst may use nearly all of its timeout.
 * A queue that keeps growing will not drain, and would only make every call late, so it is kept short (as in CoDel, RFC 8289).
 */
export class ShedPolicy {
  #arrived = 0;
  #served = 0;
  #sinceMs = Number.NEGATIVE_INFINITY;
  #strikes = 0;
  #servedPerMs = 0;
  /** The smoothed time from leaving the queue to the response. */
  #serviceMs = 0;

  arrived(): void {
    this.#arrived++;
  }

  served(): void {
    this.#served++;
  }

  responded(serviceMs: number): void {
    this.#serviceMs += (serviceMs - this.#serviceMs) / 16;
  }

  /** Call it before serving the queue. */
  update(nowMs: number): void {
    const elapsedMs = nowMs - this.#sinceMs;
    if (elapsedMs < intervalMs) return;
    if (elapsedMs > forgetAfterMs) this.#strikes = 0;
    // A queue that does not move at all is waiting for an election or a disk. It may drain afterwards, so it earns no
    // strike.
    else if (this.#served > 0) {
      const change = this.#arrived > excess * this.#served ? 1 : -1;
      this.#strikes = Math.max(0, Math.min(strikesMax, this.#strikes + change));
      this.#servedPerMs = this.#served / elapsedMs;
    }
    this.#arrived = 0;
    this.#served = 0;
    this.#sinceMs = nowMs;
  }

  /** True if a call that joined a queue of this length would only be rejected later, at a higher cost. */
  rejectsOnArrival(length: number, timeoutMs: number): boolean {
    return this.#strikes >= strikesOverloaded && length > this.#servedPerMs * this.#overloadedWaitMs(timeoutMs);
  }

  rejects(waitedMs: number, timeoutMs: number): boolean {
    if (this.#strikes >= strikesOverloaded) return waitedMs > this.#overloadedWaitMs(timeoutMs);
    // The cap lets some calls through after a slow period, and their responses correct the estimate.
    return waitedMs + Math.min(this.#serviceMs, timeoutMs / 2) > timeoutMs;
  }

  /** Calls complete in batches, about two in each service time. A shorter queue could not fill the next batch. */
  #overloadedWaitMs(timeoutMs: number): number {
    const { min, max } = overloadedWaitShare;
    return Math.max(min * timeoutMs, Math.min(this.#serviceMs / 2, max * timeoutMs));
  }
}
