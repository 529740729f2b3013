import type { NodeId } from '@skerry/base';
import { Inflights } from './inflights.ts';
import type { LogIndex, ProgressState } from './types.ts';

export interface ProgressOptions {
  readonly next: LogIndex;
  readonly tick: number;
  readonly inflightAppendsMax: number;
  readonly inflightBytesMax: number;
}

/** What a leader knows about one other member. Invariant: match < next. */
export class Progress {
  readonly id: NodeId;
  /**
   * The last index at which the member's log is known to be durable and equal to the leader's (matchIndex in section
   * 5.3). It never decreases.
   */
  match: LogIndex = 0 as LogIndex;
  /**
   * The index of the next entry to send (nextIndex). In `replicate`, it is ahead of `match` by the entries in flight.
   */
  next: LogIndex;
  state: ProgressState = 'probe';
  /** In `probe`: an append is in flight, and the leader sends no other until it or a heartbeat gets a response. */
  paused = false;
  /**
   * In `probe`: entries were sent, so further appends are empty until those get a response. Heartbeats overtake entries
   * on a slow link, and resending the same entries after each heartbeat would saturate it.
   */
  probed = false;
  /** An append must be sent even if it is empty, to find where the logs match or to detect a lost append. */
  probeDue = true;
  /** The highest commit index that the member can learn from the messages already sent to it. */
  commitSent: LogIndex = 0 as LogIndex;
  /** In `snapshot`: the index of the snapshot that is being sent. */
  snapshotIndex: LogIndex = 0 as LogIndex;
  /** The tick at which the leader last heard from the member. Initially, the tick at which this object was created. */
  contactTick: number;
  /** The newest ReadIndex round that the member has acknowledged. */
  roundAcked = 0;
  readonly inflights: Inflights;

  constructor(id: NodeId, options: ProgressOptions) {
    this.id = id;
    this.next = options.next;
    this.contactTick = options.tick;
    this.inflights = new Inflights(options.inflightAppendsMax, options.inflightBytesMax);
  }

  becomeProbe(next: LogIndex): void {
    this.state = 'probe';
    this.next = next > this.match ? next : ((this.match + 1) as LogIndex);
    this.paused = false;
    this.probed = false;
    this.probeDue = true;
    this.commitSent = 0 as LogIndex;
    this.inflights.clear();
  }

  becomeReplicate(): void {
    this.state = 'replicate';
    this.next = (this.match + 1) as LogIndex;
    this.paused = false;
    this.probed = false;
    this.probeDue = false;
    this.commitSent = 0 as LogIndex;
    this.inflights.clear();
  }

  becomeSnapshot(index: LogIndex): void {
    this.state = 'snapshot';
    this.snapshotIndex = index;
    this.next = (index + 1) as LogIndex;
    this.paused = false;
    this.probed = false;
    this.probeDue = false;
    this.inflights.clear();
  }

  /** Records that the member accepted the log up to `index`. Returns false if `match` was already that high. */
  accepted(index: LogIndex): boolean {
    if (index <= this.match) return false;
    this.match = index;
    if (this.next <= index) this.next = (index + 1) as LogIndex;
    return true;
  }

  /**
   * Handles the rejection of an append whose `prevIndex` was `rejected`. The logs may match at `hint`. Returns false if
   * the response is stale: responses can be reordered, and every in-flight append that follows a lost one is rejected
   * separately.
   */
  rejected(rejected: LogIndex, hint: LogIndex): boolean {
    switch (this.state) {
      case 'snapshot':
        return false;
      case 'replicate':
        if (rejected <= this.match || rejected >= this.next) return false;
        this.becomeProbe((this.match + 1) as LogIndex);
        return true;
      case 'probe':
        if (rejected !== this.next - 1 || rejected <= this.match) return false;
        this.becomeProbe(Math.min(rejected, hint + 1) as LogIndex);
        return true;
    }
  }
}
