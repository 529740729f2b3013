import { decodeDots, encodeDots, removeDelta, sortedDots, writeDelta } from '../dot-store.ts';
import type { Dot } from '../dot.ts';
import { outlivesDelete, lifetimeOfWrite } from '../lifetime.ts';
import { checkLimit } from '../limits.ts';
import { observedRemove, observedDotsMethods, type DeletedStore, type StoreState } from '../observed-remove.ts';
import type { TypeDescription } from '../type-description.ts';

/**
 * An enable-wins flag: an add-wins set with one possible element, whose live writes are enables. A disable removes only
 * the enables that it observed, so a concurrent enable wins.
 */
export type FlagState = StoreState<'flag', true>;

/** `observed` has the live enables that the writer saw. An enable replaces them, and a disable removes them. */
export interface FlagOperation {
  readonly type: 'flag';
  readonly action: 'enable' | 'disable';
  readonly observed: readonly Dot[];
}

export interface FlagRequest {
  readonly type: 'flag';
  readonly action: 'enable' | 'disable';
}

export interface FlagView {
  readonly type: 'flag';
  readonly enabled: boolean;
}

const codes = { enable: 6, disable: 7 };

export const flag: TypeDescription<FlagState, FlagOperation, FlagRequest, DeletedStore<'flag'>, FlagView> = {
  ...observedRemove('flag', { encode: () => undefined, decode: () => true as const }, (state) => {
    return state.writes.entries.size > 0 || outlivesDelete(state);
  }),
  ...observedDotsMethods('flag'),

  /** A disable produces an operation even if the flag is not enabled, because it creates the key. */
  prepare(state, { action }, { limits }) {
    if (state !== null && action === 'enable') checkLimit(limits, 'contextRangesMax', state.writes.context.rangeCount);
    return { type: 'flag', action, observed: state === null ? [] : sortedDots(state.writes) };
  },
  delta: ({ action, observed }, dot, stamp) => ({
    type: 'flag',
    ...lifetimeOfWrite(stamp),
    writes: action === 'enable' ? writeDelta(dot, true as const, observed) : removeDelta<true>(dot, observed),
  }),
  asDelete: ({ action, observed }) => (action === 'enable' ? null : { type: 'flag', observed }),
  encodeWrite(w, { action, observed }) {
    w.bool(action === 'enable');
    encodeDots(w, observed);
  },
  decodeWrite(r) {
    const action = r.bool() ? 'enable' : 'disable';
    return { type: 'flag', action, observed: decodeDots(r) };
  },

  requestCodes: Object.values(codes),
  encodeRequest(w, { action }) {
    w.u8(codes[action]);
  },
  decodeRequest: (_, code) => ({ type: 'flag', action: code === codes.enable ? 'enable' : 'disable' }),

  view: ({ writes }) => ({ type: 'flag', enabled: writes.entries.size > 0 }),
};
