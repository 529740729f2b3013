import type { ReplicaId } from '@skerry/base';
import type { ReplicaContext } from '../../group/replica-context.ts';
import { Batcher, batchPolicies, type BatchPolicy } from '../../node/batcher.ts';

/**
 * Decides when the entries of this region's own log may leave the leader. A steady stream leaves in batches, which are the same
 * for all regions. The first entry after a pause leaves immediately, and so does all that a call waits for.
 */
export class LogBatches {
  readonly #replica: ReplicaContext;
  readonly #batcher: Batcher;
  #origin: ReplicaId | null = null;
  /** The entries of that log up to this one no longer wait. */
  #released = 0;
  #isAwaited = false;

  constructor(replica: ReplicaContext, policy: BatchPolicy = batchPolicies.toRegion) {
    this.#replica = replica;
    this.#batcher = new Batcher(policy);
  }

  /** A call waits for the entries that the log has by the next {@link release}. */
  hurry(): void {
    this.#isAwaited = true;
  }

  /** Ends the batch if it is due, and returns the last entry that may be sent. `waitMs` lowers the policy's wait. */
  release(waitMs: number = Number.POSITIVE_INFINITY): number {
    const { state, nodeContext } = this.#replica;
    const { origin, origins } = state.header;
    const { monoMs } = nodeContext.now;
    const applied = origins.get(origin)?.applied ?? 0;
    const count = applied - (origin === this.#origin ? this.#released : 0);
    if (!this.#isAwaited && count > 0 && this.#batcher.shouldWait(monoMs, { count, waitMs })) return applied - count;
    // The caller's next write is probably awaited too, and its request for positions arrives only after its commit.
    if (this.#isAwaited) this.#batcher.skipNextWait();
    else if (count > 0) this.#batcher.recordSend(monoMs);
    this.#isAwaited = false;
    this.#origin = origin;
    return (this.#released = applied);
  }
}
