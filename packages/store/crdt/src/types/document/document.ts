import { DecodeError, type ByteReader } from '@skerry/base';
import { CausalContext } from '../../context.ts';
import { checksumBytes, indexOfCompaction, lacksDependency, type ChangeIndex } from './dependencies.ts';
import type { HeaderRules } from './frames.ts';
import type { DotEntry, EntryIndex } from '../../dot-entries.ts';
import {
  compactStore,
  decodeDots,
  decodeStore,
  encodeDots,
  encodeStore,
  mergeStores,
  removeDelta,
  sortedDots,
  sortedEntries,
  writeDelta,
  type PayloadCodec,
} from '../../dot-store.ts';
import { compareDots, dotToText, type Dot } from '../../dot.ts';
import {
  decodeLifetime,
  lifetimeOfDelete,
  encodeLifetime,
  latestStamp,
  mergeLifetimes,
  lifetimeOfWrite,
} from '../../lifetime.ts';
import { checkLimit, type ValueLimits } from '../../limits.ts';
import {
  isStoreSeen,
  mixStore,
  storeDots,
  storeKnows,
  storeWithoutSeen,
  type StoreState,
} from '../../observed-remove.ts';
import { stampZero, type Stamp } from '../../stamp.ts';
import type { Loss, Receiver, TypeDescription } from '../../type-description.ts';

/** Automerge bytes: one or several changes, or a saved document. */
export interface DocumentChunk {
  readonly bytes: Uint8Array;
  /** Automerge operations in `bytes`, as `DocumentEngine.inspect` counts them. */
  readonly operations: number;
  /**
   * The generations that the chunk depends on, sorted. A document's first chunk starts a generation, identified by its
   * dot.
   */
  readonly generations: readonly Dot[];
  /** A compaction has it from cluster version 0.7. */
  readonly index?: ChangeIndex;
}

/**
 * An Automerge document (Kleppmann and Beresford 2017), stored as a set of chunks, one per live write. Automerge merges
 * by taking the union of changes, so merging two states is a union of chunks and needs neither Automerge nor its
 * WebAssembly. Only reading, editing and compacting load them (`DocumentEngine`).
 * A compaction is an ordinary write, whose single chunk replaces the chunks that it contains. Two concurrent
 * compactions leave two overlapping chunks, which Automerge loads as one history.
 * A delete ends the generations that it saw. A concurrent change to an ended generation has lost its dependencies, so
 * it goes to the conflict ledger. A document that is recreated, or was concurrently created elsewhere, is a different
 * generation and survives.
 */
export interface DocumentState extends StoreState<'document', DocumentChunk> {
  readonly endedGenerations: CausalContext;
}

export interface DocumentOperation {
  readonly type: 'document';
  readonly chunk: DocumentChunk;
  /** Chunks that a compaction contains; empty for changes. */
  readonly replaces: readonly Dot[];
}

export type DocumentRequest =
  | { readonly type: 'document'; readonly action: 'change'; readonly bytes: Uint8Array; readonly operations: number }
  | {
      readonly type: 'document';
      readonly action: 'compact';
      readonly bytes: Uint8Array;
      readonly operations: number;
      /** The dots of the chunks that `bytes` was made from (see `documentChunks`). */
      readonly context: CausalContext;
      /** Set by the replica, and not encoded. From cluster version 0.7, a compaction is indexed, and no limit refuses it. */
      readonly isAtLeast07?: boolean;
    };

const chunkCodec: PayloadCodec<DocumentChunk> = {
  encode(w, chunk) {
    w.bytes(chunk.bytes).varint(chunk.operations);
    // An empty list of generations, which is otherwise invalid, announces the index.
    if (chunk.index !== undefined) w.varint(0).bool(chunk.index.isComplete).bytes(chunk.index.checksums);
    encodeDots(w, chunk.generations);
  },
  decode(r) {
    const bytes = r.bytes();
    const operations = r.varint();
    const index = r.skipU8(0) ? { index: decodeIndex(r) } : null;
    const generations = decodeDots(r);
    if (generations.length === 0) throw new DecodeError('a document chunk has no generation');
    return { bytes, operations, generations, ...index };
  },
};

function decodeIndex(r: ByteReader): ChangeIndex {
  const isComplete = r.bool();
  const checksums = r.bytes();
  if (checksums.length % checksumBytes !== 0) throw new DecodeError('the index of a document chunk is truncated');
  return { checksums, isComplete };
}

function withOwnBytes({ bytes, index, ...rest }: DocumentChunk): DocumentChunk {
  return { bytes: bytes.slice(), ...rest, ...(index && { index: { ...index, checksums: index.checksums.slice() } }) };
}

export interface DeletedDocument {
  readonly type: 'document';
  readonly observed: readonly Dot[];
  readonly generations: readonly Dot[];
}

export interface DocumentView {
  readonly type: 'document';
  /** The input for a `DocumentEngine`. */
  readonly chunks: readonly Uint8Array[];
  readonly operations: number;
  /** The opaque context that a compaction of exactly these chunks must pass. */
  readonly context: string;
}

const codes = { change: 8, compact: 9 };

export const document: TypeDescription<
  DocumentState,
  DocumentOperation,
  DocumentRequest,
  DeletedDocument,
  DocumentView
> = {
  type: 'document',
  merge,
  isLiving: ({ writes }) => writes.entries.size > 0,
  weight: ({ writes }) => 1 + writes.entries.size,
  compact: (state, seen) => ({ ...state, writes: compactStore(state.writes, seen) }),
  digest: mixStore,
  dots: storeDots,
  contentDots: generationsOf,
  withoutSeen: (state, own, seen) =>
    withoutDeleted(withoutSeenChunks(state, own, seen), { state: own, applied: seen }, []),
  withoutCollected: (state, other, losses) =>
    withoutEnded(withoutSeenChunks(state, other.state, other.applied), collectedGenerations(other), losses),
  isOrphan: ({ chunk }, receiver) => chunk.generations.some(collectedGenerations(receiver)),
  knows: storeKnows,
  isSeen: isStoreSeen,
  encode(w, state) {
    encodeLifetime(w, state);
    encodeStore(w, state.writes, chunkCodec);
    state.endedGenerations.encode(w);
  },
  decode(r) {
    const lifetime = decodeLifetime(r);
    const writes = decodeStore(r, chunkCodec);
    return { type: 'document', ...lifetime, writes, endedGenerations: CausalContext.decode(r) };
  },

  prepare,
  delta,
  removes: ({ replaces }) => ({ dots: replaces }),
  // End no generation: a compaction ends none, and the write that removed it may be another compaction.
  residual: ({ replaces }) =>
    replaces.length === 0 ? null : { type: 'document', observed: replaces, generations: [] },
  rename: (write, renamer) => ({
    ...write,
    chunk: { ...write.chunk, generations: renamer.dots(write.chunk.generations) },
    replaces: renamer.dots(write.replaces),
  }),
  deleteOriginal({ writes, endedGenerations }, { chunk }, { from, to }) {
    // If no generation of the duplicate has ended, a compaction removed it, and the document must stay.
    if (writes.entries.size === 0 || !chunk.generations.some((dot) => endedGenerations.has(dot))) return null;
    return { type: 'document', observed: [to], generations: endedGenerations.has(from) ? [to] : [] };
  },
  withOwnBytes: (write) => ({ ...write, chunk: withOwnBytes(write.chunk) }),
  withoutDeleted,
  encodeWrite(w, { chunk, replaces }) {
    chunkCodec.encode(w, chunk);
    encodeDots(w, replaces);
  },
  decodeWrite(r) {
    const chunk = chunkCodec.decode(r);
    return { type: 'document', chunk, replaces: decodeDots(r) };
  },

  observe: (state) =>
    state.writes.entries.size === 0
      ? null
      : { type: 'document', observed: sortedDots(state.writes), generations: generationsOf(state) },
  deletion: ({ observed, generations }, dot, stamp) => ({
    type: 'document',
    ...lifetimeOfDelete(stamp),
    writes: removeDelta(dot, observed),
    endedGenerations: CausalContext.of(generations),
  }),
  removedByDelete: ({ observed }) => ({ dots: observed }),
  renameDeleted: (one, renamer) => ({
    ...one,
    observed: renamer.dots(one.observed),
    generations: renamer.dots(one.generations),
  }),
  encodeDeleted(w, { observed, generations }) {
    encodeDots(w, observed);
    encodeDots(w, generations);
  },
  decodeDeleted(r) {
    const observed = decodeDots(r);
    return { type: 'document', observed, generations: decodeDots(r) };
  },

  requestCodes: Object.values(codes),
  encodeRequest(w, request) {
    w.u8(codes[request.action]).varint(request.operations).bytes(request.bytes);
    if (request.action === 'compact') request.context.encode(w);
  },
  decodeRequest(r, code) {
    const operations = r.varint();
    const bytes = r.bytes();
    return code === codes.change
      ? { type: 'document', action: 'change', operations, bytes }
      : { type: 'document', action: 'compact', operations, bytes, context: CausalContext.decode(r) };
  },

  view(state) {
    const { chunks, operations, context } = documentChunks(state);
    return { type: 'document', chunks, operations, context: context.toHandle() };
  },
};

/**
 * Turns `request` into an operation. Returns null for a compaction whose chunks no longer exist.
 * @throws LimitError if a change would give the document too many bytes, chunks (it then needs a compaction) or operations.
 */
function prepare(
  state: DocumentState | null,
  request: DocumentRequest,
  { dot, limits }: { dot: Dot; limits: ValueLimits },
): DocumentOperation | null {
  const totals = state?.writes.entries.index(() => new ChunkIndex()) ?? new ChunkIndex();
  const compactedDots = request.action === 'compact' ? request.context : null;
  const replaced =
    state === null || compactedDots === null
      ? []
      : sortedEntries(state.writes).filter(({ dot }) => compactedDots.has(dot));
  if (request.action === 'compact' && replaced.length === 0) return null;
  const { bytes, operations } = request;
  const chunk = { bytes, operations, generations: totals.count === 0 ? [dot] : totals.generations() };
  const replaces = replaced.map((entry) => entry.dot);
  if (request.action === 'compact' && request.isAtLeast07 === true) {
    // A concurrent compaction may have replaced some of the chunks that this one contains, so all chunks are indexed.
    const index = indexOfCompaction(request, chunksOf(state));
    return { type: 'document', chunk: index === undefined ? chunk : { ...chunk, index }, replaces };
  }
  const removed = replaced.reduce(
    (sum, { payload }) => ({
      bytes: sum.bytes + payload.bytes.length,
      operations: sum.operations + payload.operations,
    }),
    { bytes: 0, operations: 0 },
  );
  checkLimit(limits, 'valueBytesMax', totals.bytes - removed.bytes + bytes.length);
  checkLimit(limits, 'documentOperationsMax', totals.operations - removed.operations + operations);
  checkLimit(limits, 'documentChunksMax', totals.count - replaced.length + 1);
  return { type: 'document', chunk, replaces };
}

function chunksOf(state: DocumentState | null): DocumentChunk[] {
  return Array.from(state?.writes.entries.values() ?? [], ({ payload }) => payload);
}

/** True if `changes` depend on changes that the document lacks, so that no read would show them. */
export function lacksBase(state: DocumentState | null, changes: Uint8Array, rules: HeaderRules): boolean {
  return lacksDependency(changes, chunksOf(state), state !== null && !state.endedGenerations.isEmpty, rules);
}

/**
 * True if a late `chunk` belongs to a predecessor of the live document, whose tombstone has been collected. The context
 * of the live document may cover that generation, so {@link withoutDeleted} would keep the chunk.
 */
export function isOfCollectedDocument(chunk: DocumentChunk, receiver: Receiver<DocumentState> & HeaderRules): boolean {
  const { state, applied } = receiver;
  if (state === null || state.writes.entries.size === 0) return false;
  if (chunk.generations.some((dot) => state.endedGenerations.has(dot))) return false;
  const living = CausalContext.of(generationsOf(state));
  const isGone = chunk.generations.some((dot) => applied.has(dot) && !living.has(dot));
  return isGone && lacksDependency(chunk.bytes, chunksOf(state), true, receiver);
}

/** For a join: ends the generations of `part` that {@link isOfCollectedDocument} finds to be gone on the other side. */
export function withoutCollectedDocument(
  part: DocumentState,
  other: Receiver<DocumentState> & HeaderRules,
  losses: Loss<DocumentState>[],
): DocumentState {
  if (other.state === null) return part;
  const living = CausalContext.of(generationsOf(other.state));
  const unseen = withoutSeenChunks(part, other.state, other.applied);
  const ended = CausalContext.empty();
  for (const chunk of chunksOf(unseen)) {
    const gone = chunk.generations.filter((dot) => other.applied.has(dot) && !living.has(dot) && !ended.has(dot));
    if (gone.length > 0 && isOfCollectedDocument(chunk, other)) for (const dot of gone) ended.add(dot);
  }
  return ended.isEmpty ? part : withoutEnded(unseen, (dot) => ended.has(dot), losses);
}

/** The totals and generations of all live chunks. */
class ChunkIndex implements EntryIndex<DocumentChunk> {
  count = 0;
  bytes = 0;
  operations = 0;
  /** The generations by {@link dotToText}, each with the number of chunks that depend on it. */
  readonly #generations = new Map<string, { readonly dot: Dot; count: number }>();

  add({ payload }: DotEntry<DocumentChunk>): void {
    this.#tally(payload, 1);
  }

  delete({ payload }: DotEntry<DocumentChunk>): void {
    this.#tally(payload, -1);
  }

  generations(): readonly Dot[] {
    return Array.from(this.#generations.values(), ({ dot }) => dot).sort(compareDots);
  }

  #tally({ bytes, operations, generations }: DocumentChunk, sign: 1 | -1): void {
    this.count += sign;
    this.bytes += sign * bytes.length;
    this.operations += sign * operations;
    for (const dot of generations) {
      const name = dotToText(dot);
      const known = this.#generations.get(name) ?? { dot, count: 0 };
      known.count += sign;
      if (known.count === 0) this.#generations.delete(name);
      else this.#generations.set(name, known);
    }
  }
}

function generationsOf(state: DocumentState): readonly Dot[] {
  return state.writes.entries.index(() => new ChunkIndex()).generations();
}

function delta(op: DocumentOperation, dot: Dot, stamp: Stamp): DocumentState {
  return {
    type: 'document',
    ...lifetimeOfWrite(stamp),
    writes: writeDelta(dot, op.chunk, op.replaces),
    endedGenerations: CausalContext.empty(),
  };
}

/** Drops the chunks of ended generations, and reports as losses those that the delete had not seen. */
function merge(a: DocumentState, b: DocumentState, losses: Loss<DocumentState>[]): DocumentState {
  const endedGenerations = a.endedGenerations.clone();
  endedGenerations.merge(b.endedGenerations);
  const isEnded = ({ payload }: DotEntry<DocumentChunk>): boolean =>
    payload.generations.some((dot) => endedGenerations.has(dot));
  const merged = mergeStores(a.writes, b.writes, chunkCodec);
  // Neither side has chunks of a generation that it ended itself. If `b` ended none, only its own entries are checked.
  let { entries } = merged;
  for (const entry of b.endedGenerations.isEmpty ? b.writes.entries.values() : merged.entries.values())
    if (isEnded(entry)) entries = entries.without(dotToText(entry.dot));
  const unseen = (from: DocumentState, by: DocumentState): DotEntry<DocumentChunk>[] =>
    by.endedGenerations.isEmpty
      ? []
      : sortedEntries(from.writes).filter((entry) => isEnded(entry) && !by.writes.context.has(entry.dot));
  const state: DocumentState = {
    type: 'document',
    ...mergeLifetimes(a, b),
    writes: { entries, context: merged.context },
    endedGenerations,
  };
  const stamp = state.writtenAt ?? stampZero;
  for (const entry of [...unseen(a, b), ...unseen(b, a)]) losses.push(lossOf(entry, stamp, latestStamp(state)));
  return state;
}

/** A loss that contains only this chunk, for the conflict ledger. */
function lossOf({ dot, payload }: DotEntry<DocumentChunk>, stamp: Stamp, winnerStamp: Stamp): Loss<DocumentState> {
  const loser = delta({ type: 'document', chunk: payload, replaces: [] }, dot, stamp);
  return { reason: 'documentDeleted', loser, stamp, winnerStamp };
}

function withoutSeenChunks(part: DocumentState, own: DocumentState | null, seen: CausalContext): DocumentState {
  const writes = storeWithoutSeen(part.writes, own?.writes ?? null, seen);
  return writes === part.writes ? part : { ...part, writes };
}

/**
 * Detects generations whose tombstone the receiver has collected, as {@link withoutDeleted} does. However, the context of a
 * recreated document may cover the previous generation through compaction, so it counts only if the state has ended
 * generations.
 */
function collectedGenerations({ state, applied }: Receiver<DocumentState>): (generation: Dot) => boolean {
  const living = CausalContext.of(state === null ? [] : generationsOf(state));
  const isKnown = (dot: Dot): boolean =>
    state !== null && !state.endedGenerations.isEmpty && state.writes.context.has(dot);
  return (dot) => applied.has(dot) && !living.has(dot) && !isKnown(dot);
}

/**
 * Drops the chunks of an incoming `part` whose generation the receiver has deleted, and reports them as losses. A
 * generation counts as deleted if the receiver has applied its first chunk, but `state` has no record of it. Its
 * tombstone was then collected, or the delete arrived in another replica's state that retained nothing of the
 * generation.
 * If the context of `state` has a generation without any of its chunks, changes to it survive. Its chunks may have been
 * dropped in a compaction that also contained another, ended generation.
 */
function withoutDeleted(
  part: DocumentState,
  { state, applied }: Receiver<DocumentState>,
  losses: Loss<DocumentState>[],
): DocumentState {
  const living = CausalContext.of(state === null ? [] : generationsOf(state));
  const isEnded = (dot: Dot): boolean =>
    applied.has(dot) && !living.has(dot) && state?.writes.context.has(dot) !== true;
  return withoutEnded(part, isEnded, losses);
}

function withoutEnded(
  part: DocumentState,
  isEnded: (generation: Dot) => boolean,
  losses: Loss<DocumentState>[],
): DocumentState {
  const removed = sortedEntries(part.writes).filter(({ payload }) => payload.generations.some(isEnded));
  if (removed.length === 0) return part;
  const stamp = latestStamp(part);
  let { entries } = part.writes;
  const endedGenerations = part.endedGenerations.clone();
  for (const entry of removed) {
    entries = entries.without(dotToText(entry.dot));
    for (const dot of entry.payload.generations) if (isEnded(dot)) endedGenerations.add(dot);
    losses.push(lossOf(entry, stamp, stamp));
  }
  return { ...part, writes: { entries, context: part.writes.context }, endedGenerations };
}

/** The chunks for a `DocumentEngine`, and the context that a compaction of exactly these chunks must pass. */
export function documentChunks(state: DocumentState): {
  chunks: readonly Uint8Array[];
  context: CausalContext;
  operations: number;
} {
  const entries = sortedEntries(state.writes);
  return {
    chunks: entries.map(({ payload }) => payload.bytes),
    context: CausalContext.of(sortedDots(state.writes)),
    operations: entries.reduce((sum, { payload }) => sum + payload.operations, 0),
  };
}
