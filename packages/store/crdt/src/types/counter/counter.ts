import { DecodeError, type ByteReader, type ByteWriter, type ReplicaId } from '@skerry/base';
import type { CausalContext } from '../../context.ts';
import type { Dot } from '../../dot.ts';
import {
  firstIncrement,
  decodeIncrements,
  encodeIncrements,
  foldUpTo,
  hasIncrement,
  isReset,
  mergeGenerations,
  noIncrements,
  singleIncrement,
  totalsBySign,
  total,
  union,
  type Generation,
  type IncrementSet,
} from './increments.ts';
import {
  decodeByReplica,
  decodeGenerations,
  decodeObserved,
  encodeObserved,
  sortedByKey,
  renameObserved,
  removedIncrements,
  type ObservedIncrements,
} from './observed.ts';
import {
  decodeLifetime,
  lifetimeOfDelete,
  encodeLifetime,
  latestStamp,
  mergeLifetimes,
  mixLifetime,
  outlivesDelete,
  lifetimeOfWrite,
  type Lifetime,
} from '../../lifetime.ts';
import { checkLimit, type ValueLimits } from '../../limits.ts';
import { mixNumber, mixBigInt } from '../../digest-hash.ts';
import type { Stamp } from '../../stamp.ts';
import type { JoinPeer, Loss, Receiver, TypeDescription } from '../../type-description.ts';
import { readSigned, writeSigned } from '../document/wide-integers.ts';
import { resetCollectedIncrements } from './collected-increments.ts';

/**
 * One replica's increments, grouped into generations. A generation's ID is the sequence of its first increment's {@link
 * Dot}. A writer starts a new generation if the previous one is fully reset, or if it lacks that generation's first
 * increment. Increments after a delete therefore never share a generation with the deleted ones, whose tombstone a
 * replica may have collected (as in Baquero, Almeida and Lerche 2016, "The problem with embedded CRDT counters and a
 * solution").
 */
export interface CounterEntry {
  /** Generations below this one have ended: all of their increments are reset, and they are no longer stored. */
  readonly endedBelow: number;
  /** The generations by their first sequence. Never empty. */
  readonly generations: ReadonlyMap<number, Generation>;
}

/**
 * A PN-counter (Shapiro et al. 2011) with per-replica totals and an observed reset. A reset or delete removes exactly
 * the increments that its writer saw, so a concurrent increment survives and counts once. Removed increments never come
 * back, because the set of reset increments only grows.
 */
export interface CounterState extends Lifetime {
  readonly type: 'counter';
  readonly entries: ReadonlyMap<ReplicaId, CounterEntry>;
}

export interface CounterIncrement {
  readonly type: 'counter';
  readonly action: 'add';
  readonly amount: bigint;
  /** The increment's generation, which is its own sequence if it starts a new one. */
  readonly generation: number;
  /** See {@link CounterEntry}; no higher than `generation`. */
  readonly endedBelow: number;
}

export type CounterOperation =
  | CounterIncrement
  | { readonly type: 'counter'; readonly action: 'reset'; readonly observed: ObservedIncrements };

export type CounterRequest =
  | { readonly type: 'counter'; readonly action: 'add'; readonly amount: number }
  | { readonly type: 'counter'; readonly action: 'reset' };

export interface DeletedCounter {
  readonly type: 'counter';
  readonly observed: ObservedIncrements;
}

export interface CounterView {
  readonly type: 'counter';
  /** A decimal integer of any size. */
  readonly total: string;
}

const codes = { add: 2, reset: 3 };

export const counter: TypeDescription<CounterState, CounterOperation, CounterRequest, DeletedCounter, CounterView> = {
  type: 'counter',
  merge,
  isLiving: (state) => counterSum(state) !== 0n || outlivesDelete(state),
  weight({ entries }) {
    let weight = 1;
    for (const { generations } of entries.values())
      for (const { seen, reset } of generations.values()) weight += 2 + seen.beyond.size + reset.beyond.size;
    return weight;
  },
  compact,
  digest: mixState,
  dots,
  contentDots: ({ entries }) =>
    [...entries].flatMap(([replica, { generations }]) =>
      [...generations].flatMap(([sequence, generation]) => (isReset(generation) ? [] : { replica, sequence })),
    ),
  withoutSeen,
  withoutCollected,
  knows: (state, write) => generationOfIncrement(state, write) !== null,
  isSeen: (state, seen) => dots(state).every((dot) => seen.has(dot)),
  encode: encodeState,
  decode: decodeState,

  prepare,
  delta,
  removes: (write) => (write.action === 'add' ? { dots: [] } : removedIncrements(write.observed)),
  residual(write, dot) {
    if (write.action !== 'add') return 'all';
    // The remover may have folded this increment into a prefix, so record it here as both seen and reset. Record it
    // individually, because other increments of its generation may have been applied and collected.
    return deletedIncrement(dot, write.generation, write.amount);
  },
  deleteOriginal(state, duplicate, { to }) {
    const generation = generationOfIncrement(state, to);
    return duplicate.action !== 'add' || generation === null
      ? null
      : deletedIncrement(to, generation, duplicate.amount);
  },
  asDelete: (write) => (write.action === 'add' ? null : { type: 'counter', observed: write.observed }),
  rename: (write, names) =>
    write.action === 'add'
      ? write
      : { ...write, observed: renameObserved(write.observed, (replica) => names.of(replica)) },
  adjustForPromotion: (write, state, replica) =>
    write.action === 'add' ? clampEndedBelow(write, state, replica) : write,
  withoutDeleted,
  encodeWrite(w, write) {
    w.bool(write.action === 'add');
    if (write.action === 'reset') return encodeObserved(w, write.observed);
    writeSigned(w, write.amount);
    w.varint(write.generation).varint(write.endedBelow);
  },
  decodeWrite(r) {
    if (!r.bool()) return { type: 'counter', action: 'reset', observed: decodeObserved(r) };
    const amount = readSigned(r);
    const generation = r.varint();
    const endedBelow = r.varint();
    if (endedBelow > generation) throw new DecodeError('a counter refers to a generation that has ended');
    return { type: 'counter', action: 'add', amount, generation, endedBelow };
  },

  // Includes a counter that looks deleted, because increments that add up to 0 may have survived the previous delete.
  observe: (state) => ({ type: 'counter', observed: observedIncrements(state) }),
  deletion: ({ observed }, _, stamp) => ({
    type: 'counter',
    ...lifetimeOfDelete(stamp),
    entries: resetEntries(observed),
  }),
  removedByDelete: ({ observed }) => removedIncrements(observed),
  renameDeleted: (one, names) => ({ ...one, observed: renameObserved(one.observed, (replica) => names.of(replica)) }),
  encodeDeleted: (w, { observed }) => encodeObserved(w, observed),
  decodeDeleted: (r) => ({ type: 'counter', observed: decodeObserved(r) }),

  requestCodes: Object.values(codes),
  encodeRequest(w, request) {
    w.u8(codes[request.action]);
    if (request.action === 'add') w.bool(request.amount < 0).varint(Math.abs(request.amount));
  },
  decodeRequest(r, code) {
    if (code === codes.reset) return { type: 'counter', action: 'reset' };
    const isNegative = r.bool();
    const amount = r.varint();
    return { type: 'counter', action: 'add', amount: isNegative ? -amount : amount };
  },

  view: (state) => ({ type: 'counter', total: counterSum(state).toString() }),
};

/**
 * Turns `request` into an operation. `state` must include all of the writer's own increments. Returns null for a reset
 * of a counter that does not exist.
 * @throws RangeError if the amount is not a safe integer; LimitError if too many increments are unfolded.
 */
function prepare(
  state: CounterState | null,
  request: CounterRequest,
  { dot, limits }: { dot: Dot; limits: ValueLimits },
): CounterOperation | null {
  if (request.action === 'reset') {
    return state === null ? null : { type: 'counter', action: 'reset', observed: observedIncrements(state) };
  }
  if (!Number.isSafeInteger(request.amount)) throw new RangeError(`not a safe integer: ${request.amount}`);
  if (state !== null) {
    let unfolded = 0;
    for (const { generations } of state.entries.values())
      for (const { seen, reset } of generations.values()) unfolded += seen.beyond.size + reset.beyond.size;
    checkLimit(limits, 'unfoldedIncrementsMax', unfolded);
  }
  const entry = state?.entries.get(dot.replica);
  const generation = generationFor(entry, dot.sequence);
  const endedBelow = endedBelowOf(entry, generation);
  return { type: 'counter', action: 'add', amount: BigInt(request.amount), generation, endedBelow };
}

/** The generation that the replica's next increment belongs to. */
function generationFor(entry: CounterEntry | undefined, sequence: number): number {
  if (entry === undefined) return sequence;
  const last = Math.max(...entry.generations.keys());
  const generation = entry.generations.get(last);
  const canContinue = generation !== undefined && generation.seen.prefix.upTo > 0 && !isReset(generation);
  return canContinue ? last : sequence;
}

/** The generation below which all known increments of the replica are reset; at most `generation`. */
function endedBelowOf(entry: CounterEntry | undefined, generation: number): number {
  if (entry === undefined) return 0;
  let lowest = generation;
  for (const [id, increments] of entry.generations) if (id < lowest && !isReset(increments)) lowest = id;
  return lowest;
}

/**
 * Lowers the increment's `endedBelow` to what the committed `state` confirms. Its writer may have relied on a pending
 * reset that was then rejected.
 */
function clampEndedBelow(op: CounterIncrement, state: CounterState | null, replica: ReplicaId): CounterIncrement {
  const confirmed = Math.min(op.endedBelow, endedBelowOf(state?.entries.get(replica), op.generation));
  return confirmed === op.endedBelow ? op : { ...op, endedBelow: confirmed };
}

/** The generation of an increment in `state`; null if `state` no longer has the increment. */
export function generationOfIncrement(state: CounterState | null, { replica, sequence }: Dot): number | null {
  let found: number | null = null;
  for (const [id, { seen }] of state?.entries.get(replica)?.generations ?? [])
    if (id <= sequence && hasIncrement(seen, sequence) && id > (found ?? 0)) found = id;
  return found;
}

function deletedIncrement({ replica, sequence }: Dot, generation: number, amount: bigint): DeletedCounter {
  return {
    type: 'counter',
    observed: new Map([[replica, new Map([[generation, singleIncrement(sequence, amount)]])]]),
  };
}

/** All increments in `state`, which a reset or delete removes. */
function observedIncrements(state: CounterState): ObservedIncrements {
  return new Map(
    Array.from(state.entries, ([replica, { generations }]) => [
      replica,
      new Map(Array.from(generations, ([id, { seen }]) => [id, seen] as const)),
    ]),
  );
}

function delta(op: CounterOperation, dot: Dot, stamp: Stamp): CounterState {
  if (op.action === 'reset') return { type: 'counter', ...lifetimeOfWrite(stamp), entries: resetEntries(op.observed) };
  const { generation, endedBelow, amount } = op;
  const seen = generation === dot.sequence ? firstIncrement(generation, amount) : singleIncrement(dot.sequence, amount);
  const generations = new Map([[generation, { seen, reset: noIncrements }]]);
  return { type: 'counter', ...lifetimeOfWrite(stamp), entries: new Map([[dot.replica, { endedBelow, generations }]]) };
}

/**
 * The entries of a reset. They mark `observed` as both seen and reset, so the reset can arrive before the increments
 * that it removes.
 */
function resetEntries(observed: ObservedIncrements): ReadonlyMap<ReplicaId, CounterEntry> {
  return new Map(
    Array.from(observed, ([replica, sets]) => [
      replica,
      { endedBelow: 0, generations: new Map(Array.from(sets, ([id, set]) => [id, { seen: set, reset: set }])) },
    ]),
  );
}

/**
 * Adapts an incoming delta to the receiver. Increments that the receiver has applied but no longer has were reset and
 * collected. A late delta must not start a prefix that claims to contain them.
 */
function withoutDeleted(part: CounterState, { state, applied }: Receiver<CounterState>): CounterState {
  const entries = new Map<ReplicaId, CounterEntry>();
  for (const [replica, { endedBelow, generations }] of part.entries) {
    const known = state?.entries.get(replica)?.generations;
    const incoming = new Map<number, Generation>();
    for (const [id, generation] of generations) {
      if (generation.reset === noIncrements) incoming.set(id, arrivingIncrement(generation, { replica, applied }));
      else if (known?.has(id) === true || !wasApplied(id, generation.seen, { replica, applied }))
        incoming.set(id, generation);
    }
    if (incoming.size > 0) entries.set(replica, { endedBelow, generations: incoming });
  }
  return { ...part, entries };
}

/**
 * If a generation's first increment arrives after a later dot, store it individually and not as a prefix. The later
 * increment may have been reset and collected.
 */
function arrivingIncrement(
  generation: Generation,
  { replica, applied }: { replica: ReplicaId; applied: CausalContext },
): Generation {
  const { upTo } = generation.seen.prefix;
  if (upTo === 0 || (applied.prefixEndOf(replica) < upTo && applied.exceptionsOf(replica).every(([, to]) => to < upTo)))
    return generation;
  return { seen: singleIncrement(upTo, total(generation.seen)), reset: noIncrements };
}

/** True if the receiver has applied all of these increments. */
function wasApplied(
  id: number,
  { prefix, beyond }: IncrementSet,
  { replica, applied }: { replica: ReplicaId; applied: CausalContext },
): boolean {
  if (prefix.upTo > 0 && !applied.hasRange(replica, id, prefix.upTo)) return false;
  for (const sequence of beyond.keys()) if (!applied.has({ replica, sequence })) return false;
  return true;
}

function merge(a: CounterState, b: CounterState): CounterState {
  const entries = new Map(a.entries);
  for (const [replica, theirs] of b.entries) {
    const mine = entries.get(replica);
    entries.set(replica, mine === undefined ? theirs : mergeEntries(mine, theirs));
  }
  return { type: 'counter', ...mergeLifetimes(a, b), entries };
}

function mergeEntries(a: CounterEntry, b: CounterEntry): CounterEntry {
  const endedBelow = Math.max(a.endedBelow, b.endedBelow);
  const generations = new Map<number, Generation>();
  for (const [id, generation] of [...a.generations, ...b.generations]) {
    if (id < endedBelow) continue;
    const known = generations.get(id);
    generations.set(id, known === undefined ? generation : mergeGenerations(known, generation));
  }
  return { endedBelow, generations };
}

export function counterSum(state: CounterState): bigint {
  let sum = 0n;
  for (const { generations } of state.entries.values())
    for (const { seen, reset } of generations.values()) sum += total(seen) - total(reset);
  return sum;
}

/**
 * Folds increments into prefixes. `seen` must contain only dots that are already applied to the state or that belong to
 * other keys. A replica numbers its writes across all keys, so without this, one key's increments would rarely form a
 * prefix.
 */
function compact(state: CounterState, seen: CausalContext): CounterState {
  const entries = new Map<ReplicaId, CounterEntry>();
  for (const [replica, { endedBelow, generations }] of state.entries) {
    const upTo = seen.prefixEndOf(replica);
    const folded = Array.from(generations, ([id, generation]) => [id, foldUpTo(generation, upTo)] as const);
    entries.set(replica, { endedBelow, generations: new Map(folded) });
  }
  return { ...state, entries };
}

/** The individual dots of a prefix are unknown, so its upper bound represents them. */
function dots({ entries }: CounterState): readonly Dot[] {
  const found: Dot[] = [];
  for (const [replica, { generations }] of entries) {
    for (const { seen } of generations.values()) {
      if (seen.prefix.upTo > 0) found.push({ replica, sequence: seen.prefix.upTo });
      for (const sequence of seen.beyond.keys()) found.push({ replica, sequence });
    }
  }
  return found;
}

function mixState(state: CounterState): void {
  mixLifetime(state);
  for (const [replica, { endedBelow, generations }] of sortedByKey(state.entries)) {
    mixNumber(replica);
    mixNumber(endedBelow);
    for (const [id, { seen, reset }] of sortedByKey(generations)) {
      mixNumber(id);
      for (const set of [seen, reset]) {
        const { plus, minus } = totalsBySign(set);
        mixBigInt(plus);
        mixBigInt(minus);
      }
    }
  }
}

function withoutSeen(state: CounterState, own: CounterState | null, seen: CausalContext): CounterState {
  return mapGenerations(state, (generation, replica, id) =>
    own?.entries.get(replica)?.generations.has(id) === true
      ? generation
      : resetSeen(generation, { replica, name: id, seen }),
  );
}

/**
 * Resets the increments that the other side of a join has deleted and collected. If it deleted an unknown part of a
 * prefix, the receiving side decides: it resets the entire prefix and reports the incoming counter as a loss. The side
 * that has the prefix leaves it unchanged until it receives that reset.
 */
function withoutCollected(
  state: CounterState,
  other: JoinPeer<CounterState>,
  losses: Loss<CounterState>[],
): CounterState {
  let isLost = false;
  const updated = mapGenerations(state, (generation, replica, id) => {
    const entry = other.state?.entries.get(replica);
    if (id < (entry?.endedBelow ?? 0)) return generation;
    const known = entry?.generations.get(id);
    const exact = resetCollectedIncrements(generation, { replica, id, known, seen: other.applied });
    if (exact !== null) return exact;
    if (!other.isReceiver) return generation;
    isLost = true;
    return { ...generation, reset: union(generation.reset, { ...noIncrements, prefix: generation.seen.prefix }) };
  });
  const stamp = latestStamp(state);
  if (isLost) losses.push({ reason: 'laterStamp', loser: state, stamp, winnerStamp: stamp });
  return updated;
}

/** Applies `change` to each generation. Returns `state` itself if none changes. */
function mapGenerations(
  state: CounterState,
  change: (generation: Generation, replica: ReplicaId, id: number) => Generation,
): CounterState {
  let isSame = true;
  const entries = new Map<ReplicaId, CounterEntry>();
  for (const [replica, entry] of state.entries) {
    const generations = new Map<number, Generation>();
    for (const [id, generation] of entry.generations) {
      const updated = change(generation, replica, id);
      isSame &&= updated === generation;
      generations.set(id, updated);
    }
    entries.set(replica, { ...entry, generations });
  }
  return isSame ? state : { ...state, entries };
}

/** Resets the increments in `seen`. A prefix cannot be split, so it stays unless `seen` covers all of it. */
function resetSeen(
  generation: Generation,
  { replica, name: id, seen }: { readonly replica: ReplicaId; readonly name: number; readonly seen: CausalContext },
): Generation {
  const { prefix, beyond } = generation.seen;
  const coversPrefix = prefix.upTo > 0 && seen.hasRange(replica, id, prefix.upTo);
  const removed: IncrementSet = {
    prefix: coversPrefix ? prefix : noIncrements.prefix,
    beyond: new Map([...beyond].filter(([sequence]) => seen.has({ replica, sequence }))),
  };
  if (removed.prefix.upTo === 0 && removed.beyond.size === 0) return generation;
  return { seen: generation.seen, reset: union(generation.reset, removed) };
}

function encodeState(w: ByteWriter, state: CounterState): void {
  encodeLifetime(w, state);
  w.varint(state.entries.size);
  for (const [replica, { endedBelow, generations }] of sortedByKey(state.entries)) {
    w.u48(replica).varint(endedBelow).varint(generations.size);
    for (const [id, { seen, reset }] of sortedByKey(generations)) {
      w.varint(id);
      encodeIncrements(w, seen);
      encodeIncrements(w, reset);
    }
  }
}

function decodeState(r: ByteReader): CounterState {
  const lifetime = decodeLifetime(r);
  const entries = decodeByReplica(r, (): CounterEntry => {
    const endedBelow = r.varint();
    const generations = decodeGenerations(r, (): Generation => {
      const seen = decodeIncrements(r);
      const reset = decodeIncrements(r);
      if (reset.prefix.upTo > seen.prefix.upTo) throw new DecodeError('a reset exceeds what was seen');
      return { seen, reset };
    });
    for (const id of generations.keys())
      if (id < endedBelow) throw new DecodeError('a counter refers to a generation that has ended');
    return { endedBelow, generations };
  });
  return { type: 'counter', ...lifetime, entries };
}
