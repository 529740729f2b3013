import type { ControlOperation, Operation } from '@skerry/api';

/** The credit of a queue until the node grants one. Nodes of 0.2 never do. */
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
    case 'program':
      return operation.consistent ? firstPartitionQueue + (partition ?? 0) : localQueue;
    case 'swap':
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
      // A request that waits says nothing about the node's load.
      if (operation.waitAbove !== undefined) return null;
      // A renewal of a Consul session includes this read of one lease.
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

/** A late renewal loses a lock, so renewals are never queued or rejected for load. */
export function isRenewal({ kind }: Operation | ControlOperation): boolean {
  return kind === 'leaseKeepAlive' || kind === 'renewLeases';
}

const intervalMs = 100;
/** An interval counts as overloaded if this many times more calls joined the queue than left it to be served. */
const excess = 1.3;
/** Three intervals in a row tell overload from a burst, which arrives in one. The higher cap keeps the state from flapping. */
const strikesOverloaded = 3;
const strikesMax = 6;
const forgetAfterMs = 1_000;
/** Under overload a call may wait in a queue for this part of its timeout. */
const overloadedWaitShare = 1 / 40;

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
    // A queue that does not move at all waits for an election or a disk, and may well drain afterwards.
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
    return this.#strikes >= strikesOverloaded && length > this.#servedPerMs * timeoutMs * overloadedWaitShare;
  }

  rejects(waitedMs: number, timeoutMs: number): boolean {
    if (this.#strikes >= strikesOverloaded) return waitedMs > timeoutMs * overloadedWaitShare;
    // The cap lets some calls through after a slow period, and their responses correct the estimate.
    return waitedMs + Math.min(this.#serviceMs, timeoutMs / 2) > timeoutMs;
  }
}
