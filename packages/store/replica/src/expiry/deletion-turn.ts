import type { ReplicaContext } from '../group/replica-context.ts';
import type { IndexedKey } from '../state/expiry/expiry-index.ts';

/** The time that each region has to delete expired values, before the next one by name takes over. */
const turnMsMax = 10_000;
/** With a short retention, a turn still covers the time that reports and the first deletes take between regions. */
const turnMsMin = 2_000;

/**
 * Decides whether this region deletes the expired values that every region could delete, so that usually only one of them writes
 * each tombstone. The first region by name always does. Each other one gives the others one turn for each region before it, in
 * which they must delete its oldest such value. Other deletes do not count, because a region with a wrong clock deletes in
 * another order. The wait starts when it finds that value, because after an outage all regions find old ones at once.
 */
export class DeletionTurn {
  readonly #replica: ReplicaContext;
  /** Since when deletable values have waited without progress by another region, or null if none wait. */
  #waitingSinceMs: number | null = null;
  /** The index's `deletedElsewhereCount` at the last check. */
  #deletedCount = 0;
  /** The name of the oldest deletable value at the last check. */
  #oldest = '';

  constructor(replica: ReplicaContext) {
    this.#replica = replica;
  }

  /** Call it when no value is deletable, and after an election. */
  reset(): void {
    this.#waitingSinceMs = null;
  }

  /** Call it while values are deletable, with the first of them. */
  isDue({ name }: IndexedKey): boolean {
    const { state, nodeContext } = this.#replica;
    const { now, options } = nodeContext;
    const { deletedElsewhereCount } = state.values.expiry;
    const hasProgressed = deletedElsewhereCount !== this.#deletedCount && name !== this.#oldest;
    if (this.#waitingSinceMs === null || hasProgressed) this.#waitingSinceMs = now.monoMs;
    this.#oldest = name;
    this.#deletedCount = deletedElsewhereCount;
    const earlierCount = state.regions.activeRegions().filter(({ region }) => region < options.region).length;
    const turnMs = Math.min(turnMsMax, turnMsMin + options.timing.tombstoneKeepMs);
    return now.monoMs - this.#waitingSinceMs >= earlierCount * turnMs;
  }
}
