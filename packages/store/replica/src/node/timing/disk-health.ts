import type { NodeId } from '@skerry/base';
import type { Notice } from '../../messages/notice.ts';
import type { Now, NodeTiming } from '../core-api.ts';

/** The parts of `NodeContext` that `DiskHealth` uses. */
interface DiskContext {
  readonly options: { readonly node: NodeId; readonly timing: NodeTiming };
  readonly now: Now;
  readonly runningTime: { readonly ms: number };
  readonly connected: Iterable<NodeId>;
  readonly send: (to: NodeId, message: Notice) => void;
}

const reportEveryMs = 1_000;
/** A peer's disk counts as slow for this long after its last report, so that intermittent stalls do not move leaders back and forth. */
const reportTtlMs = 15_000;
/** A message may wait for the write in progress and then for its own, and the durations vary. */
const syncsPerStep = 3;
/** A disk that hangs for good must not suspend a timeout for good. */
const allowanceMsMax = 120_000;
/**
 * A stall counts in full if the process was running for this share of it, which leaves enough turns to notice a completed
 * write. Otherwise each long turn of a busy leader would postpone the failover from its hung disk.
 */
const runningShareMin = 2 / 3;

/**
 * Times this node's disk writes, and knows which peers have a slow disk. A disk is *slow* if its current or its last
 * write has taken more than `storageStallMs`. Only a node with a slow disk sends reports.
 */
export class DiskHealth {
  /** The number of storage batches that have become durable. It tells one stall from the next. */
  completedCount = 0;
  readonly #nodeContext: DiskContext;
  /** The storage batches that are not durable yet, oldest first. `sinceMs` and `#completedAtMs` are running time. */
  readonly #batches: { readonly id: number; readonly sinceMs: number }[] = [];
  readonly #reports: Map<NodeId, { readonly syncMs: number; readonly atMs: number }> = new Map();
  #completedAtMs = 0;
  /** The monotonic time at which the current stall began. */
  #stalledAtMs = 0;
  #lastSyncMs = 0;
  #reportedAtMs = Number.NEGATIVE_INFINITY;

  constructor(nodeContext: DiskContext) {
    this.#nodeContext = nodeContext;
  }

  get isWriting(): boolean {
    return this.#batches.length > 0;
  }

  /** How long writes have been waiting without any of them completing. A disk that lags under load still completes some. */
  get stalledMs(): number {
    const oldest = this.#batches[0];
    if (oldest === undefined) return 0;
    const { now, runningTime } = this.#nodeContext;
    const runningMs = runningTime.ms - Math.max(oldest.sinceMs, this.#completedAtMs);
    return Math.min(now.monoMs - this.#stalledAtMs, runningMs / runningShareMin);
  }

  /** The duration of the current or the last write if this node's disk is slow, and otherwise 0. */
  get slowSyncMs(): number {
    const syncMs = Math.max(this.stalledMs, this.#lastSyncMs);
    return syncMs > this.#nodeContext.options.timing.storageStallMs ? syncMs : 0;
  }

  isSlow(node: NodeId): boolean {
    return this.#slowSyncMsOf(node) > 0;
  }

  /** The time to add to a timeout that waits for a disk write on `node`. It is 0 unless that disk is slow. */
  allowanceMs(node: NodeId): number {
    return Math.min(syncsPerStep * this.#slowSyncMsOf(node), allowanceMsMax);
  }

  onSubmitted(id: number): void {
    if (!this.isWriting) this.#stalledAtMs = this.#nodeContext.now.monoMs;
    this.#batches.push({ id, sinceMs: this.#nodeContext.runningTime.ms });
  }

  /** Batch `id` and all before it are durable. */
  onDurable(id: number): void {
    const { now, options, runningTime } = this.#nodeContext;
    const { stalledMs } = this;
    // The batches of one sync are reported one by one, and only the first of them shows its duration.
    const isSameSync = (this.#batches[0]?.sinceMs ?? 0) < this.#completedAtMs && stalledMs < options.timing.tickMs;
    if (!isSameSync) this.#lastSyncMs = stalledMs;
    while ((this.#batches[0]?.id ?? Number.POSITIVE_INFINITY) <= id) this.#batches.shift();
    this.#completedAtMs = runningTime.ms;
    this.#stalledAtMs = now.monoMs;
    this.completedCount++;
  }

  tick(): void {
    const { now, connected } = this.#nodeContext;
    const slowSyncMs = Math.ceil(this.slowSyncMs);
    if (slowSyncMs === 0 || now.monoMs - this.#reportedAtMs < reportEveryMs) return;
    this.#reportedAtMs = now.monoMs;
    for (const peer of connected) this.#nodeContext.send(peer, { kind: 'slowDisk', syncMs: slowSyncMs });
  }

  recordSlowPeer(node: NodeId, syncMs: number): void {
    this.#reports.set(node, { syncMs, atMs: this.#nodeContext.now.monoMs });
  }

  peerDown(node: NodeId): void {
    this.#reports.delete(node);
  }

  #slowSyncMsOf(node: NodeId): number {
    const { now, options } = this.#nodeContext;
    if (node === options.node) return this.slowSyncMs;
    const report = this.#reports.get(node);
    return report !== undefined && now.monoMs - report.atMs < reportTtlMs ? report.syncMs : 0;
  }
}
