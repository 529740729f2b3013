import {
  compareStamps,
  partOf,
  stampMax,
  stampZero,
  type Dot,
  type Operation,
  type Stamp,
  type Value,
} from '@skerry/crdt';
import { decoded, dot, encoded, optional, record, stamp } from '../encoding/record.ts';
import type { MachineParts } from '../machine-parts.ts';
import type { OwnLog } from '../regions/own-log.ts';
import type { Positions } from '../regions/region-record.ts';
import { isAtLeast } from '../upgrades/cluster-version.ts';
import { isCollectable } from './tombstones.ts';

interface RetainedDelete {
  /** Zero for a key that was only overwritten so far. */
  readonly stamp: Stamp;
  readonly replaces: Dot | null;
}

const layout = record<RetainedDelete>({ stamp, replaces: optional(dot) });

/**
 * Tombstones do not wait for an evicted region. For example, r3 overwrites k and is evicted, and r1 deletes k and collects the
 * tombstone. So that r3's write cannot bring k back (I11), r1 retains the timestamp of the delete until r3 has caught up or is
 * removed, and repeats the delete if an earlier write arrives. Reads, digests and anti-entropy do not see these records.
 *
 * Only the registers that existed at an eviction get a record, so the records do not grow with time (I26).
 */
export class RetainedDeletes {
  readonly #parts: MachineParts;
  readonly #own: OwnLog;
  readonly #range: { readonly from: string; readonly to: string };

  constructor(parts: MachineParts, own: OwnLog) {
    this.#parts = parts;
    this.#own = own;
    this.#range = parts.keys.range('T');
  }

  /** Starts to retain deletes after an eviction, and schedules their removal once no region is evicted. */
  followEvictions(): void {
    const { header } = this.#parts;
    const known = header.retainedDeletes;
    let evictedAt: Stamp | null = null;
    for (const { outSince } of header.regions.values())
      if (outSince !== null) evictedAt = stampMax(outSince, evictedAt ?? outSince);
    if (evictedAt === null) {
      if (known?.until === null)
        header.retainedDeletes = { ...known, until: { clusterMs: header.clusterMs, positions: this.#own.positions() } };
    } else if (isAtLeast(header.clusterVersion, 9)) {
      if (known?.until !== null || compareStamps(evictedAt, known.evictedAt) > 0)
        header.retainedDeletes = { evictedAt, writtenUpTo: header.clock, until: null };
    }
  }

  /** Marks a register that existed at the eviction when a later write replaces it, because its timestamp then no longer shows that. */
  onReplaced(key: string, before: Value, after: Value): void {
    if (this.#predatesEviction(before) && !this.#predatesEviction(after) && this.#read(key) === null)
      this.#write(key, { stamp: stampZero, replaces: null });
  }

  onCollected(key: string, tombstone: Value): void {
    const register = partOf(tombstone, 'register');
    const known = register && this.#read(key);
    if (register === null || (known === null && !this.#predatesEviction(tombstone))) return;
    if (compareStamps(register.stamp, known?.stamp ?? stampZero) > 0) this.#write(key, register);
  }

  /** Returns the delete to repeat before a register with the timestamp `writtenAt` is merged, or null if none is needed. */
  deleteAfter(key: string, writtenAt: Stamp, current: Value | null): Omit<Operation, 'dot'> | null {
    const known = compareStamps(writtenAt, this.#parts.header.collected) < 0 ? this.#read(key) : null;
    const latest = stampMax(writtenAt, partOf(current, 'register')?.stamp ?? stampZero);
    if (known === null || compareStamps(latest, known.stamp) >= 0) return null;
    return { stamp: known.stamp, body: { type: 'delete', parts: [{ type: 'register', replaces: known.replaces }] } };
  }

  /** Identifies the next work of {@link drop}; null if it has none. The records wait for the same conditions as a tombstone. */
  firstDroppable(stable: Positions, untilMs: number): string | null {
    const until = this.#parts.header.retainedDeletes?.until ?? null;
    if (until === null || !isCollectable(until, stable, untilMs)) return null;
    return this.#firstNames(1)[0] ?? this.#range.from;
  }

  drop(stable: Positions, { untilMs, limit }: { readonly untilMs: number; readonly limit: number }): void {
    if (this.firstDroppable(stable, untilMs) === null) return;
    const names = this.#firstNames(limit);
    for (const name of names) this.#parts.store.deferDelete(name);
    if (names.length < limit) this.#parts.header.retainedDeletes = undefined;
  }

  #firstNames(limit: number): string[] {
    return Array.from(this.#parts.store.scan({ ...this.#range, limit }), ({ key }) => key);
  }

  #predatesEviction(value: Value): boolean {
    const known = this.#parts.header.retainedDeletes;
    const register = known && partOf(value, 'register');
    return register != null && compareStamps(register.stamp, known?.writtenUpTo ?? stampZero) <= 0;
  }

  #read(key: string): RetainedDelete | null {
    const { header, store } = this.#parts;
    const bytes = header.retainedDeletes && store.get(this.#range.from + key);
    return bytes === undefined ? null : decoded(layout, bytes);
  }

  #write(key: string, retained: RetainedDelete): void {
    this.#parts.store.defer(this.#range.from + key, encoded(layout, retained));
  }
}
