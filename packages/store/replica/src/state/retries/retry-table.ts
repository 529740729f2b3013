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
 * A client's retry record in one partition, which deduplicates its writes and keeps their results (Raft thesis, section
 * 6.3).
 */
export interface RetryRecord {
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
   * The retry record had expired, and was recreated when a partitioned node submitted one of its quorum-less writes. Its
   * other writes are unknown, so its consistent writes are rejected.
   */
  revived: boolean;
  /**
   * The results from `answeredBelow` on. Small ones are saved inside the retry record, because they are short-lived.
   */
  readonly results: NumberTable<CommandResult>;
  /** The sequences whose results are stored as separate records. */
  readonly saved: Set<number>;
  dirty: boolean;
}

/**
 * Retry records are indexed by their last activity in steps of this size, so that a busy client rarely rewrites its index
 * record.
 */
export const activeStepMs = 60_000;
const cachedRecordsMax = 4_096;
/**
 * Where gaps are expected, a retry record with more ranges in `done` moves its old sequences to {@link SequenceArchive}.
 */
const rangesMax = 512;
/**
 * A larger result is saved immediately, because saving a hundred of them together with their retry records would stall the
 * node.
 */
const largeResultBytes = 64 * 1_024;

/** The retry records of one partition. The active ones are cached in decoded form. */
export class RetryTable {
  readonly #keys: StateKeys;
  readonly #store: StagedStore;
  readonly #archive: SequenceArchive;
  /** True if sequences can bypass this partition's log: after a split, or as renewals that share a command. */
  readonly #expectsGaps: () => boolean;
  readonly #cached: Map<ClientId, RetryRecord> = new Map();
  readonly #dirty: Map<ClientId, RetryRecord> = new Map();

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
    const retryRecord = this.find(client);
    if (retryRecord === null) return null;
    const isArchived = sequence < retryRecord.archivedBelow && !retryRecord.done.has(sequence);
    const { promoted, superseded } = (isArchived ? this.#archive.readPage(client, sequence) : null) ?? retryRecord;
    if (promoted.has(sequence)) return superseded.has(sequence) ? 'superseded' : 'promoted';
    return retryRecord.done.has(sequence) ? 'done' : null;
  }

  find(client: ClientId): RetryRecord | null {
    const cached = this.#cached.get(client);
    if (cached !== undefined) return cached;
    const record = this.#store.get(this.#keys.retryRecord(client));
    if (record === undefined) return null;
    const retryRecord = decodeRetryRecord(record);
    const prefix = `${this.#keys.retryRecord(client)}/`;
    for (const { key, value } of this.#store.scan({ from: prefix, to: `${this.#keys.retryRecord(client)}0` })) {
      const sequence = Number.parseInt(key.slice(prefix.length), 16);
      retryRecord.results.set(sequence, decodeResult(value));
      retryRecord.saved.add(sequence);
    }
    this.#cached.set(client, retryRecord);
    return retryRecord;
  }

  create(client: ClientId, { lastActiveMs, revived }: { lastActiveMs: number; revived: boolean }): RetryRecord {
    const retryRecord = emptyRetryRecord(lastActiveMs);
    retryRecord.revived = revived;
    this.#store.defer(this.#activityKey(client, retryRecord), new Uint8Array(0));
    this.#cached.set(client, retryRecord);
    this.#markDirty(client, retryRecord);
    return retryRecord;
  }

  /**
   * Records that a command of this client was applied at `clusterMs`, and drops the results that it has acknowledged.
   */
  touch(
    client: ClientId,
    retryRecord: RetryRecord,
    { clusterMs, answeredBelow }: { clusterMs: number; answeredBelow: number },
  ): void {
    if (clusterMs >= retryRecord.lastActiveMs + activeStepMs) this.setLastActive(client, retryRecord, clusterMs);
    if (answeredBelow > retryRecord.answeredBelow) this.#dropAcknowledged(client, retryRecord, answeredBelow);
    if (retryRecord.done.rangeCount > rangesMax && this.#expectsGaps())
      this.#archiveOldSequences(client, retryRecord, this.#archive);
    this.#markDirty(client, retryRecord);
  }

  setLastActive(client: ClientId, retryRecord: RetryRecord, clusterMs: number): void {
    this.#store.deferDelete(this.#activityKey(client, retryRecord));
    retryRecord.lastActiveMs = clusterMs;
    this.#store.defer(this.#activityKey(client, retryRecord), new Uint8Array(0));
    this.#markDirty(client, retryRecord);
  }

  /**
   * Gives the retry record the longer retention, because a partitioned node may keep duplicates of its quorum-less writes.
   */
  setQuorumless(client: ClientId, retryRecord: RetryRecord): void {
    if (retryRecord.quorumless) return;
    this.#store.deferDelete(this.#activityKey(client, retryRecord));
    retryRecord.quorumless = true;
    this.#store.defer(this.#activityKey(client, retryRecord), new Uint8Array(0));
    this.#markDirty(client, retryRecord);
  }

  finish(
    client: ClientId,
    retryRecord: RetryRecord,
    { sequence, result }: { sequence: number; result: CommandResult },
  ): void {
    retryRecord.done.add(sequence);
    this.keepResult(client, retryRecord, { sequence, result });
    this.#markDirty(client, retryRecord);
  }

  /**
   * Records that a quorum-less write was promoted. Its receipt serves as its result for as long as the receipt is kept.
   */
  recordPromotion(
    client: ClientId,
    retryRecord: RetryRecord,
    { sequence, superseded }: { sequence: number; superseded: boolean },
  ): void {
    retryRecord.done.add(sequence);
    retryRecord.promoted.add(sequence);
    if (superseded) retryRecord.superseded.add(sequence);
    this.#markDirty(client, retryRecord);
  }

  /** Keeps a result until the client acknowledges it. */
  keepResult(
    client: ClientId,
    retryRecord: RetryRecord,
    { sequence, result }: { sequence: number; result: CommandResult },
  ): void {
    // `isPassing` marks a result that is never stored (see `UnstoredResult`).
    if (sequence < retryRecord.answeredBelow || 'isPassing' in result) return;
    retryRecord.results.set(sequence, result);
    if (readValueBytes(result) > largeResultBytes) this.#saveResult(client, retryRecord, sequence);
    else if (retryRecord.saved.size > 0) retryRecord.saved.delete(sequence);
    this.#markDirty(client, retryRecord);
  }

  remove(client: ClientId, retryRecord: RetryRecord): void {
    for (const sequence of retryRecord.saved) this.#store.deferDelete(this.#keys.result(client, sequence));
    if (retryRecord.archivedBelow > 0) this.#archive.remove(client);
    this.#store.deferDelete(this.#keys.retryRecord(client));
    this.#store.deferDelete(this.#activityKey(client, retryRecord));
    this.#cached.delete(client);
    this.#dirty.delete(client);
  }

  /** The index key of the first retry record that was last active before its horizon, or null if there is none. */
  firstIdle(horizonMs: number, quorumlessHorizonMs: number): string | null {
    for (const range of this.idleRanges(horizonMs, quorumlessHorizonMs))
      for (const { key } of this.#store.scanQueue({ ...range, limit: 1 })) return key;
    return null;
  }

  /** The storage ranges of the index records of idle retry records. Each key ends with the client ID. */
  idleRanges(horizonMs: number, quorumlessHorizonMs: number): StorageRange[] {
    const keys = this.#keys;
    return [
      { from: keys.range('x').from, to: keys.retryActivity(Math.max(0, horizonMs), '') },
      { from: keys.range('z').from, to: keys.quorumlessRetryActivity(Math.max(0, quorumlessHorizonMs), '') },
    ];
  }

  /** Stages the changed retry records as deferred writes. Call it before those writes are put into a storage batch. */
  save(): void {
    for (const [client, retryRecord] of this.#dirty) {
      this.#store.defer(this.#keys.retryRecord(client), encodeRetryRecord(retryRecord));
      for (const [sequence, result] of retryRecord.results.entries())
        if (!isSmallResult(result) && !retryRecord.saved.has(sequence)) this.#saveResult(client, retryRecord, sequence);
      retryRecord.dirty = false;
    }
    this.#dirty.clear();
    if (this.#cached.size <= cachedRecordsMax) return;
    for (const client of this.#cached.keys()) {
      this.#cached.delete(client);
      if (this.#cached.size <= cachedRecordsMax / 2) break;
    }
  }

  /**
   * Drops acknowledged results. It iterates over the acknowledged sequences or the stored results, whichever are fewer,
   * because a busy client acknowledges only a few at a time.
   */
  #dropAcknowledged(client: ClientId, retryRecord: RetryRecord, answeredBelow: number): void {
    const { results } = retryRecord;
    if (answeredBelow - retryRecord.answeredBelow <= results.size) {
      for (let at = retryRecord.answeredBelow; at < answeredBelow; at++) this.#dropResult(client, retryRecord, at);
    } else {
      for (const [at] of results.entries()) if (at < answeredBelow) this.#dropResult(client, retryRecord, at);
    }
    retryRecord.answeredBelow = answeredBelow;
  }

  #saveResult(client: ClientId, { results, saved }: RetryRecord, sequence: number): void {
    this.#store.defer(this.#keys.result(client, sequence), encodeResult(results.get(sequence) as CommandResult));
    saved.add(sequence);
  }

  #dropResult(client: ClientId, { results, saved }: RetryRecord, sequence: number): void {
    if (saved.size > 0 && saved.delete(sequence)) this.#store.deferDelete(this.#keys.result(client, sequence));
    results.delete(sequence);
  }

  /**
   * Moves old sequences to {@link SequenceArchive}. Dropping them from `done` is safe, because a consistent write below
   * `answeredBelow` is refused anyway.
   */
  #archiveOldSequences(client: ClientId, retryRecord: RetryRecord, archive: SequenceArchive): void {
    const until = retryRecord.answeredBelow - (retryRecord.answeredBelow % sequencesPerPage) - sequencesPerPage;
    if (until <= retryRecord.archivedBelow) return;
    // Keep long contiguous ranges, from before the split, in the retry record. They are cheap there, and could fill any
    // number of pages.
    const longRanges = new IntervalSet();
    for (const [from, to] of retryRecord.promoted.ranges())
      if (to - from >= sequencesPerPage) longRanges.addRange(from, to);
    archive.add(
      client,
      { promoted: retryRecord.promoted.minus(longRanges), superseded: retryRecord.superseded.minus(longRanges) },
      until,
    );
    const below = new IntervalSet();
    below.addRange(0, until - 1);
    const archived = below.minus(longRanges);
    for (const kind of ['done', 'promoted', 'superseded'] as const)
      retryRecord[kind] = retryRecord[kind].minus(archived);
    retryRecord.archivedBelow = until;
  }

  #activityKey(client: ClientId, { quorumless, lastActiveMs }: RetryRecord): string {
    return quorumless
      ? this.#keys.quorumlessRetryActivity(lastActiveMs, client)
      : this.#keys.retryActivity(lastActiveMs, client);
  }

  #markDirty(client: ClientId, retryRecord: RetryRecord): void {
    if (retryRecord.dirty) return;
    retryRecord.dirty = true;
    this.#dirty.set(client, retryRecord);
  }
}

/**
 * The creation time of a client ID, from its first 48 bits. The client uses the region time that a node
 * reported when it connected.
 */
export function clientCreatedMs(client: ClientId): number {
  return Number.parseInt(client.slice(0, 12), 16);
}

function emptyRetryRecord(lastActiveMs: number): RetryRecord {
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

function encodeRetryRecord(retryRecord: RetryRecord): Uint8Array {
  const writer = new ByteWriter(64);
  writer
    .u48(retryRecord.lastActiveMs)
    .bool(retryRecord.quorumless)
    .bool(retryRecord.revived)
    .varint(retryRecord.answeredBelow);
  retryRecord.done.encode(writer);
  retryRecord.promoted.encode(writer);
  retryRecord.superseded.encode(writer);
  const small = retryRecord.results
    .entries()
    .filter(([, result]) => isSmallResult(result))
    .sort(([a], [b]) => a - b);
  writer.varint(small.length);
  for (const [sequence, result] of small) resultLayout.write(writer.varint(sequence), result);
  if (retryRecord.archivedBelow > 0) writer.varint(retryRecord.archivedBelow);
  return writer.finish();
}

function decodeRetryRecord(bytes: Uint8Array): RetryRecord {
  const reader = new ByteReader(bytes);
  const retryRecord = emptyRetryRecord(reader.u48());
  retryRecord.quorumless = reader.bool();
  retryRecord.revived = reader.bool();
  retryRecord.answeredBelow = reader.varint();
  retryRecord.done = IntervalSet.decode(reader);
  retryRecord.promoted = IntervalSet.decode(reader);
  retryRecord.superseded = IntervalSet.decode(reader);
  for (let left = reader.count(2); left > 0; left--)
    retryRecord.results.set(reader.varint(), resultLayout.read(reader));
  if (reader.remaining > 0) retryRecord.archivedBelow = reader.varint();
  return retryRecord;
}
