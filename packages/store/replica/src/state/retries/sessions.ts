import { ByteReader, ByteWriter, NumberTable, type ClientId } from '@skerry/base';
import { IntervalSet } from '@skerry/crdt';
import type { StorageRange } from '../../ports/storage.ts';
import type { StateKeys } from '../../store/keys.ts';
import type { StagedStore } from '../../store/staged-store.ts';
import {
  decodeResult,
  encodeResult,
  isSmallResult,
  readValueBytes,
  resultLayout,
  type CommandResult,
} from '../result.ts';
import type { CommandId } from './command-id.ts';
import { SequenceArchive, sequencesPerPage } from './sequence-archive.ts';

/**
 * A client's session in one partition, which deduplicates its writes and keeps their results (Raft thesis, section
 * 6.3).
 */
export interface Session {
  /** The cluster time of the last command. It advances only in steps of at least {@link activeStepMs}. */
  lastActiveMs: number;
  /** The client has made quorum-less writes, whose duplicates a partitioned node may keep for a long time. */
  quorumless: boolean;
  /**
   * The client has received the responses to all lower sequences. A consistent command with such a sequence is not
   * applied.
   */
  answeredBelow: number;
  /**
   * The sequences that took effect or were fenced. A duplicate of such a write has no effect, even under another dot.
   */
  done: IntervalSet;
  /** The subset of `done` that are quorum-less writes which were promoted (committed through Raft). */
  promoted: IntervalSet;
  /**
   * The subset of `promoted` that was superseded. It gives a duplicate's outcome after the original's result has been
   * dropped.
   */
  superseded: IntervalSet;
  /**
   * Below this sequence, promoted writes have moved to {@link SequenceArchive}, and other writes are forgotten.
   */
  archivedBelow: number;
  /**
   * The session had expired, and was recreated when a partitioned node submitted one of its quorum-less writes. Its
   * other writes are unknown, so its consistent writes are rejected.
   */
  revived: boolean;
  /**
   * The results from `answeredBelow` on. Small ones are saved inside the session record, because they are short-lived.
   */
  readonly results: NumberTable<CommandResult>;
  /** The sequences whose results are stored as separate records. */
  readonly saved: Set<number>;
  dirty: boolean;
}

/**
 * Sessions are indexed by their last activity in steps of this size, so that a busy session rarely rewrites its index
 * record.
 */
export const activeStepMs = 60_000;
const cachedSessionsMax = 4_096;
/**
 * Where gaps are expected, a session with more ranges in `done` moves its old sequences to {@link SequenceArchive}.
 */
const rangesMax = 512;
/**
 * A larger result is saved immediately, because saving a hundred of them together with their sessions would stall the
 * node.
 */
const largeResultBytes = 64 * 1_024;

/** The client sessions of one partition. They are stored as records, and the active ones are cached in decoded form. */
export class Sessions {
  readonly #keys: StateKeys;
  readonly #store: StagedStore;
  readonly #archive: SequenceArchive;
  /** True if sequences can bypass this partition's log: after a split, or as renewals that share a command. */
  readonly #expectsGaps: () => boolean;
  readonly #cached: Map<ClientId, Session> = new Map();
  readonly #dirty: Map<ClientId, Session> = new Map();

  constructor(keys: StateKeys, store: StagedStore, expectsGaps: () => boolean) {
    this.#keys = keys;
    this.#store = store;
    this.#archive = new SequenceArchive(keys, store);
    this.#expectsGaps = expectsGaps;
  }

  /**
   * The outcome of a write that may be quorum-less; null if it has none yet. `done` means that it was a consistent
   * write, or was fenced.
   */
  outcomeOf({ client, sequence }: Pick<CommandId, 'client' | 'sequence'>): 'done' | 'promoted' | 'superseded' | null {
    const session = this.find(client);
    if (session === null) return null;
    const isArchived = sequence < session.archivedBelow && !session.done.has(sequence);
    const { promoted, superseded } = (isArchived ? this.#archive.readPage(client, sequence) : null) ?? session;
    if (promoted.has(sequence)) return superseded.has(sequence) ? 'superseded' : 'promoted';
    return session.done.has(sequence) ? 'done' : null;
  }

  find(client: ClientId): Session | null {
    const cached = this.#cached.get(client);
    if (cached !== undefined) return cached;
    const record = this.#store.get(this.#keys.session(client));
    if (record === undefined) return null;
    const session = decodeSession(record);
    const prefix = `${this.#keys.session(client)}/`;
    for (const { key, value } of this.#store.scan({ from: prefix, to: `${this.#keys.session(client)}0` })) {
      const sequence = Number.parseInt(key.slice(prefix.length), 16);
      session.results.set(sequence, decodeResult(value));
      session.saved.add(sequence);
    }
    this.#cached.set(client, session);
    return session;
  }

  create(client: ClientId, { lastActiveMs, revived }: { lastActiveMs: number; revived: boolean }): Session {
    const session = emptySession(lastActiveMs);
    session.revived = revived;
    this.#store.defer(this.#activityKey(client, session), new Uint8Array(0));
    this.#cached.set(client, session);
    this.#markDirty(client, session);
    return session;
  }

  /**
   * Records that a command of this client was applied at `clusterMs`, and drops the results that it has acknowledged.
   */
  touch(
    client: ClientId,
    session: Session,
    { clusterMs, answeredBelow }: { clusterMs: number; answeredBelow: number },
  ): void {
    if (clusterMs >= session.lastActiveMs + activeStepMs) this.setLastActive(client, session, clusterMs);
    if (answeredBelow > session.answeredBelow) this.#dropAcknowledged(client, session, answeredBelow);
    if (session.done.rangeCount > rangesMax && this.#expectsGaps())
      this.#archiveOldSequences(client, session, this.#archive);
    this.#markDirty(client, session);
  }

  setLastActive(client: ClientId, session: Session, clusterMs: number): void {
    this.#store.deferDelete(this.#activityKey(client, session));
    session.lastActiveMs = clusterMs;
    this.#store.defer(this.#activityKey(client, session), new Uint8Array(0));
    this.#markDirty(client, session);
  }

  /**
   * Gives the session the longer retention, because a partitioned node may keep duplicates of its quorum-less writes.
   */
  setQuorumless(client: ClientId, session: Session): void {
    if (session.quorumless) return;
    this.#store.deferDelete(this.#activityKey(client, session));
    session.quorumless = true;
    this.#store.defer(this.#activityKey(client, session), new Uint8Array(0));
    this.#markDirty(client, session);
  }

  finish(client: ClientId, session: Session, { sequence, result }: { sequence: number; result: CommandResult }): void {
    session.done.add(sequence);
    this.keepResult(client, session, { sequence, result });
    this.#markDirty(client, session);
  }

  /**
   * Records that a quorum-less write was promoted. Its receipt serves as its result for as long as the receipt is kept.
   */
  recordPromotion(
    client: ClientId,
    session: Session,
    { sequence, superseded }: { sequence: number; superseded: boolean },
  ): void {
    session.done.add(sequence);
    session.promoted.add(sequence);
    if (superseded) session.superseded.add(sequence);
    this.#markDirty(client, session);
  }

  /** Keeps a result until the client acknowledges it. */
  keepResult(
    client: ClientId,
    session: Session,
    { sequence, result }: { sequence: number; result: CommandResult },
  ): void {
    // `isPassing` marks a result that is never stored (see `UnstoredResult`).
    if (sequence < session.answeredBelow || 'isPassing' in result) return;
    session.results.set(sequence, result);
    if (readValueBytes(result) > largeResultBytes) this.#saveResult(client, session, sequence);
    else if (session.saved.size > 0) session.saved.delete(sequence);
    this.#markDirty(client, session);
  }

  remove(client: ClientId, session: Session): void {
    for (const sequence of session.saved) this.#store.deferDelete(this.#keys.result(client, sequence));
    if (session.archivedBelow > 0) this.#archive.remove(client);
    this.#store.deferDelete(this.#keys.session(client));
    this.#store.deferDelete(this.#activityKey(client, session));
    this.#cached.delete(client);
    this.#dirty.delete(client);
  }

  /** The index key of the first session that was last active before its horizon, or null if there is none. */
  firstIdle(horizonMs: number, quorumlessHorizonMs: number): string | null {
    for (const range of this.idleRanges(horizonMs, quorumlessHorizonMs))
      for (const { key } of this.#store.scanQueue({ ...range, limit: 1 })) return key;
    return null;
  }

  /** The storage ranges of the index records of idle sessions. Each key ends with the client ID. */
  idleRanges(horizonMs: number, quorumlessHorizonMs: number): StorageRange[] {
    const keys = this.#keys;
    return [
      { from: keys.range('x').from, to: keys.sessionActive(Math.max(0, horizonMs), '') },
      { from: keys.range('z').from, to: keys.sessionActiveQuorumless(Math.max(0, quorumlessHorizonMs), '') },
    ];
  }

  /** Stages the changed sessions as deferred writes. Call it before those writes are put into a storage batch. */
  save(): void {
    for (const [client, session] of this.#dirty) {
      this.#store.defer(this.#keys.session(client), encodeSession(session));
      for (const [sequence, result] of session.results.entries())
        if (!isSmallResult(result) && !session.saved.has(sequence)) this.#saveResult(client, session, sequence);
      session.dirty = false;
    }
    this.#dirty.clear();
    if (this.#cached.size <= cachedSessionsMax) return;
    for (const client of this.#cached.keys()) {
      this.#cached.delete(client);
      if (this.#cached.size <= cachedSessionsMax / 2) break;
    }
  }

  /**
   * Drops acknowledged results. It iterates over the acknowledged sequences or the stored results, whichever are fewer,
   * because a busy client acknowledges only a few at a time.
   */
  #dropAcknowledged(client: ClientId, session: Session, answeredBelow: number): void {
    const { results } = session;
    if (answeredBelow - session.answeredBelow <= results.size) {
      for (let at = session.answeredBelow; at < answeredBelow; at++) this.#dropResult(client, session, at);
    } else {
      for (const [at] of results.entries()) if (at < answeredBelow) this.#dropResult(client, session, at);
    }
    session.answeredBelow = answeredBelow;
  }

  #saveResult(client: ClientId, { results, saved }: Session, sequence: number): void {
    this.#store.defer(this.#keys.result(client, sequence), encodeResult(results.get(sequence) as CommandResult));
    saved.add(sequence);
  }

  #dropResult(client: ClientId, { results, saved }: Session, sequence: number): void {
    if (saved.size > 0 && saved.delete(sequence)) this.#store.deferDelete(this.#keys.result(client, sequence));
    results.delete(sequence);
  }

  /**
   * Moves old sequences to {@link SequenceArchive}. Dropping them from `done` is safe, because a consistent write below
   * `answeredBelow` is refused anyway.
   */
  #archiveOldSequences(client: ClientId, session: Session, archive: SequenceArchive): void {
    const until = session.answeredBelow - (session.answeredBelow % sequencesPerPage) - sequencesPerPage;
    if (until <= session.archivedBelow) return;
    // Keep long contiguous ranges, from before the split, in the session. They are cheap there, and could fill any
    // number of pages.
    const longRanges = new IntervalSet();
    for (const [from, to] of session.promoted.ranges())
      if (to - from >= sequencesPerPage) longRanges.addRange(from, to);
    archive.add(
      client,
      { promoted: session.promoted.minus(longRanges), superseded: session.superseded.minus(longRanges) },
      until,
    );
    const below = new IntervalSet();
    below.addRange(0, until - 1);
    const archived = below.minus(longRanges);
    for (const kind of ['done', 'promoted', 'superseded'] as const) session[kind] = session[kind].minus(archived);
    session.archivedBelow = until;
  }

  #activityKey(client: ClientId, { quorumless, lastActiveMs }: Session): string {
    return quorumless
      ? this.#keys.sessionActiveQuorumless(lastActiveMs, client)
      : this.#keys.sessionActive(lastActiveMs, client);
  }

  #markDirty(client: ClientId, session: Session): void {
    if (session.dirty) return;
    session.dirty = true;
    this.#dirty.set(client, session);
  }
}

/**
 * The session's creation time, from the first 48 bits of the client ID. The client uses the region time that a node
 * reported when it connected.
 */
export function sessionCreatedMs(client: ClientId): number {
  return Number.parseInt(client.slice(0, 12), 16);
}

function emptySession(lastActiveMs: number): Session {
  return {
    lastActiveMs,
    quorumless: false,
    answeredBelow: 1,
    done: new IntervalSet(),
    promoted: new IntervalSet(),
    superseded: new IntervalSet(),
    archivedBelow: 0,
    revived: false,
    results: new NumberTable(),
    saved: new Set(),
    dirty: false,
  };
}

function encodeSession(session: Session): Uint8Array {
  const writer = new ByteWriter(64);
  writer.u48(session.lastActiveMs).bool(session.quorumless).bool(session.revived).varint(session.answeredBelow);
  session.done.encode(writer);
  session.promoted.encode(writer);
  session.superseded.encode(writer);
  const small = session.results
    .entries()
    .filter(([, result]) => isSmallResult(result))
    .sort(([a], [b]) => a - b);
  writer.varint(small.length);
  for (const [sequence, result] of small) resultLayout.write(writer.varint(sequence), result);
  if (session.archivedBelow > 0) writer.varint(session.archivedBelow);
  return writer.finish();
}

function decodeSession(bytes: Uint8Array): Session {
  const reader = new ByteReader(bytes);
  const session = emptySession(reader.u48());
  session.quorumless = reader.bool();
  session.revived = reader.bool();
  session.answeredBelow = reader.varint();
  session.done = IntervalSet.decode(reader);
  session.promoted = IntervalSet.decode(reader);
  session.superseded = IntervalSet.decode(reader);
  for (let left = reader.count(2); left > 0; left--) session.results.set(reader.varint(), resultLayout.read(reader));
  if (reader.remaining > 0) session.archivedBelow = reader.varint();
  return session;
}
