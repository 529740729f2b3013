import { dotDigest, type Digest } from './digest-hash.ts';
import { dotToText, type Dot } from './dot.ts';

/** A live write: its ID (see {@link Dot}) and its payload. */
export interface DotEntry<T> {
  readonly dot: Dot;
  /** Only in a map, where one write has an entry for each of its fields. */
  readonly field?: string;
  readonly payload: T;
}

/** The name under which {@link DotEntries} stores an entry. */
export function entryName({ dot, field }: DotEntry<unknown>): string {
  return field === undefined ? dotToText(dot) : `${dotToText(dot)}/${field}`;
}

/** A secondary index that lets a type query its entries without a scan. It is notified of each addition and removal. */
export interface EntryIndex<T> {
  add(entry: DotEntry<T>): void;
  delete(entry: DotEntry<T>): void;
}

/**
 * The mutable table that all versions of a `DotEntries` share. It holds the contents of the most recently accessed
 * version.
 */
interface Table<T> {
  readonly byName: Map<string, DotEntry<T>>;
  index: EntryIndex<T> | null;
  /** The argument of {@link DotEntries.sumOf}, once it was called. As a method, it leaves the type covariant. */
  hashOf?(this: void, entry: DotEntry<T>): number;
}

/**
 * How a version differs from `next`, which is one step closer to the table: it has `entry` under `name`, or no such
 * entry if `entry` is undefined.
 */
interface Difference<T> {
  readonly next: DotEntries<T>;
  readonly name: string;
  readonly entry: DotEntry<T> | undefined;
}

/**
 * An immutable map of live writes by dot. Adding or removing one entry takes constant time: the newest version owns the
 * table, and each older version stores only its difference (Baker 1978, "Shallow binding in Lisp 1.5"). Reading an
 * older version moves the table back to it, in time proportional to the writes since then.
 */
export class DotEntries<T> {
  readonly size: number;
  #table: Table<T> | null;
  #difference: Difference<T> | null = null;
  /** The total of the dots' digests; null until it is first needed. */
  #digest: Digest | null;
  /** The result of {@link sumOf}; null until it is first needed. */
  #sum: number | null = null;

  private constructor(table: Table<T>, digest: Digest | null) {
    this.#table = table;
    this.#digest = digest;
    this.size = table.byName.size;
  }

  static of<T>(entries: Iterable<DotEntry<T>>): DotEntries<T> {
    const byName = new Map<string, DotEntry<T>>();
    for (const entry of entries) byName.set(entryName(entry), entry);
    return new DotEntries({ byName, index: null }, null);
  }

  /** `name` is the entry's {@link entryName}. */
  get(name: string): DotEntry<T> | undefined {
    return this.#acquireTable().byName.get(name);
  }

  has(name: string): boolean {
    return this.#acquireTable().byName.has(name);
  }

  /** The entries, in no particular order. */
  values(): readonly DotEntry<T>[] {
    return [...this.#acquireTable().byName.values()];
  }

  /** Returns a version that includes `entry`, in place of any entry with the same name. */
  with(entry: DotEntry<T>): DotEntries<T> {
    const name = entryName(entry);
    return this.get(name) === entry ? this : this.#withChange(name, entry);
  }

  without(name: string): DotEntries<T> {
    return this.has(name) ? this.#withChange(name, undefined) : this;
  }

  /** The total of the digests of all dots, which does not depend on their order. */
  get digest(): Digest {
    if (this.#digest !== null) return this.#digest;
    let digest = { high: 0, low: 0 };
    for (const { dot, field } of this.#acquireTable().byName.values())
      digest = addDigests(digest, dotDigest(dot, field), 1);
    this.#digest = digest;
    return digest;
  }

  /** The sum of the entries' hashes, as a signed 32-bit integer. Later versions update it, so always pass the same function. */
  sumOf(hashOf: (entry: DotEntry<T>) => number): number {
    if (this.#sum !== null) return this.#sum;
    const table = this.#acquireTable();
    table.hashOf = hashOf;
    let sum = 0;
    for (const entry of table.byName.values()) sum = (sum + hashOf(entry)) | 0;
    return (this.#sum = sum);
  }

  /**
   * Returns the index, which `make` creates on first use. All versions share one index, so always pass the same kind,
   * read the result immediately, and do not keep it.
   */
  index<I extends EntryIndex<T>>(make: () => I): I {
    const table = this.#acquireTable();
    if (table.index !== null) return table.index as I;
    const index = make();
    for (const entry of table.byName.values()) index.add(entry);
    table.index = index;
    return index;
  }

  #withChange(name: string, entry: DotEntry<T> | undefined): DotEntries<T> {
    const table = this.#acquireTable();
    let digest = this.digest;
    const before = put(table, name, entry);
    if (before === undefined && entry !== undefined) digest = addDigests(digest, dotDigest(entry.dot, entry.field), 1);
    if (before !== undefined && entry === undefined)
      digest = addDigests(digest, dotDigest(before.dot, before.field), -1);
    const next = new DotEntries(table, digest);
    const { hashOf } = table;
    if (this.#sum !== null && hashOf !== undefined)
      next.#sum = (this.#sum - (before ? hashOf(before) : 0) + (entry ? hashOf(entry) : 0)) | 0;
    this.#table = null;
    this.#difference = { next, name, entry: before };
    return next;
  }

  #acquireTable(): Table<T> {
    if (this.#table !== null) return this.#table;
    // Follow the chain to the version that owns the table. Then walk back, passing the table to each preceding version.
    const versions: DotEntries<T>[] = [this];
    for (let { next } = this.#difference as Difference<T>; ; { next } = next.#difference) {
      versions.push(next);
      if (next.#difference === null) break;
    }
    const table = (versions.at(-1) as DotEntries<T>).#table as Table<T>;
    for (let at = versions.length - 2; at >= 0; at--) {
      const older = versions[at] as DotEntries<T>;
      const newer = versions[at + 1] as DotEntries<T>;
      const { name, entry } = older.#difference as Difference<T>;
      newer.#difference = { next: older, name, entry: put(table, name, entry) };
      newer.#table = null;
      older.#difference = null;
      older.#table = table;
    }
    return table;
  }
}

/** Sets or deletes the entry `name`, and returns the previous entry. */
function put<T>({ byName, index }: Table<T>, name: string, entry: DotEntry<T> | undefined): DotEntry<T> | undefined {
  const before = byName.get(name);
  if (before !== undefined) index?.delete(before);
  if (entry === undefined) byName.delete(name);
  else {
    byName.set(name, entry);
    index?.add(entry);
  }
  return before;
}

function addDigests(a: Digest, b: Digest, sign: 1 | -1): Digest {
  return { high: (a.high + sign * b.high) >>> 0, low: (a.low + sign * b.low) >>> 0 };
}
