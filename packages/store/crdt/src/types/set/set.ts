import { compareBytes, crc32, DecodeError, equalBytes } from '@skerry/base';
import type { DotEntry, EntryIndex } from '../../dot-entries.ts';
import { decodeDots, encodeDots, removeDelta, writeDelta, type PayloadCodec } from '../../dot-store.ts';
import { compareDots, type Dot } from '../../dot.ts';
import { outlivesDelete, lifetimeOfWrite } from '../../lifetime.ts';
import { checkLimit } from '../../limits.ts';
import { observedRemove, observedDotsMethods, type DeletedStore, type StoreState } from '../../observed-remove.ts';
import type { TypeDescription } from '../../type-description.ts';

/**
 * An add-wins set: an observed-remove set without tombstones (Bieniusa et al. 2012), whose live writes are adds. An
 * element is in the set while at least one of its adds is live. A remove affects only the adds that it observed, so a
 * concurrent add wins.
 */
export type SetState = StoreState<'set', Uint8Array>;

/** `observed` has the live adds of the element that the writer saw. An add replaces them, and a remove removes them. */
export type SetOperation =
  | { readonly type: 'set'; readonly action: 'add'; readonly element: Uint8Array; readonly observed: readonly Dot[] }
  | { readonly type: 'set'; readonly action: 'remove'; readonly observed: readonly Dot[] };

export interface SetRequest {
  readonly type: 'set';
  readonly action: 'add' | 'remove';
  readonly element: Uint8Array;
}

export interface SetView {
  readonly type: 'set';
  /** In byte order. */
  readonly elements: readonly Uint8Array[];
}

const codes = { add: 4, remove: 5 };

const elementCodec: PayloadCodec<Uint8Array> = {
  encode: (w, element) => {
    w.bytes(element);
  },
  decode: (r) => r.bytes(),
};

export const set: TypeDescription<SetState, SetOperation, SetRequest, DeletedStore<'set'>, SetView> = {
  ...observedRemove('set', elementCodec, (state) => state.writes.entries.size > 0 || outlivesDelete(state)),
  ...observedDotsMethods('set'),

  prepare(state, { action, element }, { limits }) {
    const elements = elementIndexOf(state);
    const observed = elements.addsOf(element).toSorted(compareDots);
    if (action === 'remove') return observed.length === 0 ? null : { type: 'set', action, observed };
    if (observed.length === 0)
      checkLimit(limits, 'valueBytesMax', elements.bytes + element.length + elementOverheadBytes);
    if (state !== null) checkLimit(limits, 'contextRangesMax', state.writes.context.rangeCount);
    return { type: 'set', action, element, observed };
  },
  delta: (write, dot, stamp) => ({
    type: 'set',
    ...lifetimeOfWrite(stamp),
    writes:
      write.action === 'add'
        ? writeDelta(dot, write.element, write.observed)
        : removeDelta<Uint8Array>(dot, write.observed),
  }),
  asDelete: ({ action, observed }) => (action === 'add' ? null : { type: 'set', observed }),
  withOwnBytes: (write) => (write.action === 'add' ? { ...write, element: write.element.slice() } : write),
  encodeWrite(w, write) {
    w.bool(write.action === 'add');
    if (write.action === 'add') w.bytes(write.element);
    encodeDots(w, write.observed);
  },
  decodeWrite(r) {
    if (r.bool()) {
      const element = r.bytes();
      return { type: 'set', action: 'add', element, observed: decodeDots(r) };
    }
    const observed = decodeDots(r);
    if (observed.length === 0) throw new DecodeError('a set remove refers to no add');
    return { type: 'set', action: 'remove', observed };
  },

  requestCodes: Object.values(codes),
  encodeRequest(w, { action, element }) {
    w.u8(codes[action]).bytes(element);
  },
  decodeRequest: (r, code) => ({ type: 'set', action: code === codes.add ? 'add' : 'remove', element: r.bytes() }),

  view(state) {
    const sorted = state.writes.entries
      .values()
      .map(({ payload }) => payload)
      .sort(compareBytes);
    const elements = sorted.filter((element, i) => i === 0 || !equalBytes(element, sorted[i - 1] as Uint8Array));
    return { type: 'set', elements };
  },
};

export function setHasElement(state: SetState, element: Uint8Array): boolean {
  return elementIndexOf(state).addsOf(element).length > 0;
}

/** The size that counts toward the limit of a value. */
export function setBytes(state: SetState | null): number {
  return elementIndexOf(state).bytes;
}

/** Added to each element's length for the size limit, so that empty elements count too. */
const elementOverheadBytes = 16;

/** Finds the adds of an element, and tracks the total size of all elements. */
class ElementIndex implements EntryIndex<Uint8Array> {
  bytes = 0;
  /** The entries by the CRC-32 of their element. Collisions are rare. */
  readonly #byHash = new Map<number, DotEntry<Uint8Array>[]>();

  add(entry: DotEntry<Uint8Array>): void {
    this.bytes += entry.payload.length + elementOverheadBytes;
    const hash = crc32(entry.payload);
    const bucket = this.#byHash.get(hash);
    if (bucket === undefined) this.#byHash.set(hash, [entry]);
    else bucket.push(entry);
  }

  delete(entry: DotEntry<Uint8Array>): void {
    this.bytes -= entry.payload.length + elementOverheadBytes;
    const hash = crc32(entry.payload);
    const remaining = (this.#byHash.get(hash) ?? []).filter((other) => other !== entry);
    if (remaining.length === 0) this.#byHash.delete(hash);
    else this.#byHash.set(hash, remaining);
  }

  addsOf(element: Uint8Array): readonly Dot[] {
    const bucket = this.#byHash.get(crc32(element)) ?? [];
    return bucket.filter(({ payload }) => equalBytes(payload, element)).map(({ dot }) => dot);
  }
}

export function elementIndexOf(state: SetState | null): ElementIndex {
  return state?.writes.entries.index(() => new ElementIndex()) ?? new ElementIndex();
}
