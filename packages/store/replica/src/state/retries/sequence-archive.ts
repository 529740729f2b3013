import { ByteReader, ByteWriter, type ClientId } from '@skerry/base';
import { IntervalSet } from '@skerry/crdt';
import { hex, type StateKeys } from '../../store/keys.ts';
import type { StagedStore } from '../../store/staged-store.ts';

/** The sequence numbers per page. */
export const sequencesPerPage = 1_024;

/**
 * The sequence numbers of a client's quorum-less writes that were promoted (committed through Raft), and the subset
 * that was superseded.
 */
export interface PromotedSequences {
  readonly promoted: IntervalSet;
  readonly superseded: IntervalSet;
}

/**
 * Stores the older sequence numbers of retry records in pages. A client uses one sequence for all descendants of an
 * initial partition, so after a split, each partition sees numbers with many gaps. In the retry record, this growing
 * set would be rewritten with every save. A page is read only if a duplicate of an old write arrives.
 */
export class SequenceArchive {
  readonly #prefix: string;
  readonly #store: StagedStore;

  constructor(keys: StateKeys, store: StagedStore) {
    this.#prefix = keys.range('r').from;
    this.#store = store;
  }

  /** The page that contains `sequence`. */
  readPage(client: ClientId, sequence: number): PromotedSequences {
    const record = this.#store.get(this.#keyOf(client, sequence));
    if (record === undefined) return { promoted: new IntervalSet(), superseded: new IntervalSet() };
    const reader = new ByteReader(record);
    return { promoted: IntervalSet.decode(reader), superseded: IntervalSet.decode(reader) };
  }

  /** Adds the numbers in `all` that are below `until`. */
  add(client: ClientId, all: PromotedSequences, until: number): void {
    const pages: Map<number, PromotedSequences> = new Map();
    for (const kind of ['promoted', 'superseded'] as const)
      for (const [from, to] of all[kind].ranges())
        for (let at = from; at <= to && at < until; at += sequencesPerPage - (at % sequencesPerPage)) {
          const first = at - (at % sequencesPerPage);
          const page = pages.get(first) ?? this.readPage(client, first);
          pages.set(first, page);
          page[kind].addRange(at, Math.min(to, until - 1, first + sequencesPerPage - 1));
        }
    for (const [first, { promoted, superseded }] of pages) {
      const writer = new ByteWriter(256);
      promoted.encode(writer);
      superseded.encode(writer);
      this.#store.defer(this.#keyOf(client, first), writer.finish());
    }
  }

  remove(client: ClientId): void {
    const range = { from: `${this.#prefix}${client}/`, to: `${this.#prefix}${client}0` };
    for (const { key } of [...this.#store.scan(range)]) this.#store.deferDelete(key);
  }

  #keyOf(client: ClientId, sequence: number): string {
    return `${this.#prefix}${client}/${hex(Math.floor(sequence / sequencesPerPage), 12)}`;
  }
}
