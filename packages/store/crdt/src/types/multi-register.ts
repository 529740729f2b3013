import { CausalContext } from '../context.ts';
import type { DotEntry } from '../dot-entries.ts';
import { decodeDots, encodeDots, sortedDots, sortedEntries, writeDelta, type PayloadCodec } from '../dot-store.ts';
import { compareDots, dotToText, type Dot } from '../dot.ts';
import { latestStamp, lifetimeOfWrite } from '../lifetime.ts';
import { checkLimit, type ValueLimits } from '../limits.ts';
import { withDot, observedRemove, wasReplaced, type DeletedStore, type StoreState } from '../observed-remove.ts';
import { compareStamps, decodeStamp, encodeStamp, type Stamp } from '../stamp.ts';
import type { Loss, TypeDescription } from '../type-description.ts';

/** One of the concurrent values of a multi-value register. */
export interface Sibling {
  readonly value: Uint8Array;
  readonly stamp: Stamp;
}

/** A multi-value register, which keeps all concurrent values, using dotted version vectors (Preguiça et al. 2012). */
export type MultiRegisterState = StoreState<'multiRegister', Sibling>;

/**
 * Writes `value`, and removes the siblings in `replaces` (from the writer's context) and `evicts` (over the sibling
 * limit). Eviction belongs to the operation because a merge that dropped the oldest siblings would not be associative:
 * in another order, the removal of other siblings would have made room for them.
 */
export interface MultiRegisterOperation {
  readonly type: 'multiRegister';
  readonly value: Uint8Array;
  readonly replaces: readonly Dot[];
  readonly evicts: readonly Dot[];
}

const siblingCodec: PayloadCodec<Sibling> = {
  encode(w, sibling) {
    encodeStamp(w, sibling.stamp);
    w.bytes(sibling.value);
  },
  decode(r) {
    const stamp = decodeStamp(r);
    return { stamp, value: r.bytes() };
  },
};

export interface MultiRegisterRequest {
  readonly type: 'multiRegister';
  readonly value: Uint8Array;
  /** The context from the read that this write is based on; null for a blind write, which replaces nothing. */
  readonly context: CausalContext | null;
}

export interface MultiRegisterView {
  readonly type: 'multiRegister';
  /** In timestamp order. */
  readonly values: readonly Uint8Array[];
  /** The opaque context that a write must pass to replace exactly these values. */
  readonly context: string;
}

const code = 1;

export const multiRegister: TypeDescription<
  MultiRegisterState,
  MultiRegisterOperation,
  MultiRegisterRequest,
  DeletedStore<'multiRegister'>,
  MultiRegisterView
> = {
  ...observedRemove('multiRegister', siblingCodec, ({ writes }) => writes.entries.size > 0),

  prepare: (state, request, { limits }) => prepare(state, request, limits),
  delta,
  removes: ({ replaces, evicts }) => ({ dots: [...replaces, ...evicts] }),
  residual({ replaces, evicts }) {
    // The context sorts the replaced and the evicted dots into one list.
    const observed = CausalContext.of([...replaces, ...evicts]).dots(Number.POSITIVE_INFINITY) ?? [];
    return observed.length === 0 ? null : { type: 'multiRegister', observed };
  },
  rename: (write, renamer) => ({
    ...write,
    replaces: renamer.dots(write.replaces),
    evicts: renamer.dots(write.evicts),
  }),
  withOwnBytes: (write) => ({ ...write, value: write.value.slice() }),
  losses: evictionLosses,
  copies: {
    wasReplaced,
    observing: (write, first) => ({ ...write, replaces: withDot(write.replaces, first) }),
  },
  encodeWrite(w, { value, replaces, evicts }) {
    w.bytes(value);
    encodeDots(w, replaces);
    encodeDots(w, evicts);
  },
  decodeWrite(r) {
    const value = r.bytes();
    const replaces = decodeDots(r);
    return { type: 'multiRegister', value, replaces, evicts: decodeDots(r) };
  },

  requestCodes: [code],
  encodeRequest(w, { value, context }) {
    w.u8(code)
      .bytes(value)
      .bool(context !== null);
    context?.encode(w);
  },
  decodeRequest(r) {
    const value = r.bytes();
    return { type: 'multiRegister', value, context: r.bool() ? CausalContext.decode(r) : null };
  },

  view(state) {
    const { siblings, context } = multiRegisterView(state);
    return { type: 'multiRegister', values: siblings.map(({ value }) => value), context: context.toHandle() };
  },
};

/**
 * Turns `request` into an operation that replaces the live siblings in the request's context. It also replaces the
 * context's dots that `state` has not seen: the client read them on another replica, and they are removed when they
 * arrive. A context from a read has one dot per sibling, so a much larger context did not come from a read, and
 * replaces only existing siblings.
 * If `siblingsMax` siblings would remain, those with the lowest timestamps are evicted. Concurrent writes in several
 * regions can still exceed the limit together, until the next write.
 */
function prepare(
  state: MultiRegisterState | null,
  request: MultiRegisterRequest,
  limits: ValueLimits,
): MultiRegisterOperation {
  const living = state === null ? [] : sortedEntries(state.writes);
  const unseen = (request.context?.dots(2 * limits.siblingsMax) ?? []).filter(
    (dot) => state?.writes.context.has(dot) !== true,
  );
  const replaced = living.filter(({ dot }) => request.context?.has(dot) === true).map(({ dot }) => dot);
  const replaces = [...replaced, ...unseen].sort(compareDots);
  const kept = living.filter(({ dot }) => request.context?.has(dot) !== true);
  const evictCount = Math.max(0, kept.length + 1 - limits.siblingsMax);
  const byStamp = [...kept].sort(
    (a, b) => compareStamps(a.payload.stamp, b.payload.stamp) || compareDots(a.dot, b.dot),
  );
  const survivors = byStamp.slice(evictCount);
  const bytes = survivors.reduce((sum, { payload }) => sum + payload.value.length, request.value.length);
  checkLimit(limits, 'valueBytesMax', bytes);
  const evicts = byStamp
    .slice(0, evictCount)
    .map(({ dot }) => dot)
    .sort(compareDots);
  return { type: 'multiRegister', value: request.value, replaces, evicts };
}

function delta(op: MultiRegisterOperation, dot: Dot, stamp: Stamp): MultiRegisterState {
  const writes = writeDelta(dot, { value: op.value, stamp }, [...op.replaces, ...op.evicts]);
  return { type: 'multiRegister', ...lifetimeOfWrite(stamp), writes };
}

/** The siblings that `op` evicted between `before` and `after`, for the conflict ledger. */
function evictionLosses(
  op: MultiRegisterOperation,
  before: MultiRegisterState,
  after: MultiRegisterState,
): readonly Loss<MultiRegisterState>[] {
  const winnerStamp = latestStamp(after);
  return op.evicts.flatMap((dot) => {
    const name = dotToText(dot);
    const entry = before.writes.entries.get(name);
    if (entry === undefined || after.writes.entries.has(name)) return [];
    return [{ reason: 'siblingLimit', loser: singleSiblingState(entry), stamp: entry.payload.stamp, winnerStamp }];
  });
}

/** A state that contains only this sibling, for the conflict ledger. */
function singleSiblingState({ dot, payload }: DotEntry<Sibling>): MultiRegisterState {
  return { type: 'multiRegister', ...lifetimeOfWrite(payload.stamp), writes: writeDelta(dot, payload, []) };
}

/** The result of a read: the values in timestamp order, and the context for the next write. */
export function multiRegisterView({ writes }: MultiRegisterState): {
  siblings: readonly Sibling[];
  context: CausalContext;
} {
  const siblings = sortedEntries(writes)
    .map(({ payload }) => payload)
    .sort((a, b) => compareStamps(a.stamp, b.stamp));
  // The siblings' dots suffice, because all other dots in the state's context are removed already.
  return { siblings, context: CausalContext.of(sortedDots(writes)) };
}
