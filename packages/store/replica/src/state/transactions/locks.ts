import type { Leases } from '../leases/leases.ts';

/** The keys that a command locks. Each key appears once, in one of the two lists. */
export interface LockSet {
  readonly writes: readonly string[];
  /** Keys with a shared lock, which other commands may read concurrently. */
  readonly reads: readonly string[];
}

/**
 * Counts the read and write locks per key that commands hold or wait for. A key admits one writer or any number of
 * readers.
 */
export class Locks {
  readonly #byKey: Map<string, { writers: number; readers: number }> = new Map();

  get isEmpty(): boolean {
    return this.#byKey.size === 0;
  }

  add({ writes, reads }: LockSet): void {
    for (const key of writes) this.#countsOf(key).writers++;
    for (const key of reads) this.#countsOf(key).readers++;
  }

  remove({ writes, reads }: LockSet): void {
    for (const key of writes) this.#countsOf(key).writers--;
    for (const key of reads) this.#countsOf(key).readers--;
    for (const key of [...writes, ...reads]) {
      const { writers, readers } = this.#countsOf(key);
      if (writers + readers === 0) this.#byKey.delete(key);
    }
  }

  keys(): Iterable<string> {
    return this.#byKey.keys();
  }

  isWriteLocked(key: string): boolean {
    return (this.#byKey.get(key)?.writers ?? 0) > 0;
  }

  /** True if the given locks conflict with a lock in this table. */
  conflictsWith({ writes, reads }: LockSet): boolean {
    return writes.some((key) => this.#byKey.has(key)) || reads.some((key) => this.isWriteLocked(key));
  }

  #countsOf(key: string): { writers: number; readers: number } {
    let found = this.#byKey.get(key);
    if (found === undefined) this.#byKey.set(key, (found = { writers: 0, readers: 0 }));
    return found;
  }
}

/** The lock name of a lease. A user key with the same name shares the lock, which is harmless. */
export function lockOfLease(lease: string): string {
  return `lease ${lease}`;
}

/**
 * The locks for ending a lease: the lease itself and its keys. A write that attaches a key needs a read lock on the
 * lease and so waits too, which means that no keys are added in between.
 */
export function locksToEndLease(leases: Pick<Leases, 'keysOf'>, lease: string): LockSet {
  return { writes: [...leases.keysOf(lease), lockOfLease(lease)], reads: [] };
}
