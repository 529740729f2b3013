import { Fifo } from '@skerry/base';
import { Batcher, batchPolicies } from '../node/batcher.ts';

/** The longest wait, as a multiple of the average commit latency. */
const commitLatenciesMax = 3;
/** The longest wait of a leader that has CPU time to spare. Its commits are slow only if a disk is, which larger entries do not cure. */
const unstarvedWaitMsMax = 10;
/** The weight of each new sample in the moving average of the commit latency. */
const commitMsWeight = 1 / 8;
/** The fraction by which the peak number of open operations decays with each entry. */
const peakDecay = 1 / 16;

interface ProposedEntry {
  readonly index: number;
  readonly operations: number;
  readonly sinceMs: number;
}

/**
 * Decides whether the leader should wait for more writes before it proposes an entry (adaptive batching). Every entry
 * costs turns, messages and syncs on all nodes, whatever its size. When many operations are open concurrently, the next
 * entry therefore waits for up to three times the commit latency, which is short on lightly loaded machines.
 * This matches the other limit of `Batcher`, three quarters of the open operations: at arrival rate r and commit
 * latency w, r(3w + w) operations are open, and three quarters of them arrive in 3w.
 */
export class ProposalBatching {
  readonly #proposed: Fifo<ProposedEntry> = new Fifo();
  /** The number of operations that this node has proposed but not yet applied. */
  #inFlightCount = 0;
  /** The peak number of open operations, whether queued or proposed. It decays slowly. */
  #openPeak = 0;
  /** The moving average of the time from proposing an entry to applying it. */
  #commitMs = 0;
  readonly #batcher: Batcher = new Batcher(batchPolicies.entry);

  recordProposal(index: number, operations: number, nowMs: number): void {
    this.#proposed.push({ index, operations, sinceMs: nowMs });
    this.#inFlightCount += operations;
    this.#openPeak -= this.#openPeak * peakDecay;
    this.#batcher.recordSend(nowMs);
  }

  /**
   * Records that this node applied the entry at `index`. Returns its commit latency, or null if this node did not
   * propose it.
   */
  recordApplied(index: number, nowMs: number): number | null {
    let tookMs: number | null = null;
    for (
      let first = this.#proposed.peek();
      first !== undefined && first.index <= index;
      first = this.#proposed.peek()
    ) {
      if (first.index === index) {
        tookMs = nowMs - first.sinceMs;
        this.#commitMs += (tookMs - this.#commitMs) * commitMsWeight;
      }
      this.#inFlightCount -= first.operations;
      this.#proposed.shift();
    }
    return tookMs;
  }

  /** Called when leadership begins or ends, because the outcome of entries proposed earlier will not be reported. */
  reset(): void {
    this.#proposed.clear();
    this.#inFlightCount = 0;
    this.#openPeak = 0;
  }

  /** True if the queued operations, of which there are `operations`, should wait for more. */
  isWorthWaiting(operations: number, nowMs: number, isStarved: boolean = false): boolean {
    this.#openPeak = Math.max(this.#openPeak, operations + this.#inFlightCount);
    const waitMs = Math.min(commitLatenciesMax * this.#commitMs, isStarved ? Infinity : unstarvedWaitMsMax);
    return this.#batcher.shouldWait(nowMs, { count: operations, openCount: this.#openPeak, waitMs });
  }
}
