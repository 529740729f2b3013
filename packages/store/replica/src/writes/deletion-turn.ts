import type { ReplicaContext } from '../group/replica-context.ts';

/** The time that each region has to delete expired values, before the next one by name takes over. */
const turnMsMax = 10_000;
/** With a short retention, a turn still covers the time that reports and the first deletes take between regions. */
const turnMsMin = 2_000;

/**
 * Decides whether this region deletes the expired values that every region could delete, so that usually only one of them writes
 * each tombstone. The first region by name always does. Each other one waits until no delete has arrived for one turn for
 * each region before it. The wait starts when it finds such values, because after an outage all regions find old ones at once.
 */
export class DeletionTurn {
  readonly #replica: ReplicaContext;
  /** Since when deletable values have waited without a delete from another region, or null if none wait. */
  #waitingSinceMs: number | null = null;
  /** The index's `deletedElsewhereCount` at the last check. */
  #deletedCount = 0;

  constructor(replica: ReplicaContext) {
    this.#replica = replica;
  }

  /** Call it when no value is deletable, and after an election. */
  reset(): void {
    this.#waitingSinceMs = null;
  }

  /** Call it while values are deletable. */
  isDue(): boolean {
    const { state, nodeContext } = this.#replica;
    const { now, options } = nodeContext;
    const { deletedElsewhereCount } = state.values.expiry;
    if (this.#waitingSinceMs === null || deletedElsewhereCount !== this.#deletedCount)
      this.#waitingSinceMs = now.monoMs;
    this.#deletedCount = deletedElsewhereCount;
    const earlierCount = state.regions.activeRegions().filter(({ region }) => region < options.region).length;
    const turnMs = Math.min(turnMsMax, turnMsMin + options.timing.tombstoneKeepMs);
    return now.monoMs - this.#waitingSinceMs >= earlierCount * turnMs;
  }
}
