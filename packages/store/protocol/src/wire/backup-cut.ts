/** What a partition did between the start and the end of a backup's recording. Numbers are indexes in its log. */
export interface PartitionHistory {
  readonly partition: number;
  /** The last entry in the storage view that the backup reads. */
  readonly applied: number;
  /** Its cross-partition transactions. An index is null if that step lies outside the recording. */
  readonly transactions: readonly {
    readonly name: string;
    readonly voted: number | null;
    readonly committed: number | null;
  }[];
}

/** A backup holds a partition as of the entry `upTo`, plus the transactions `completed`, which held their keys at that entry. */
export interface CutPoint {
  readonly partition: number;
  readonly upTo: number;
  readonly completed: readonly string[];
}

/**
 * Returns the earliest point in each partition, at or after its storage view, at which every transaction is either
 * fully included or fully excluded. If one partition has committed a transaction, the others advance to their votes on
 * it, so that the backup also contains whatever it read or overwrote. Advancing may include further transactions. All
 * of them were decided before the last view was opened, so recordings that end with a later consistent read contain
 * them.
 */
export function consistentCut(histories: readonly PartitionHistory[]): CutPoint[] {
  const included = new Set<string>();
  const points = histories.map(({ partition, applied, transactions }) => ({ partition, upTo: applied, transactions }));
  for (let before = -1; before !== included.size;) {
    before = included.size;
    for (const point of points) {
      for (const { name, voted } of point.transactions)
        if (voted !== null && included.has(name)) point.upTo = Math.max(point.upTo, voted);
      for (const { name, committed } of point.transactions)
        if (committed !== null && committed <= point.upTo) included.add(name);
    }
  }
  return points.map(({ partition, upTo, transactions }) => ({
    partition,
    upTo,
    completed: transactions
      .filter(({ name, committed }) => included.has(name) && committed !== null && committed > upTo)
      .map(({ name }) => name),
  }));
}
