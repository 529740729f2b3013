import type { Leases } from '../leases/leases.ts';

/** The keys that a command works on. A key stands in one of the lists, once. */
export interface Touch {
  readonly writes: readonly string[];
  /** Others may read them meanwhile. */
  readonly reads: readonly string[];
}

/** Who holds keys, or waits for them: one writer, or any number of readers. */
export class Locks {
  readonly #byKey: Map<string, { writers: number; readers: number }> = new Map();

  get isEmpty(): boolean {
    return this.#byKey.size === 0;
  }

  add({ writes, reads }: Touch): void {
    for (const key of writes) this.#at(key).writers++;
    for (const key of reads) this.#at(key).readers++;
  }

  remove({ writes, reads }: Touch): void {
    for (const key of writes) this.#at(key).writers--;
    for (const key of reads) this.#at(key).readers--;
    for (const key of [...writes, ...reads]) {
      const { writers, readers } = this.#at(key);
      if (writers + readers === 0) this.#byKey.delete(key);
    }
  }

  keys(): Iterable<string> {
    return this.#byKey.keys();
  }

  isWritten(key: string): boolean {
    return (this.#byKey.get(key)?.writers ?? 0) > 0;
  }

  /** True if somebody who is in here keeps out who touches these. */
  keepsOut({ writes, reads }: Touch): boolean {
    return writes.some((key) => this.#byKey.has(key)) || reads.some((key) => this.isWritten(key));
  }

  #at(key: string): { writers: number; readers: number } {
    let found = this.#byKey.get(key);
    if (found === undefined) this.#byKey.set(key, (found = { writers: 0, readers: 0 }));
    return found;
  }
}

/** A key of this name is locked with the lease, which does no harm. */
export function lockOfLease(lease: string): string {
  return `lease ${lease}`;
}

/** A lease ends with its keys. Who hangs a key on it reads it, and waits as well; so there are no more of them later. */
export function touchOfLease(leases: Pick<Leases, 'keysOf'>, lease: string): Touch {
  return { writes: [...leases.keysOf(lease), lockOfLease(lease)], reads: [] };
}
