import { DecodeError, type ByteReader, type ByteWriter, type ReplicaId } from '@skerry/base';
import type { Dot } from '../../dot.ts';
import type { DotAlias, IncrementSum, RemovedWrites } from '../../type-description.ts';
import {
  decodeIncrements,
  encodeIncrements,
  hasIncrement,
  singleIncrement,
  noIncrements,
  union,
  withoutIncrement,
  type IncrementSet,
} from './increments.ts';

/** The increments that a reset or delete observed, by replica and generation. */
export type ObservedIncrements = ReadonlyMap<ReplicaId, ReadonlyMap<number, IncrementSet>>;

/** The increments that a reset of `observed` removes. A prefix with a single increment is listed as a dot. */
export function removedIncrements(observed: ObservedIncrements): RemovedWrites {
  const dots: Dot[] = [];
  const sums: IncrementSum[] = [];
  for (const [replica, sets] of observed) {
    for (const [generation, { prefix, beyond }] of sets) {
      if (prefix.upTo > generation) sums.push({ replica, generation, upTo: prefix.upTo });
      else if (prefix.upTo === generation) dots.push({ replica, sequence: generation });
      for (const sequence of beyond.keys()) dots.push({ replica, sequence });
    }
  }
  return { dots, sums };
}

export function renameObserved(
  observed: ObservedIncrements,
  aliasesOf: (replica: ReplicaId) => Iterable<DotAlias>,
): ObservedIncrements {
  let result = observed;
  for (const replica of observed.keys())
    for (const alias of aliasesOf(replica)) result = renameIncrement(result, alias);
  return result;
}

/**
 * Replaces the dot of a duplicate increment with that of its original, which is the one that counts (see `DotAlias`).
 */
function renameIncrement(
  observed: ObservedIncrements,
  { from, to, amount, generations }: DotAlias,
): ObservedIncrements {
  const sets = observed.get(from.replica);
  const source = sets?.get(generations.from);
  if (sets === undefined || source === undefined || !hasIncrement(source, from.sequence)) return observed;
  const renamed = new Map(observed);
  renamed.set(from.replica, new Map(sets).set(generations.from, withoutIncrement(source, from.sequence, amount)));
  // The original was already reset and collected.
  if (generations.to === null) return renamed;
  const others = renamed.get(to.replica);
  const target = others?.get(generations.to) ?? noIncrements;
  if (!hasIncrement(target, to.sequence)) {
    const set = union(target, singleIncrement(to.sequence, amount));
    renamed.set(to.replica, new Map(others).set(generations.to, set));
  }
  return renamed;
}

export function encodeObserved(w: ByteWriter, observed: ObservedIncrements): void {
  w.varint(observed.size);
  for (const [replica, sets] of sortedByKey(observed)) {
    w.u48(replica).varint(sets.size);
    for (const [id, set] of sortedByKey(sets)) {
      w.varint(id);
      encodeIncrements(w, set);
    }
  }
}

export function decodeObserved(r: ByteReader): ObservedIncrements {
  return decodeByReplica(r, () => decodeGenerations(r, () => decodeIncrements(r)));
}

export function sortedByKey<K extends number, T>(map: ReadonlyMap<K, T>): readonly (readonly [K, T])[] {
  return map.size < 2 ? [...map] : [...map].sort(([a], [b]) => a - b);
}

export function decodeByReplica<T>(r: ByteReader, next: () => T): ReadonlyMap<ReplicaId, T> {
  const byReplica = new Map<ReplicaId, T>();
  const count = r.count(10);
  let previous = -1;
  for (let i = 0; i < count; i++) {
    const replica = r.u48() as ReplicaId;
    if (replica <= previous) throw new DecodeError('replicas of a counter are out of order');
    byReplica.set(replica, next());
    previous = replica;
  }
  return byReplica;
}

export function decodeGenerations<T>(r: ByteReader, next: () => T): ReadonlyMap<number, T> {
  const generations = new Map<number, T>();
  const count = r.count(5);
  let previous = 0;
  for (let i = 0; i < count; i++) {
    const id = r.varint();
    if (id <= previous) throw new DecodeError('generations of a counter are out of order');
    generations.set(id, next());
    previous = id;
  }
  if (count === 0) throw new DecodeError('a counter has no increments');
  return generations;
}
