import { channel } from 'node:diagnostics_channel';
import { messageOf } from '@skerry/base';
import { StorageFailedError } from '@skerry/replica';

/** The encoded form of one submitted batch. */
export interface Submitted {
  readonly bytes: number;
  readonly keys: readonly unknown[];
}

export interface GroupCommitOptions<B extends Submitted> {
  /**
   * Writes the batches in order as one transaction, and resolves once it is synced. If it rejects, nothing was written.
   */
  readonly commit: (group: readonly B[]) => Promise<void>;
  /** Whether a commit failed only because the disk is full, so that it can be retried. */
  readonly isOutOfSpace: (error: unknown, group: GroupSize) => boolean;
  /** A cheap check before each commit of whether the disk has enough free space for a group of this size. */
  readonly mayFit: (group: GroupSize) => boolean;
  /** Called with true when a group starts waiting for disk space, and with false when it has been committed. */
  readonly onStalled: (stalled: boolean) => void;
  readonly limits: GroupCommitLimits;
}

export interface GroupSize {
  /** The total size of the keys and values. */
  readonly bytes: number;
  readonly records: number;
}

export interface GroupCommitLimits {
  /** The size limit of one transaction. A larger submit gets a transaction of its own. */
  readonly groupBytesMax: number;
  /** The delay before the first retry on a full disk. It doubles with each retry, up to `retryMsMax`. */
  readonly retryMsMin: number;
  readonly retryMsMax: number;
}

export const defaultGroupCommitLimits: GroupCommitLimits = {
  groupBytesMax: 8 * 1_024 * 1_024,
  retryMsMin: 50,
  retryMsMax: 1_000,
};

export interface GroupCommitStats {
  readonly syncCount: number;
  /** Duration of the last transaction: writing, commit and sync. */
  readonly lastSyncMs: number;
  /** Bytes of keys and values that were committed. */
  readonly bytesWritten: number;
  readonly batchesWaiting: number;
}

/**
 * Published on {@link commitChannel} for each committed transaction. Times come from `performance.now()`, so that a
 * subscriber can correlate them with other events in the process.
 */
export interface CommitMessage {
  readonly startMs: number;
  readonly endMs: number;
  readonly bytes: number;
  readonly records: number;
}

/** The name of a Node diagnostics channel. It has no cost unless there is a subscriber. */
export const commitChannel = 'skerry:storage:commit';
const commits = channel(commitChannel);

interface Waiting<B> {
  readonly batch: B;
  readonly submittedMs: number;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

/**
 * Implements group commit. One transaction runs at a time, and the batches submitted meanwhile form the next one.
 * Transactions must not overlap: if the first failed on a full disk, the second could succeed and commit out of order.
 */
export class GroupCommit<B extends Submitted> {
  readonly #options: GroupCommitOptions<B>;
  /** The uncommitted batches in submission order, including those of the running transaction. */
  #waiting: Waiting<B>[] = [];
  /** The commit loop, which settles when the queue is empty. Null while idle. */
  #running: Promise<void> | null = null;
  /** True from when a commit finds the disk full until a commit succeeds. */
  #stalled = false;
  #closing = false;
  #failure: StorageFailedError | null = null;
  #endBackOff: (() => void) | null = null;
  #syncCount = 0;
  #lastSyncMs = 0;
  #bytesWritten = 0;

  constructor(options: GroupCommitOptions<B>) {
    this.#options = options;
  }

  submit(batch: B): Promise<void> {
    if (this.#failure !== null) return Promise.reject(this.#failure);
    if (this.#closing) return Promise.reject(new StorageFailedError('the storage is closed'));
    return new Promise((resolve, reject) => {
      this.#waiting.push({ batch, submittedMs: performance.now(), resolve, reject });
      this.#running ??= this.#run();
    });
  }

  /** Returns how long the oldest uncommitted submit has been waiting, or 0 if there is none. */
  pendingForMs(): number {
    const oldest = this.#waiting[0];
    return oldest === undefined ? 0 : performance.now() - oldest.submittedMs;
  }

  stats(): GroupCommitStats {
    return {
      syncCount: this.#syncCount,
      lastSyncMs: this.#lastSyncMs,
      bytesWritten: this.#bytesWritten,
      batchesWaiting: this.#waiting.length,
    };
  }

  /** Ends the backoff after a full disk, so that the commit is retried immediately. */
  retryNow(): void {
    this.#endBackOff?.();
  }

  /**
   * Commits the pending batches and rejects new ones. If the disk is full, they get one more attempt and are then
   * rejected.
   */
  async close(): Promise<void> {
    this.#closing = true;
    this.retryNow();
    await this.#running;
  }

  async #run(): Promise<void> {
    await Promise.resolve(); // The await above lets the caller's synchronous code add more batches to the same transaction.
    let retryMs = this.#options.limits.retryMsMin;
    while (this.#waiting.length > 0) {
      const group = this.#groupThatFits();
      const outOfSpace = group === null || (await this.#tryCommit(group));
      if (!outOfSpace) {
        retryMs = this.#options.limits.retryMsMin;
        continue;
      }
      this.#setStalled(true);
      if (this.#closing) this.#fail(new StorageFailedError('the storage was closed while the disk was full'));
      else await this.#pause(retryMs);
      retryMs = Math.min(retryMs * 2, this.#options.limits.retryMsMax);
    }
    this.#running = null;
  }

  /** Returns the next group that fits on the disk, or null if not even the first batch fits. */
  #groupThatFits(): readonly B[] | null {
    const group = this.#takeGroup();
    if (this.#options.mayFit(sizeOf(group))) return group;
    const first = group.slice(0, 1);
    return group.length > 1 && this.#options.mayFit(sizeOf(first)) ? first : null;
  }

  /**
   * Selects the batches of the next transaction, which stay queued until it settles. After a full disk, it selects only
   * one batch, because that is the most likely to fit.
   */
  #takeGroup(): readonly B[] {
    const group: B[] = [];
    let bytes = 0;
    for (const { batch } of this.#waiting) {
      if (group.length > 0 && (this.#stalled || bytes + batch.bytes > this.#options.limits.groupBytesMax)) break;
      group.push(batch);
      bytes += batch.bytes;
    }
    return group;
  }

  /** Returns true if the group has to be tried again when there is space. Any other failure is final. */
  async #tryCommit(group: readonly B[]): Promise<boolean> {
    const size = sizeOf(group);
    const startedMs = performance.now();
    try {
      await this.#options.commit(group);
    } catch (error) {
      if (this.#options.isOutOfSpace(error, size)) return true;
      this.#fail(new StorageFailedError(`commit failed: ${messageOf(error)}`, { cause: error }));
      return false;
    }
    const endMs = performance.now();
    this.#lastSyncMs = endMs - startedMs;
    if (commits.hasSubscribers) commits.publish({ startMs: startedMs, endMs, ...size } satisfies CommitMessage);
    this.#syncCount += 1;
    this.#bytesWritten += size.bytes;
    const durable = this.#waiting.splice(0, group.length);
    this.#setStalled(false);
    for (const { resolve } of durable) resolve();
    return false;
  }

  #setStalled(stalled: boolean): void {
    if (this.#stalled === stalled) return;
    this.#stalled = stalled;
    this.#options.onStalled(stalled);
  }

  /** Waits for `delayMs`, or until {@link retryNow} is called. */
  async #pause(delayMs: number): Promise<void> {
    await new Promise<void>((resolve) => {
      const timer = setTimeout(resolve, delayMs);
      timer.unref();
      this.#endBackOff = () => {
        clearTimeout(timer);
        resolve();
      };
    });
    this.#endBackOff = null;
  }

  #fail(failure: StorageFailedError): void {
    this.#failure = failure;
    const lost = this.#waiting;
    this.#waiting = [];
    for (const { reject } of lost) reject(failure);
  }
}

function sizeOf(group: readonly Submitted[]): GroupSize {
  let bytes = 0;
  let records = 0;
  for (const batch of group) {
    bytes += batch.bytes;
    records += batch.keys.length;
  }
  return { bytes, records };
}
