import { assert, hashText, partitionId, type PartitionId } from '@skerry/base';
import type { StorageReader } from '../ports/storage.ts';
import { count, list, record, decoded, encoded } from '../state/record.ts';
import { halvesOf, numberOf, sliceOf, type Slice } from '../state/slice.ts';
import { slicesKey } from '../store/keys.ts';

interface Stored {
  readonly roots: number;
  readonly moduli: readonly number[];
  readonly unharmed: readonly number[];
}

const layout = record<Stored>({ roots: count, moduli: list(count), unharmed: list(count) });

/** With how many partitions the region began; null: this node knows of no split. */
export function storedRoots(storage: StorageReader): number | null {
  return decoded(layout, storage.get(slicesKey))?.roots ?? null;
}

/** Which keys each partition has, as far as this node knows: partitions split one by one, and nodes hear of it one by one. */
export class Slices {
  /** The partitions that the region began with. Clients know no others. */
  readonly roots: number;
  /** By partition; 0: it has not come about. */
  readonly #moduli: number[];
  /** Partitions whose state this node missed when they came about, though it was a member: it has acknowledged nothing in them. */
  readonly #unharmed: Set<number>;

  constructor(roots: number, storage: StorageReader) {
    const stored = decoded(layout, storage.get(slicesKey));
    this.roots = roots;
    this.#moduli = stored === null ? Array.from({ length: roots }, () => roots) : [...stored.moduli];
    this.#unharmed = new Set(stored?.unharmed);
  }

  /** Numbers of partitions lie below it. While some have split and others have not, not all of them are in use. */
  get count(): number {
    return this.#moduli.length;
  }

  get isSplit(): boolean {
    return this.#moduli.length > this.roots;
  }

  /** False: the partition is yet to come of a split. */
  has(id: number): boolean {
    return (this.#moduli[id] ?? 0) > 0;
  }

  of(id: PartitionId): Slice {
    return { id, modulus: this.#moduli[id] ?? 0 };
  }

  partitionOf(key: string): PartitionId {
    const hash = hashText(key);
    let modulus = this.#moduli.length;
    while (this.#moduli[hash % modulus] === 0) modulus /= 2;
    return (hash % modulus) as PartitionId;
  }

  /** All that have come about. */
  all(): PartitionId[] {
    return this.#moduli.flatMap((modulus, id) => (modulus === 0 ? [] : [partitionId(id)]));
  }

  /** The root of `id`, and all that came of it. */
  familyOf(id: number): PartitionId[] {
    const family: PartitionId[] = [];
    for (let one = id % this.roots; one < this.count; one += this.roots)
      if (this.has(one)) family.push(partitionId(one));
    return family;
  }

  /** What messages call the partition now. */
  numberOf(id: PartitionId): PartitionId {
    return this.isSplit ? numberOf(this.of(id), this.roots) : id;
  }

  /** Inverse of {@link numberOf}; null: the sender knows of more splits than this node, or of fewer. */
  idOf(number: PartitionId): PartitionId | null {
    if (number < this.roots) return this.#moduli[number] === this.roots ? number : null;
    const { id, modulus } = sliceOf(number, this.roots);
    return this.#moduli[id] === modulus ? id : null;
  }

  isUnharmed(id: PartitionId): boolean {
    return this.#unharmed.has(id);
  }

  /** Answers the new partition. */
  split(id: PartitionId, { isUnharmed }: { readonly isUnharmed: boolean }): PartitionId {
    assert(this.has(id), 'cannot split a partition that does not exist', { id });
    const halves = halvesOf(this.of(id));
    while (this.#moduli.length < halves[0].modulus) this.#moduli.push(0);
    for (const half of halves) this.#moduli[half.id] = half.modulus;
    if (isUnharmed) this.#unharmed.add(halves[1].id);
    return halves[1].id;
  }

  encode(): Uint8Array {
    return encoded(layout, { roots: this.roots, moduli: this.#moduli, unharmed: [...this.#unharmed] });
  }
}
