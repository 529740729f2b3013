import { ByteReader, ByteWriter, type ClientId } from '@skerry/base';
import { IntervalSet } from '@skerry/crdt';
import { hex, type StateKeys } from '../store/keys.ts';
import type { StagedStore } from '../store/staged-store.ts';

/** Numbers on one page. */
export const pageNumbers = 1_024;

/** What became of the quorum-less writes among some numbers of a client. */
export interface Promoted {
  readonly promoted: IntervalSet;
  readonly superseded: IntervalSet;
}

/**
 * A client numbers its writes to all slices of a root in one row, so each slice hears of a number here and there. Kept with the session they
 * would be written again with each save, ever more of them. The old ones stand on pages, which are read if a copy of a write comes that late.
 */
export class OldNumbers {
  readonly #from: string;
  readonly #store: StagedStore;

  constructor(keys: StateKeys, store: StagedStore) {
    this.#from = keys.range('r').from;
    this.#store = store;
  }

  /** The page that `sequence` is on. */
  read(client: ClientId, sequence: number): Promoted {
    const record = this.#store.get(this.#keyOf(client, sequence));
    if (record === undefined) return { promoted: new IntervalSet(), superseded: new IntervalSet() };
    const reader = new ByteReader(record);
    return { promoted: IntervalSet.decode(reader), superseded: IntervalSet.decode(reader) };
  }

  /** Adds those of `all` that lie below `until`. */
  add(client: ClientId, all: Promoted, until: number): void {
    const pages: Map<number, Promoted> = new Map();
    for (const kind of ['promoted', 'superseded'] as const)
      for (const [from, to] of all[kind].ranges())
        for (let at = from; at <= to && at < until; at += pageNumbers - (at % pageNumbers)) {
          const first = at - (at % pageNumbers);
          const page = pages.get(first) ?? this.read(client, first);
          pages.set(first, page);
          page[kind].addRange(at, Math.min(to, until - 1, first + pageNumbers - 1));
        }
    for (const [first, { promoted, superseded }] of pages) {
      const writer = new ByteWriter(256);
      promoted.encode(writer);
      superseded.encode(writer);
      this.#store.defer(this.#keyOf(client, first), writer.finish());
    }
  }

  remove(client: ClientId): void {
    const range = { from: `${this.#from}${client}/`, to: `${this.#from}${client}0` };
    for (const { key } of [...this.#store.scan(range)]) this.#store.deferDelete(key);
  }

  #keyOf(client: ClientId, sequence: number): string {
    return `${this.#from}${client}/${hex(Math.floor(sequence / pageNumbers), 12)}`;
  }
}
