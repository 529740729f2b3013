import type { Changes } from '../fleet/values.ts';

/** One transaction or single write. It counts from when it is sent, because an instance can see it before its writer has a response. */
export interface Write {
  /** Counts from 1. Writes of the same key are causally ordered, so this is their order in every region. */
  readonly number: number;
  readonly region: string;
  readonly changes: Changes;
  /** True if the writer received confirmation that the write was applied. */
  isAcknowledged: boolean;
  /** True if the write was lost in every region. */
  isLost: boolean;
}

/** A permanent loss of data. */
export interface Loss {
  /** All regions lost their data, so no later write ever existed together with a lost one. */
  readonly isTotal: boolean;
  /** The number of the last write before the loss. */
  readonly lastWrite: number;
}

/** Records every write of a run, and whether it was acknowledged or lost. */
export class Ledger {
  /** A run has at most one loss. */
  loss: Loss | null = null;
  /** The number of the last write. */
  lastWrite = 0;
  readonly #byKey = new Map<string, Write[]>();
  /** By region: the last write that anti-entropy may have carried there. */
  readonly #repairedUpTo = new Map<string, number>();

  get keys(): string[] {
    return [...this.#byKey.keys()];
  }

  /** The writes of a key, oldest first. */
  writesOf(key: string): readonly Write[] {
    return this.#byKey.get(key) ?? [];
  }

  /** The value of the last write that was not lost, or null. */
  valueOf(key: string): string | null {
    const last = this.writesOf(key).findLast(({ isLost }) => !isLost);
    return last?.changes.get(key) ?? null;
  }

  /**
   * Describes a key whose stored value differs from its last surviving write, or returns null. It skips keys whose last
   * write is unacknowledged.
   */
  contradiction(stored: ReadonlyMap<string, string>): string | null {
    for (const key of this.keys) {
      const last = this.writesOf(key).findLast(({ isLost }) => !isLost);
      if (last?.isAcknowledged === false || (stored.get(key) ?? null) === this.valueOf(key)) continue;
      return `the store has ${key}=${stored.get(key)} after ${last === undefined ? 'the loss of its writes' : describeWrite(last)}`;
    }
    return null;
  }

  add(region: string, changes: Changes): Write {
    const write = { number: ++this.lastWrite, region, changes, isAcknowledged: false, isLost: false };
    for (const key of changes.keys()) this.#byKey.set(key, [...this.writesOf(key), write]);
    return write;
  }

  /** Removes a write that was definitely not applied. */
  withdraw(write: Write): void {
    for (const key of write.changes.keys())
      this.#byKey.set(
        key,
        this.writesOf(key).filter((other) => other !== write),
      );
  }

  /** Marks the writes after number `after` as lost, in one region or, if that is null, in all. Returns those writes. */
  lose(after: number, region: string | null): Write[] {
    this.loss = { isTotal: region === null, lastWrite: this.lastWrite };
    const all = new Set([...this.#byKey.values()].flat());
    const lost = [...all].filter((write) => write.number > after && (region === null || write.region === region));
    for (const write of lost) write.isLost = true;
    return lost;
  }

  /**
   * Records that anti-entropy sent keys to the region, which may therefore show only part of any transaction so far.
   */
  noteAntiEntropy(region: string): void {
    this.#repairedUpTo.set(region, this.lastWrite);
  }

  /** Returns the number of the last write that one of these regions may show only partially, or 0. */
  lastRepairedIn(regions: Iterable<string>): number {
    return Math.max(0, ...Array.from(regions, (region) => this.#repairedUpTo.get(region) ?? 0));
  }
}

export function describeWrite({ number, region, changes }: Write): string {
  const parts = [...changes].map(([key, value]) => (value === null ? `-${key}` : `${key}=${value}`));
  return `write ${number} in ${region} (${parts.join(' ')})`;
}
