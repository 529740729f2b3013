import { DecodeError, type ByteReader, type ByteWriter } from '@skerry/base';
import { readSigned, readUnsigned, writeSigned, writeUnsigned } from '../document/wide-integers.ts';

/**
 * The totals of the positive and the negative increments of one generation (see `counter.ts`), up to the sequence
 * `upTo`. Both totals only grow.
 */
export interface CounterPrefix {
  /** 0 if there is no prefix. */
  readonly upTo: number;
  readonly plus: bigint;
  readonly minus: bigint;
}

/**
 * Increments of one generation: a prefix stored as totals, and later increments stored individually. A prefix contains
 * *every* increment of the generation up to its end. The longer of two prefixes therefore contains the shorter, and an
 * increment that arrives out of order still counts exactly once. For the same reason, a prefix can start only at the
 * generation's first increment. If that one is missing, it may have been deleted and collected, along with others.
 */
export interface IncrementSet {
  readonly prefix: CounterPrefix;
  /** The amounts of the increments above the prefix, by sequence. */
  readonly beyond: ReadonlyMap<number, bigint>;
}

export interface Generation {
  readonly seen: IncrementSet;
  /** The increments that resets and deletes have observed: a subset of `seen` that no longer counts. */
  readonly reset: IncrementSet;
}

const noPrefix: CounterPrefix = { upTo: 0, plus: 0n, minus: 0n };
export const noIncrements: IncrementSet = { prefix: noPrefix, beyond: new Map() };

/** A set with only the first increment of a generation, as a prefix. */
export function firstIncrement(sequence: number, amount: bigint): IncrementSet {
  return { prefix: extendPrefix(noPrefix, sequence, amount), beyond: new Map() };
}

export function singleIncrement(sequence: number, amount: bigint): IncrementSet {
  return { prefix: noPrefix, beyond: new Map([[sequence, amount]]) };
}

export function hasIncrement({ prefix, beyond }: IncrementSet, sequence: number): boolean {
  return sequence <= prefix.upTo || beyond.has(sequence);
}

/**
 * Removes one increment. If it is inside the prefix, the prefix still covers its dot but no longer includes its amount.
 */
export function withoutIncrement({ prefix, beyond }: IncrementSet, sequence: number, amount: bigint): IncrementSet {
  if (sequence <= prefix.upTo) {
    const reduced =
      amount >= 0n ? { ...prefix, plus: prefix.plus - amount } : { ...prefix, minus: prefix.minus + amount };
    return { prefix: reduced, beyond };
  }
  return { prefix, beyond: new Map([...beyond].filter(([other]) => other !== sequence)) };
}

export function total(set: IncrementSet): bigint {
  const { plus, minus } = totalsBySign(set);
  return plus - minus;
}

export function totalsBySign({ prefix, beyond }: IncrementSet): { plus: bigint; minus: bigint } {
  let { plus, minus } = prefix;
  for (const amount of beyond.values()) {
    if (amount >= 0n) plus += amount;
    else minus -= amount;
  }
  return { plus, minus };
}

/**
 * True if all increments of the generation are reset. Comparing totals suffices, because `reset` is a subset of `seen`
 * and each total has increments of one sign.
 */
export function isReset({ seen, reset }: Generation): boolean {
  const [all, removed] = [totalsBySign(seen), totalsBySign(reset)];
  return all.plus === removed.plus && all.minus === removed.minus;
}

export function mergeGenerations(a: Generation, b: Generation): Generation {
  return { seen: union(a.seen, b.seen), reset: union(a.reset, b.reset) };
}

export function union(a: IncrementSet, b: IncrementSet): IncrementSet {
  const prefix = longerPrefix(a.prefix, b.prefix);
  const beyond = new Map<number, bigint>();
  for (const [sequence, amount] of [...a.beyond, ...b.beyond]) {
    if (sequence <= prefix.upTo) continue;
    const known = beyond.get(sequence);
    // Two amounts under one dot mean that a replica ID was reused. The larger wins on every replica, as in `DotStore`.
    beyond.set(sequence, known === undefined || amount > known ? amount : known);
  }
  return foldContiguous({ prefix, beyond });
}

/**
 * Prefixes of equal length have equal totals unless a replica ID was reused. The larger totals then win on every
 * replica.
 */
function longerPrefix(a: CounterPrefix, b: CounterPrefix): CounterPrefix {
  if (a.upTo !== b.upTo) return a.upTo > b.upTo ? a : b;
  if (a.plus !== b.plus) return a.plus > b.plus ? a : b;
  return a.minus >= b.minus ? a : b;
}

function foldContiguous(set: IncrementSet): IncrementSet {
  if (set.prefix.upTo === 0 || !set.beyond.has(set.prefix.upTo + 1)) return set;
  let prefix = set.prefix;
  const beyond = new Map(set.beyond);
  for (let next = prefix.upTo + 1; beyond.has(next); next++) {
    prefix = extendPrefix(prefix, next, beyond.get(next) as bigint);
    beyond.delete(next);
  }
  return { prefix, beyond };
}

/**
 * Extends the generation's existing prefixes to `upTo`. The caller guarantees that no increment up to `upTo` is still
 * missing.
 */
export function foldUpTo({ seen, reset }: Generation, upTo: number): Generation {
  if (seen.prefix.upTo === 0 || upTo <= seen.prefix.upTo) return { seen, reset };
  const below = [...seen.beyond.keys()].filter((sequence) => sequence <= upTo).sort((x, y) => x - y);
  let prefix = seen.prefix;
  // The reset prefix can be extended too, as long as it has every increment of the seen prefix.
  let resetPrefix = reset.prefix;
  let resetFollows = resetPrefix.upTo === prefix.upTo;
  const resetBeyond = new Map(reset.beyond);
  for (const sequence of below) {
    const amount = seen.beyond.get(sequence) as bigint;
    prefix = extendPrefix(prefix, sequence, amount);
    resetFollows &&= resetBeyond.delete(sequence);
    if (resetFollows) resetPrefix = extendPrefix(resetPrefix, sequence, amount);
  }
  if (resetFollows) resetPrefix = { ...resetPrefix, upTo };
  const beyond = new Map([...seen.beyond].filter(([sequence]) => sequence > upTo));
  return {
    seen: foldContiguous({ prefix: { ...prefix, upTo }, beyond }),
    reset: foldContiguous({ prefix: resetPrefix, beyond: resetBeyond }),
  };
}

function extendPrefix(prefix: CounterPrefix, upTo: number, amount: bigint): CounterPrefix {
  if (amount >= 0n) return { upTo, plus: prefix.plus + amount, minus: prefix.minus };
  return { upTo, plus: prefix.plus, minus: prefix.minus - amount };
}

export function encodeIncrements(w: ByteWriter, { prefix, beyond }: IncrementSet): void {
  w.varint(prefix.upTo);
  writeUnsigned(w, prefix.plus);
  writeUnsigned(w, prefix.minus);
  w.varint(beyond.size);
  for (const [sequence, amount] of [...beyond].sort(([a], [b]) => a - b)) {
    w.varint(sequence);
    writeSigned(w, amount);
  }
}

export function decodeIncrements(r: ByteReader): IncrementSet {
  const prefix: CounterPrefix = { upTo: r.varint(), plus: readUnsigned(r), minus: readUnsigned(r) };
  if (prefix.upTo === 0 && (prefix.plus !== 0n || prefix.minus !== 0n))
    throw new DecodeError('a counter has sums but no increments');
  const beyond = new Map<number, bigint>();
  let previous = prefix.upTo === 0 ? 0 : prefix.upTo + 1; // `upTo + 1` would have been folded
  const count = r.count(2);
  for (let i = 0; i < count; i++) {
    const sequence = r.varint();
    if (sequence <= previous) throw new DecodeError('increments are out of order');
    beyond.set(sequence, readSigned(r));
    previous = sequence;
  }
  return { prefix, beyond };
}
