import { compareText, utf8Encode, type ByteReader, type ByteWriter } from '@skerry/base';
import { CausalContext } from '../../context.ts';
import { DotEntries, entryName } from '../../dot-entries.ts';
import { compactStore, decodeDots, encodeDots, removeDelta } from '../../dot-store.ts';
import { compareDots, equalDots, type Dot } from '../../dot.ts';
import { lifetimeOfDelete, lifetimeOfWrite, outlivesDelete } from '../../lifetime.ts';
import { checkLimit, type ValueLimits } from '../../limits.ts';
import { isStoreSeen, mixStore, storeKnows, storeWithoutSeen } from '../../observed-remove.ts';
import type { Loss, TypeDescription } from '../../type-description.ts';
import {
  compareWrites,
  decodeAscending,
  decodeFields,
  encodeFields,
  fieldBytes,
  fieldEntries,
  indexOf,
  mergeFields,
  withoutArrived,
  type FieldEntry,
  type MapState,
} from './fields.ts';
import {
  combine,
  decodeNames,
  decodeReplaced,
  earlyRemovals,
  encodeNames,
  encodeReplaced,
  endedDots,
  renameReplaced,
  replacing,
  type ReplacedFields,
} from './replaced.ts';

/** A field's name, and its value as JSON. Lists of fields are sorted by name, and have no name twice. */
export type MapField = readonly [name: string, json: string];

/** Writes `fields`, and removes the values in `replaced`. A removal writes no fields. */
export interface MapOperation {
  readonly type: 'map';
  readonly fields: readonly MapField[];
  readonly replaced: readonly ReplacedFields[];
}

/** `names` is sorted, and has no name twice. */
export type MapRequest =
  | { readonly type: 'map'; readonly action: 'update'; readonly fields: readonly MapField[] }
  | { readonly type: 'map'; readonly action: 'remove'; readonly names: readonly string[] };

/** A delete removes the writes in `observed` entirely. It has `replaced` if it stands in for a {@link MapOperation}. */
export interface DeletedMap {
  readonly type: 'map';
  readonly observed: readonly Dot[];
  readonly replaced: readonly ReplacedFields[];
}

export interface MapView {
  readonly type: 'map';
  /** A JSON object in UTF-8, sorted by name. */
  readonly fields: Uint8Array;
}

const codes = { update: 14, remove: 15 };

/**
 * A map from names to JSON values. Each field is a multi-value register that shows its latest value. The other values
 * stay until a write has seen them, because a third replica may remove the latest without having seen them.
 */
export const map: TypeDescription<MapState, MapOperation, MapRequest, DeletedMap, MapView> = {
  type: 'map',
  merge(a, b, losses) {
    const { state, added } = mergeFields(a, b);
    for (const name of new Set(added.map(({ field }) => field))) losses.push(...lossesOf(name, a, state));
    return state;
  },
  isLiving,
  weight: ({ writes }) => 1 + writes.entries.size,
  compact(state, seen) {
    const writes = compactStore(state.writes, seen);
    if (state.removedEarly.size === 0) return { ...state, writes };
    const removedEarly = withoutArrived(state.removedEarly, writes.context.minus(state.writes.context));
    return { ...state, writes, removedEarly };
  },
  digest: mixStore,
  dots: liveDots,
  withoutSeen(state, own, seen) {
    const writes = storeWithoutSeen(state.writes, own?.writes ?? null, seen);
    return writes === state.writes ? state : { ...state, writes };
  },
  knows,
  isSeen: isStoreSeen,
  encode: encodeFields,
  decode: decodeFields,

  prepare: (state, request, { limits }) => prepare(state, request, limits),
  delta: ({ fields, replaced }, dot, stamp) => ({
    type: 'map',
    ...lifetimeOfWrite(stamp),
    writes: {
      entries: DotEntries.of(fields.map(([field, json]) => ({ dot, field, payload: { json, stamp } }))),
      context: CausalContext.of([dot]),
    },
    removedEarly: earlyRemovals(replaced, [dot]),
  }),
  removes: ({ replaced }) => ({ dots: endedDots(replaced) }),
  residual: removalOf,
  asDelete: (write) => (write.fields.length === 0 ? removalOf(write) : null),
  rename: (write, renamer) => ({ ...write, replaced: renameReplaced(write.replaced, renamer) }),
  copies: {
    wasReplaced: (state, copy, first) => knows(state, copy) && indexOf(state.writes.entries).countOfDot(first) > 0,
    // The original keeps the fields that the duplicate has not lost, so the duplicate writes none.
    observing(write, first, { state, copy }) {
      const lost = indexOf(state.writes.entries)
        .ofDot(first)
        .filter((entry) => storeKnows(state, copy) || state.removedEarly.has(entryName({ ...entry, dot: copy })));
      return { ...write, fields: [], replaced: combine([...write.replaced, ...replacing(state, lost)]) };
    },
  },
  encodeWrite(w, { fields, replaced }) {
    encodeFieldList(w, fields);
    encodeReplaced(w, replaced);
  },
  decodeWrite: (r) => ({ type: 'map', fields: decodeFieldList(r), replaced: decodeReplaced(r) }),

  observe: (state) => (isLiving(state) ? { type: 'map', observed: liveDots(state), replaced: [] } : null),
  deletion: ({ observed, replaced }, dot, stamp) => ({
    type: 'map',
    ...lifetimeOfDelete(stamp),
    writes: removeDelta(dot, observed),
    removedEarly: earlyRemovals(replaced, [...observed, dot]),
  }),
  removedByDelete: ({ observed, replaced }) => ({ dots: [...observed, ...endedDots(replaced)] }),
  renameDeleted: ({ observed, replaced }, renamer) => ({
    type: 'map',
    observed: renamer.dots(observed),
    replaced: renameReplaced(replaced, renamer),
  }),
  encodeDeleted(w, { observed, replaced }) {
    encodeDots(w, observed);
    encodeReplaced(w, replaced);
  },
  decodeDeleted: (r) => ({ type: 'map', observed: decodeDots(r), replaced: decodeReplaced(r) }),

  requestCodes: Object.values(codes),
  encodeRequest(w, request) {
    w.u8(codes[request.action]);
    if (request.action === 'update') encodeFieldList(w, request.fields);
    else encodeNames(w, request.names);
  },
  decodeRequest: (r, code) =>
    code === codes.update
      ? { type: 'map', action: 'update', fields: decodeFieldList(r) }
      : { type: 'map', action: 'remove', names: decodeNames(r) },

  view({ writes }) {
    const shown = fieldEntries(writes.entries)
      .toSorted((a, b) => compareText(a.field, b.field) || compareWrites(b, a))
      .filter(({ field }, at, all) => all[at - 1]?.field !== field);
    const members = shown.map(({ field, payload }) => `${JSON.stringify(field)}:${payload.json}`);
    return { type: 'map', fields: utf8Encode(`{${members.join(',')}}`) };
  },
};

function isLiving(state: MapState): boolean {
  return state.writes.entries.size > 0 || outlivesDelete(state);
}

function knows(state: MapState, write: Dot): boolean {
  return storeKnows(state, write) || indexOf(state.removedEarly).countOfDot(write) > 0;
}

/** Sorted, and each only once. */
function liveDots({ writes }: MapState): readonly Dot[] {
  const dots = writes.entries.values().map(({ dot }) => dot);
  return dots.sort(compareDots).filter((dot, at) => at === 0 || !equalDots(dot, dots[at - 1] as Dot));
}

function removalOf({ replaced }: MapOperation): DeletedMap | null {
  return replaced.length === 0 ? null : { type: 'map', observed: [], replaced };
}

/** All values, shown or not, of the named fields. */
export function valuesOfFields({ writes }: MapState, names: readonly string[]): readonly FieldEntry[] {
  const index = indexOf(writes.entries);
  return names.flatMap((name) => index.ofField(name));
}

function prepare(state: MapState | null, request: MapRequest, limits: ValueLimits): MapOperation | null {
  const fields = request.action === 'update' ? request.fields : [];
  const names = request.action === 'update' ? fields.map(([name]) => name) : request.names;
  const observed = state === null ? [] : valuesOfFields(state, names);
  const replaced = state === null ? [] : replacing(state, observed);
  if (request.action === 'remove') return replaced.length === 0 ? null : { type: 'map', fields, replaced };
  // An update without fields only creates the map.
  if (fields.length === 0 && state !== null && isLiving(state)) return null;
  const stored = state === null ? 0 : indexOf(state.writes.entries).bytes;
  const kept = observed.reduce((bytes, { field, payload }) => bytes - fieldBytes(field, payload.json), stored);
  const total = fields.reduce((bytes, [name, json]) => bytes + fieldBytes(name, json), kept);
  checkLimit(limits, 'valueBytesMax', total);
  if (state !== null) checkLimit(limits, 'contextRangesMax', state.writes.context.rangeCount);
  return { type: 'map', fields, replaced };
}

/** The values of a field that a merge has hidden, unless they equal the shown value or were hidden before. */
function lossesOf(field: string, before: MapState, merged: MapState): Loss<MapState>[] {
  const [winner, ...hidden] = valuesOfFields(merged, [field]).toSorted((x, y) => compareWrites(y, x));
  if (winner === undefined || hidden.length === 0) return [];
  // Of the values from before the merge, only the latest was not hidden already.
  const wasShown = [winner, ...hidden].find(({ dot }) => storeKnows(before, dot));
  return hidden
    .filter(
      (entry) => (entry === wasShown || !storeKnows(before, entry.dot)) && entry.payload.json !== winner.payload.json,
    )
    .map((entry) => ({
      reason: 'laterStamp',
      loser: singleFieldState(entry),
      stamp: entry.payload.stamp,
      winnerStamp: winner.payload.stamp,
      field: { name: field, winner: singleFieldState(winner) },
    }));
}

/** A state that contains only this value, for the conflict ledger. */
function singleFieldState({ dot, field, payload }: FieldEntry): MapState {
  return map.delta({ type: 'map', fields: [[field, payload.json]], replaced: [] }, dot, payload.stamp);
}

function encodeFieldList(w: ByteWriter, fields: readonly MapField[]): void {
  w.varint(fields.length);
  for (const [name, json] of fields) w.text(name).text(json);
}

function decodeFieldList(r: ByteReader): readonly MapField[] {
  const next = (): MapField => [r.text(), r.text()];
  return decodeAscending(r, { bytesMin: 2, next, compare: ([a], [b]) => compareText(a, b) });
}
