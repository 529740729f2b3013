import type { ByteReader, ByteWriter } from '@skerry/base';
import type { CausalContext } from './context.ts';
import { entryName } from './dot-entries.ts';
import { dotToText, equalDots, compareDots, type Dot } from './dot.ts';
import {
  compactStore,
  decodeDots,
  decodeStore,
  encodeDots,
  encodeStore,
  mergeStores,
  removeDelta,
  sortedDots,
  type DotStore,
  type PayloadCodec,
} from './dot-store.ts';
import {
  decodeLifetime,
  lifetimeOfDelete,
  encodeLifetime,
  mergeLifetimes,
  mixLifetime,
  type Lifetime,
} from './lifetime.ts';
import { mixWord } from './digest-hash.ts';
import type { Stamp } from './stamp.ts';
import type { DotRenamer, RemovedWrites, TypeDescription } from './type-description.ts';

/** The state of an observed-remove type: each write stays until a write that observed it replaces or removes it. */
export interface StoreState<Name extends string, Payload> extends Lifetime {
  readonly type: Name;
  readonly writes: DotStore<Payload>;
}

/** A delete of such a state, with the dots (write IDs) that it observed. */
export interface DeletedStore<Name extends string> {
  readonly type: Name;
  readonly observed: readonly Dot[];
}

/** The members of `TypeDescription` that all observed-remove types share. */
type SharedMembers =
  | 'type'
  | 'merge'
  | 'weight'
  | 'compact'
  | 'digest'
  | 'dots'
  | 'withoutSeen'
  | 'knows'
  | 'isSeen'
  | 'encode'
  | 'decode'
  | 'observe'
  | 'deletion'
  | 'removedByDelete'
  | 'renameDeleted'
  | 'encodeDeleted'
  | 'decodeDeleted';

/** Implements the common part of `TypeDescription` for a type whose state is a `DotStore`. */
export function observedRemove<Name extends string, Payload>(
  type: Name,
  codec: PayloadCodec<Payload>,
  isLiving: (state: StoreState<Name, Payload>) => boolean,
): Pick<
  TypeDescription<StoreState<Name, Payload>, never, never, DeletedStore<Name>, never>,
  SharedMembers | 'isLiving'
> {
  return {
    type,
    isLiving,
    merge: (a, b) => ({ type, ...mergeLifetimes(a, b), writes: mergeStores(a.writes, b.writes, codec) }),
    weight: ({ writes }) => 1 + writes.entries.size,
    compact: (state, seen) => ({ ...state, writes: compactStore(state.writes, seen) }),
    digest: mixStore,
    dots: storeDots,
    withoutSeen: (state, own, seen) => {
      const writes = storeWithoutSeen(state.writes, own?.writes ?? null, seen);
      return writes === state.writes ? state : { ...state, writes };
    },
    knows: storeKnows,
    isSeen: isStoreSeen,
    encode(w: ByteWriter, state) {
      encodeLifetime(w, state);
      encodeStore(w, state.writes, codec);
    },
    decode(r: ByteReader) {
      const lifetime = decodeLifetime(r);
      return { type, ...lifetime, writes: decodeStore(r, codec) };
    },
    observe: (state) => (isLiving(state) ? { type, observed: sortedDots(state.writes) } : null),
    deletion: ({ observed }, dot: Dot, stamp: Stamp) => ({
      type,
      ...lifetimeOfDelete(stamp),
      writes: removeDelta(dot, observed),
    }),
    removedByDelete: ({ observed }): RemovedWrites => ({ dots: observed }),
    renameDeleted: (one, renamer: DotRenamer) => ({ ...one, observed: renamer.dots(one.observed) }),
    encodeDeleted: (w, { observed }) => encodeDots(w, observed),
    decodeDeleted: (r) => ({ type, observed: decodeDots(r) }),
  };
}

/**
 * Implements further members of `TypeDescription` for types whose writes list the dots that they replace in `observed`.
 */
export function observedDotsMethods<Name extends string, Write extends { readonly observed: readonly Dot[] }>(
  type: Name,
): Pick<
  TypeDescription<StoreState<Name, unknown>, Write, never, DeletedStore<Name>, never>,
  'removes' | 'residual' | 'rename' | 'copies'
> {
  return {
    removes: ({ observed }) => ({ dots: observed }),
    residual: ({ observed }) => (observed.length === 0 ? null : { type, observed }),
    rename: (write, renamer) => ({ ...write, observed: renamer.dots(write.observed) }),
    copies: {
      wasReplaced,
      observing: (write, first) => ({ ...write, observed: withDot(write.observed, first) }),
    },
  };
}

export function mixStore(state: Lifetime & { readonly writes: DotStore<unknown> }): void {
  mixLifetime(state);
  // The entries' digests are added up, so their order does not matter.
  const { high, low } = state.writes.entries.digest;
  mixWord(high);
  mixWord(low);
}

export function storeDots({ writes }: { readonly writes: DotStore<unknown> }): readonly Dot[] {
  return writes.entries.values().map(({ dot }) => dot);
}

export function storeKnows({ writes }: { readonly writes: DotStore<unknown> }, write: Dot): boolean {
  return writes.context.has(write);
}

export function isStoreSeen({ writes }: { readonly writes: DotStore<unknown> }, seen: CausalContext): boolean {
  return seen.covers(writes.context);
}

/** Drops the entries that the local replica has removed: their dots are in `seen`, but its store `own` lacks them. */
export function storeWithoutSeen<T>(store: DotStore<T>, own: DotStore<T> | null, seen: CausalContext): DotStore<T> {
  let { entries } = store;
  for (const entry of store.entries.values()) {
    const name = entryName(entry);
    if (seen.has(entry.dot) && own?.entries.has(name) !== true) entries = entries.without(name);
  }
  return entries === store.entries ? store : { entries, context: store.context };
}

/**
 * True if a write has replaced `duplicate`, the unapplied duplicate of a retried write, while the original `first` is still
 * live.
 */
export function wasReplaced({ writes }: { readonly writes: DotStore<unknown> }, duplicate: Dot, first: Dot): boolean {
  return writes.context.has(duplicate) && writes.entries.has(dotToText(first));
}

/** Adds `one` to `dots`, keeping them sorted and unique. */
export function withDot(dots: readonly Dot[], one: Dot): readonly Dot[] {
  return dots.some((dot) => equalDots(dot, one)) ? dots : [...dots, one].sort(compareDots);
}
