import { inTransitBytesMax, type Room } from './room.ts';

interface LogLimits {
  readonly logKeepEntries: number;
  readonly logKeepBytes: number;
}

/** The progress of one partition. */
export interface PartitionProgress {
  /** The entries after `changedIndex` have only renewed leases. */
  readonly state: { readonly applied: number; readonly changedIndex: number };
  /** The applied index of the saved state. The log cannot be compacted beyond it. */
  readonly appliedDurable: number;
  /** A restart replays the log up to `storedCommit`. The entries up to `compactionTarget` exceed the log's limits. */
  readonly log: { readonly storedCommit: number; compactionTarget(limits: LogLimits): number };
}

/** The applied state that has not been saved. */
export interface UnsavedState {
  readonly deferredCount: number;
  /** The number of bytes that a save would write. */
  readonly deferredBytes: number;
  /** This includes overwritten values, so it measures what a restart would replay. */
  readonly changedBytes: number;
  /** The history that was stored ahead of the save. The deleted values and trimmed chunks that make room for it go only with the save. */
  readonly earlyBytes?: number;
  readonly durableSource?: Room;
}

/** These two bound the pause that a save causes. Log appends wait for it, and for a new journal file if it fills most of one. */
const recordsMax = 16_384;
const bytesMax = 4 * 1_024 * 1_024;
/** These two bound the replay at a restart. */
const changedBytesMax = 16 * 1_024 * 1_024;
const ageMsMax = 2_000;
/** A restart restores everything that was applied two checks before the crash, which is less than 200 ms. */
const checkEveryMs = 80;

/**
 * Decides when applied state goes to storage. The Raft log is its write-ahead log: under load, each append also stores the commit
 * index, so a restart can replay everything and saves can be rare. A key that changes often is then written once per save. When
 * appends stop, the stored commit index falls behind, and the state is saved instead.
 */
export class SaveSchedule {
  /**
   * Scales the limits per node. Replicas apply the same entries, and different limits keep them from pausing together,
   * so a majority keeps committing.
   */
  readonly #scale: number;
  readonly #limits: LogLimits;
  #savedMs: number;
  #checkedMs: number;
  /** The applied index of each partition at the last check. */
  #appliedAtCheck: readonly number[] = [];

  constructor({ replica, limits }: { readonly replica: number; readonly limits: LogLimits }, nowMs: number) {
    this.#limits = limits;
    this.#scale = 1 - (replica % 64) / 400;
    this.#savedMs = nowMs;
    this.#checkedMs = nowMs;
  }

  shouldSave(nowMs: number, unsaved: UnsavedState, replicas: readonly PartitionProgress[]): boolean {
    const { deferredCount, deferredBytes, changedBytes, earlyBytes = 0 } = unsaved;
    if (deferredCount === 0) return false;
    const fill = Math.max(deferredCount / recordsMax, deferredBytes / bytesMax, changedBytes / changedBytesMax);
    const roomBytes = inTransitBytesMax(unsaved.durableSource ?? {});
    if (fill >= this.#scale || deferredBytes + earlyBytes >= this.#scale * roomBytes) return true;
    if (nowMs - this.#checkedMs < checkEveryMs) return false;
    const wasIdle = nowMs - this.#checkedMs >= 2 * checkEveryMs;
    const isOld = nowMs - this.#savedMs >= this.#scale * ageMsMax;
    if (isOld || replicas.some(({ log, appliedDurable }) => log.compactionTarget(this.#limits) > appliedDurable))
      return true;
    if (hasOnlyUnsavedRenewals(replicas)) return false;
    if (wasIdle) return true;
    const checked = this.#appliedAtCheck;
    const isBusy = replicas.some(({ state }, id) => state.applied !== checked[id]);
    const isReplayable = replicas.every(
      ({ log, appliedDurable }, id) => Math.max(log.storedCommit, appliedDurable) >= (checked[id] ?? 0),
    );
    this.#recordCheck(nowMs, replicas);
    return !isBusy || !isReplayable;
  }

  recordSave(nowMs: number): void {
    this.#savedMs = nowMs;
    this.#recordCheck(nowMs, []);
  }

  #recordCheck(nowMs: number, replicas: readonly PartitionProgress[]): void {
    this.#checkedMs = nowMs;
    this.#appliedAtCheck = replicas.map(({ state }) => state.applied);
  }
}

/** A restart need not restore renewals at once, because they change no key. A save after each would double a fleet's syncs. */
function hasOnlyUnsavedRenewals(replicas: readonly PartitionProgress[]): boolean {
  return (
    replicas.some(({ state, appliedDurable }) => state.applied > appliedDurable) &&
    replicas.every(({ state, appliedDurable }) => state.changedIndex <= appliedDurable)
  );
}
