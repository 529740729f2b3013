import { equalBytes, replicaId, unreachable, type ReplicaId } from '@skerry/base';
import { CausalContext } from './context.ts';
import { sortedEntries } from './dot-store.ts';
import { equalDots, type Dot } from './dot.ts';
import type { Operation, OperationBody } from './operation.ts';
import type { WriteRequest } from './prepare.ts';
import { compareStamps, stampAfter, stampZero, type Stamp } from './stamp.ts';
import type { CounterState } from './types/counter/counter.ts';
import { isReset, type IncrementSet } from './types/counter/increments.ts';
import type { ObservedIncrements } from './types/counter/observed.ts';
import type { DocumentState } from './types/document/document.ts';
import { valuesOfFields } from './types/map/map.ts';
import { replacing } from './types/map/replaced.ts';
import { crdtOf, type DeletedPart, type Part } from './types/registry.ts';
import { elementIndexOf } from './types/set/set.ts';
import { isLiving, isTombstone, valueStamp, visiblePart, writeStamp, type Value } from './value.ts';

export interface Remover {
  /** A placeholder dot for the operations. The caller replaces it with a distinct dot for each. */
  readonly dot: Dot;
  /** True for a write of the local region, which must not be removed. */
  readonly isLocal: (dot: Dot) => boolean;
}

type IsLocal = Remover['isLocal'];

/**
 * The operations that repeat a delete, `remove`, `disable` or `reset`, but only for the remote writes in `value`. They
 * list the dots that they remove, and have the lowest timestamp above the value's. A write that `value` lacks therefore
 * survives them, however late they are applied.
 */
export function prepareRemoteRemoval(value: Value, request: WriteRequest, { dot, isLocal }: Remover): Operation[] {
  const stamp = stampAfter(valueStamp(value), 0, replicaId(0));
  if (request.type !== 'delete') {
    const body = remoteRemovalOf(visiblePart(value), request, isLocal);
    return body === null ? [] : [{ dot, stamp, body }];
  }
  const living = value.parts.filter(isLiving);
  const deleteOf = (parts: readonly Part[], at: Stamp): Operation[] => {
    const deleted = parts.flatMap((part) => remoteDeleteOf(part, isLocal) ?? []);
    return deleted.length === 0 ? [] : [{ dot, stamp: at, body: { type: 'delete', parts: deleted } }];
  };
  // A later timestamp would also delete a local share of a bounded counter, and local increments that add up to 0.
  const counters = living.filter(
    (part) => (part.type === 'counter' || part.type === 'boundedCounter') && hasLocalWrite(part, isLocal),
  );
  const others = living.filter((part) => !counters.includes(part));
  return [...deleteOf(others, stamp), ...deleteOf(counters, stampZero)];
}

/** True if a delete, `remove`, `disable` or `reset` finds nothing in `value`, or misses one of the fields that it names. */
export function findsNothing(value: Value | null, request: WriteRequest): boolean {
  const part = value && visiblePart(value);
  if (request.type === 'delete' || part?.type !== request.type) return part === null;
  if (part.type === 'counter') return liveGenerations(part, () => false).length === 0;
  if (part.type === 'flag') return part.writes.entries.size === 0;
  if (part.type === 'map' && 'names' in request)
    return request.names.some((name) => valuesOfFields(part, [name]).length === 0);
  return part.type === 'set' && 'element' in request && elementIndexOf(part).addsOf(request.element).length === 0;
}

/**
 * Deletes a key that has no value here, as of `stamp`. Returns null if the key has a value or a later delete. The resulting *blind
 * tombstone* names no write that it replaces, and wins over every register with an earlier timestamp.
 */
export function prepareBlindDelete(value: Value | null, { dot, stamp }: Omit<Operation, 'body'>): Operation | null {
  if (value !== null && (!isTombstone(value) || compareStamps(valueStamp(value), stamp) >= 0)) return null;
  return { dot, stamp, body: { type: 'delete', parts: [{ type: 'register', replaces: null }] } };
}

/** True for a tombstone from {@link prepareBlindDelete}, and for that of a quorum-less delete, which only its writer tells apart. */
export function isBlindTombstone(part: Part | null): boolean {
  return part?.type === 'register' && part.value === null && part.replaces === null && part.expiresAtMs === undefined;
}

/**
 * A merging type ignores timestamps, so its writes survive a blind tombstone. This deletes them, if all of them precede `deletedAt`.
 * A part with a later write stays whole, because its earlier writes cannot be told apart.
 */
export function prepareLateRemoval(value: Value, deletedAt: Stamp, remover: Remover): Operation[] {
  const isLate = value.parts.every((part) => !isLiving(part) || compareStamps(writeStamp(part), deletedAt) < 0);
  return isLate ? prepareRemoteRemoval(value, { type: 'delete' }, remover) : [];
}

/** True if a replica that has applied `seen` has every write and removal in `value`. A counter does not record its resets' dots. */
export function isKnownTo(value: Value, seen: CausalContext): boolean {
  return value.parts.every((part) => {
    if (part.type === 'counter' || part.deadlines?.some(({ dot }) => !seen.has(dot)) === true) return false;
    return part.type === 'register' ? seen.has(part.dot) : seen.covers(part.writes.context);
  });
}

function remoteRemovalOf(part: Part | null, request: WriteRequest, isLocal: IsLocal): OperationBody | null {
  if (part?.type !== request.type) return null;
  if (part.type === 'counter') {
    const observed = remoteIncrements(part, isLocal);
    return observed.size === 0 ? null : { type: 'counter', action: 'reset', observed };
  }
  if (part.type === 'flag') {
    const observed = remoteDots(sortedEntries(part.writes), isLocal);
    return observed.length === 0 ? null : { type: 'flag', action: 'disable', observed };
  }
  if (part.type === 'map' && request.type === 'map' && request.action === 'remove') {
    const remote = valuesOfFields(part, request.names).filter(({ dot }) => !isLocal(dot));
    return remote.length === 0 ? null : { type: 'map', fields: [], replaced: replacing(part, remote) };
  }
  if (part.type !== 'set' || request.type !== 'set') return null;
  const adds = sortedEntries(part.writes).filter(({ payload }) => equalBytes(payload, request.element));
  const observed = remoteDots(adds, isLocal);
  return observed.length === 0 ? null : { type: 'set', action: 'remove', observed };
}

/** The delete of a live part's remote writes; null if it has none. */
function remoteDeleteOf(part: Part, isLocal: IsLocal): DeletedPart | null {
  if (!hasLocalWrite(part, isLocal)) return crdtOf(part).observe(part);
  switch (part.type) {
    case 'register':
      return null;
    case 'counter': {
      const observed = remoteIncrements(part, isLocal);
      return observed.size === 0 ? null : { type: 'counter', observed };
    }
    case 'document':
      return remoteDocumentDelete(part, isLocal);
    case 'map': {
      const observed = crdtOf(part)
        .dots(part)
        .filter((dot) => !isLocal(dot));
      return observed.length === 0 ? null : { type: 'map', observed, replaced: [] };
    }
    case 'set':
    case 'flag':
    case 'multiRegister':
    case 'boundedCounter': {
      const observed = remoteDots(sortedEntries<unknown>(part.writes), isLocal);
      return observed.length === 0 ? null : { type: part.type, observed };
    }
    default:
      return unreachable(part);
  }
}

function hasLocalWrite(part: Part, isLocal: IsLocal): boolean {
  if (part.type === 'counter') return liveGenerations(part, isLocal).some((generation) => generation.isLocal);
  // Ignore empty accounts: a region opens one automatically when another region's account arrives.
  if (part.type === 'boundedCounter')
    return sortedEntries(part.writes).some(({ dot, payload }) => payload.account.left > 0n && isLocal(dot));
  return crdtOf(part).dots(part).some(isLocal);
}

function remoteDots(entries: readonly { readonly dot: Dot }[], isLocal: IsLocal): Dot[] {
  return entries.map(({ dot }) => dot).filter((dot) => !isLocal(dot));
}

interface LiveGeneration {
  readonly replica: ReplicaId;
  readonly name: number;
  readonly seen: IncrementSet;
  readonly isLocal: boolean;
}

/** The generations of a counter that are not reset. */
function liveGenerations({ entries }: CounterState, isLocal: IsLocal): LiveGeneration[] {
  return [...entries].flatMap(([replica, { generations }]) =>
    [...generations].flatMap(([name, generation]) => {
      if (isReset(generation)) return [];
      const { seen } = generation;
      const sequences = [name, seen.prefix.upTo, ...seen.beyond.keys()];
      return { replica, name, seen, isLocal: sequences.some((sequence) => isLocal({ replica, sequence })) };
    }),
  );
}

function remoteIncrements(state: CounterState, isLocal: IsLocal): ObservedIncrements {
  const observed = new Map<ReplicaId, Map<number, IncrementSet>>();
  for (const { replica, name, seen } of liveGenerations(state, isLocal).filter((one) => !one.isLocal))
    observed.set(replica, new Map(observed.get(replica)).set(name, seen));
  return observed;
}

/** A local change cannot exist without the generations that it builds on, so those stay. */
function remoteDocumentDelete({ writes }: DocumentState, isLocal: IsLocal): DeletedPart | null {
  const chunks = sortedEntries(writes);
  const needed = chunks.flatMap(({ dot, payload }) => (isLocal(dot) ? payload.generations : []));
  const isNeeded = (generation: Dot): boolean => needed.some((one) => equalDots(one, generation));
  const ended = chunks.flatMap(({ payload }) => payload.generations.filter((one) => !isNeeded(one)));
  const observed = chunks.filter(({ payload }) => !payload.generations.every(isNeeded)).map(({ dot }) => dot);
  const generations = CausalContext.of(ended).dots(Number.POSITIVE_INFINITY) ?? [];
  return observed.length === 0 ? null : { type: 'document', observed, generations };
}
