import { assert } from './assert.ts';

const capacityMin = 16;

/**
 * An unordered map with integer keys (up to 2^53), for entries that are added and removed with every request. It uses
 * open addressing with linear probing and backward-shift deletion.
 *
 * A `Map` keeps garbage alive in V8 under this workload. Each time V8 rebuilds the hash table, the old table points to
 * the new one for the sake of open iterators. Once one table reaches the old generation, it retains all later tables
 * and the entries that they held when they were replaced. Minor collections then copy all of that until the next full
 * collection. This class replaces its arrays without linking the old ones to the new.
 */
export class NumberTable<T extends object | number | true> {
  #keys: Float64Array = new Float64Array(capacityMin);
  #values: (T | undefined)[] = emptySlots(capacityMin);
  #mask = capacityMin - 1;
  /** The number of low bits of a key's hash that are discarded to get its slot. */
  #shift = shiftOf(capacityMin);
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get(key: number): T | undefined {
    return this.#values[this.#slotOf(key)];
  }

  has(key: number): boolean {
    return this.#values[this.#slotOf(key)] !== undefined;
  }

  set(key: number, value: T): void {
    let slot = this.#slotOf(key);
    if (this.#values[slot] === undefined) {
      if (2 * ++this.#size > this.#mask) {
        this.#grow();
        slot = this.#slotOf(key);
      }
      this.#keys[slot] = key;
    }
    this.#values[slot] = value;
  }

  /** Returns false if the key was not in the table. */
  delete(key: number): boolean {
    const mask = this.#mask;
    const values = this.#values;
    const keys = this.#keys;
    let hole = this.#slotOf(key);
    if (values[hole] === undefined) return false;
    for (let slot = (hole + 1) & mask; values[slot] !== undefined; slot = (slot + 1) & mask) {
      // Shift each following entry back into the hole, unless that would place it before its preferred slot.
      const home = this.#home(keys[slot] as number);
      if (((slot - home) & mask) < ((slot - hole) & mask)) continue;
      keys[hole] = keys[slot] as number;
      values[hole] = values[slot];
      hole = slot;
    }
    values[hole] = undefined;
    this.#size--;
    return true;
  }

  clear(): void {
    this.#keys = new Float64Array(capacityMin);
    this.#values = emptySlots(capacityMin);
    this.#mask = capacityMin - 1;
    this.#shift = shiftOf(capacityMin);
    this.#size = 0;
  }

  /** Returns a snapshot of the entries. */
  entries(): [key: number, value: T][] {
    const entries: [number, T][] = [];
    for (let slot = 0; slot <= this.#mask; slot++) {
      const value = this.#values[slot];
      if (value !== undefined) entries.push([this.#keys[slot] as number, value]);
    }
    return entries;
  }

  /** Returns the key's slot or, if the key is absent, the free slot where it would be inserted. */
  #slotOf(key: number): number {
    const mask = this.#mask;
    let slot = this.#home(key);
    while (this.#values[slot] !== undefined && this.#keys[slot] !== key) slot = (slot + 1) & mask;
    return slot;
  }

  /**
   * Returns the key's preferred slot, by multiplicative hashing (Knuth, volume 3, 6.4). Without hashing, consecutive
   * keys would form a single run of slots, and every delete scans to the end of its run. With 10,000 pending writes,
   * each delete would take as many steps.
   */
  #home(key: number): number {
    return Math.imul(key, 0x9e37_79b1) >>> this.#shift;
  }

  #grow(): void {
    const capacity = 2 * (this.#mask + 1);
    const before = this.entries();
    this.#keys = new Float64Array(capacity);
    this.#values = emptySlots(capacity);
    this.#mask = capacity - 1;
    this.#shift = shiftOf(capacity);
    for (const [key, value] of before) {
      const slot = this.#slotOf(key);
      this.#keys[slot] = key;
      this.#values[slot] = value;
    }
    assert(2 * this.#size <= capacity, 'at most half of the slots are taken', { size: this.#size, capacity });
  }
}

function shiftOf(capacity: number): number {
  return Math.clz32(capacity) + 1;
}

/** Builds the array with `push`, so that V8 stores it as a packed array without holes. */
function emptySlots<T>(count: number): (T | undefined)[] {
  const slots: (T | undefined)[] = [];
  for (let i = 0; i < count; i++) slots.push(undefined);
  return slots;
}
