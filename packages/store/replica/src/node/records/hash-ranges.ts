import { assert, partitionId, type PartitionId } from '@skerry/base';
import { placementHashOf } from '@skerry/api';
import type { StorageReader } from '../../ports/storage.ts';
import { count, list, record, decoded, encoded } from '../../state/encoding/record.ts';
import { halvesOf, sliceNumberOf, sliceOf, type Slice } from '../../state/splits/slice.ts';
import { slicesKey } from '../../store/keys.ts';

interface Stored {
  readonly roots: number;
  readonly moduli: readonly number[];
  /** The partitions in which this node may vote with an empty state. */
  readonly unharmed: readonly number[];
}

const layout = record<Stored>({ roots: count, moduli: list(count), unharmed: list(count) });

/** The number of initial partitions, or null if this node knows of no split. */
export function storedInitialPartitionCount(storage: StorageReader): number | null {
  return decoded(layout, storage.get(slicesKey))?.roots ?? null;
}

/**
 * Maps partitions to hash ranges (*slices*), as far as this node knows. A partition owns the keys whose hash, modulo
 * its modulus, equals its ID. Partitions split one at a time, and nodes learn of each split at different times.
 */
export class HashRanges {
  /** The number of initial partitions, which are the only ones that clients know. */
  readonly roots: number;
  /** The modulus of each partition, or 0 if the partition does not exist yet. */
  readonly #moduli: number[];
  /**
   * The partitions whose creation by a split this node missed although it was a member. It has acknowledged nothing in
   * them, so it may vote even with an empty state.
   */
  readonly #mayVoteWhileEmpty: Set<number>;

  constructor(roots: number, storage: StorageReader) {
    const stored = decoded(layout, storage.get(slicesKey));
    this.roots = roots;
    this.#moduli = stored === null ? Array.from({ length: roots }, () => roots) : [...stored.moduli];
    this.#mayVoteWhileEmpty = new Set(stored?.unharmed);
  }

  /** An exclusive upper bound for partition IDs. Some IDs are unused while only some of the partitions have split. */
  get count(): number {
    return this.#moduli.length;
  }

  get isSplit(): boolean {
    return this.#moduli.length > this.roots;
  }

  /** False if no split has created the partition yet. */
  has(id: number): boolean {
    return (this.#moduli[id] ?? 0) > 0;
  }

  of(id: PartitionId): Slice {
    return { id, modulus: this.#moduli[id] ?? 0 };
  }

  partitionOf(key: string): PartitionId {
    const hash = placementHashOf(key);
    let modulus = this.#moduli.length;
    while (this.#moduli[hash % modulus] === 0) modulus /= 2;
    return (hash % modulus) as PartitionId;
  }

  /** All existing partitions. */
  all(): PartitionId[] {
    return this.#moduli.flatMap((modulus, id) => (modulus === 0 ? [] : [partitionId(id)]));
  }

  /** The initial partition from which `id` descends, and all of its descendants. */
  descendantsOf(id: number): PartitionId[] {
    const descendants: PartitionId[] = [];
    for (let one = id % this.roots; one < this.count; one += this.roots)
      if (this.has(one)) descendants.push(partitionId(one));
    return descendants;
  }

  /** The number that identifies the partition's current hash range in messages. */
  numberOf(id: PartitionId): PartitionId {
    return this.isSplit ? sliceNumberOf(this.of(id), this.roots) : id;
  }

  /** The inverse of {@link sliceNumberOf}. Returns null if the sender knows of more or fewer splits than this node. */
  idOf(number: PartitionId): PartitionId | null {
    if (number < this.roots) return this.#moduli[number] === this.roots ? number : null;
    const { id, modulus } = sliceOf(number, this.roots);
    return this.#moduli[id] === modulus ? id : null;
  }

  mayVoteWhileEmpty(id: PartitionId): boolean {
    return this.#mayVoteWhileEmpty.has(id);
  }

  /**
   * Records a split, and returns the new partition. `isUnharmed` allows this node to vote in it with an empty state.
   */
  split(id: PartitionId, { isUnharmed }: { readonly isUnharmed: boolean }): PartitionId {
    assert(this.has(id), 'cannot split a partition that does not exist', { id });
    const halves = halvesOf(this.of(id));
    while (this.#moduli.length < halves[0].modulus) this.#moduli.push(0);
    for (const half of halves) this.#moduli[half.id] = half.modulus;
    if (isUnharmed) this.#mayVoteWhileEmpty.add(halves[1].id);
    return halves[1].id;
  }

  encode(): Uint8Array {
    return encoded(layout, { roots: this.roots, moduli: this.#moduli, unharmed: [...this.#mayVoteWhileEmpty] });
  }
}
