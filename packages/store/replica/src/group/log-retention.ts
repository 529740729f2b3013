import type { NodeId } from '@skerry/base';
import type { Status } from '@skerry/raft';
import type { NodeContext } from '../node/node-context.ts';
import type { StoredLog } from './stored-log.ts';

/** The log may grow to this multiple of `logKeepBytes` for a follower that is catching up. */
const heldBytesFactor = 16;
/** A node with a full disk keeps only this share of the log. The watch feed shrinks with it. */
const fullDiskShare = 1 / 16;
const stallTimeoutMs = 10_000;
/** Bounds the pause of one compaction when a long hold ends. */
const stepEntriesMax = 16_384;

interface Hold {
  /** The follower needs the entries after this index. */
  index: number;
  progressMs: number;
}

/**
 * Decides how far the log may be compacted. A follower that receives a snapshot needs the entries committed since. Without a hold, a
 * busy leader would drop them during the transfer, and send one snapshot after another without end.
 */
export class LogRetention {
  readonly #nodeContext: NodeContext;
  readonly #log: StoredLog;
  readonly #holds: Map<NodeId, Hold> = new Map();

  constructor(nodeContext: NodeContext, log: StoredLog) {
    this.#nodeContext = nodeContext;
    this.#log = log;
  }

  /** The transfer of a snapshot at `index` has started or advanced. */
  retainFor(follower: NodeId, index: number): void {
    this.#holds.set(follower, { index, progressMs: this.#nodeContext.runningTime.ms });
  }

  /** The last entry that may be dropped now. Ends the holds of followers that have caught up, stalled or left. */
  compactableIndex(raft: { status(): Status }): number {
    const { options, runningTime, disks } = this.#nodeContext;
    const surplusEnd = Math.max(this.#log.compactionTarget(options.limits), this.#targetForSpace(raft));
    let end = Math.min(surplusEnd, this.#log.firstIndex() + stepEntriesMax);
    if (this.#holds.size === 0) return end;
    if (this.#log.bytes > heldBytesFactor * options.limits.logKeepBytes) this.#holds.clear();
    const { peers } = raft.status();
    for (const [follower, { index, progressMs }] of this.#holds) {
      const match = peers.find(({ id }) => id === follower)?.match;
      const isStalled = runningTime.ms - progressMs > stallTimeoutMs + disks.allowanceMs(follower);
      if (match === undefined || match >= Math.max(index, surplusEnd) || isStalled) {
        this.#holds.delete(follower);
        continue;
      }
      if (match > index) this.retainFor(follower, match);
      end = Math.min(end, Math.max(index, match));
    }
    return end;
  }

  /** The last entry that a full disk gives up. A leader keeps what its followers lack, because a snapshot needs far more of their space. */
  #targetForSpace(raft: { status(): Status }): number {
    const { storageFull, storageStalled, options } = this.#nodeContext;
    if (!storageFull || storageStalled) return 0;
    const target = this.#log.compactionTarget({
      logKeepEntries: Math.ceil(options.limits.logKeepEntries * fullDiskShare),
      logKeepBytes: options.limits.logKeepBytes * fullDiskShare,
    });
    if (target === 0) return 0;
    const { role, peers } = raft.status();
    const followers = role === 'leader' ? peers.filter(({ id }) => this.#nodeContext.connected.has(id)) : [];
    return Math.min(target, ...followers.map(({ match }) => match));
  }
}
