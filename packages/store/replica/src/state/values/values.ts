import { replicaId, type RegionId, type ReplicaId } from '@skerry/base';
import {
  applyOperation,
  applySetWrites,
  clampStamp,
  compactValue,
  compareStamps,
  adjustForPromotion,
  editsCollectedDocument,
  equalStamps,
  isBlindTombstone,
  isOrphan,
  isRefused,
  isTombstone,
  LimitError,
  partOf,
  prepareLateRemoval,
  prepareOperation,
  reactionTo,
  stampAfter,
  stampMax,
  stampToText,
  valueStamp,
  valueType,
  withOwnBytes,
  forCollectedKey,
  WrongTypeError,
  defaultLimits,
  deadlineOf,
  isExpired,
  valueAsOf,
  valueVersion,
  expiredForm,
  inheritsPassedDeadline,
  type Discarded,
  type Dot,
  type WriterRegion,
  type Operation,
  type Stamp,
  type UpdateRequest,
  type Value,
  type WriteIdentity,
  type WriteRequest,
} from '@skerry/crdt';
import { isLockRecordKey } from '@skerry/api';
import type { Promotion } from '../offline/promotion.ts';
import { Digests } from './digests.ts';
import { isGone, isReplaced } from '../regions/ended-logs.ts';
import { recordFeaturesOf, safeEvictionFeature } from '../upgrades/features.ts';
import { isAtLeast } from '../upgrades/cluster-version.ts';
import { GlobalState } from '../global/global-state.ts';
import { History } from '../history/history.ts';
import type { PurgedKey } from '../history/purged-key.ts';
import { hasRule } from '../legacy/replay-rules.ts';
import { attachmentIn } from '../legacy/attachments.ts';
import { attributesOfWrite, keptAttributes } from '../history/attributes.ts';
import { changeTo, dropIntermediate, isVisible, type AppliedChange } from '../watch/feed.ts';
import { LegacyTombstones } from '../legacy/tombstones.ts';
import {
  retainedGivenStamp,
  givenStampIfChanged,
  publishedValue,
  type LeaseAttachment,
  type KeyRecord,
} from './key-record.ts';
import { KeyRecords } from './key-records.ts';
import {
  effectToReplicate,
  finalStamp,
  isLostDeadline,
  lateEffect,
  remainingDelete,
  removalOfOriginal,
} from './late-writes.ts';
import type { Leases } from '../leases/leases.ts';
import type { MachineParts, BatchHeader } from '../machine-parts.ts';
import { wasDiscarded, ConflictRecorder, type ConflictCount } from './conflict-recorder.ts';
import { isRegister, sameParts, sameRegister } from './value-comparison.ts';
import type { ReceiptRecord } from '../offline/receipts.ts';
import { OwnLog, type EntryPosition } from '../regions/own-log.ts';
import type { RegionEntry } from '../regions/region-entry.ts';
import { RegionLog } from '../regions/region-log.ts';
import { areRelated } from '../regions/restart-record.ts';
import { logOfWriter, withholdsShares } from '../regions/restarts.ts';
import { requestComparisons } from '../regions/uncompared.ts';
import { RetainedDeletes } from './retained-deletes.ts';
import { runsOf, type Run } from './set-runs.ts';
import { Tombstones } from './tombstones.ts';
import { ExpiryIndex } from '../expiry/expiry-index.ts';

export type WriteResult =
  | { readonly kind: 'applied'; readonly stamp: Stamp; readonly expiresAtMs?: number }
  | { readonly error: 'WRONG_TYPE' | 'LIMIT_EXCEEDED' };

/** The context in which an operation is applied. */
interface ApplyContext {
  readonly current: KeyRecord | null;
  /** A lease to attach, or the exact lease and lock index. Without either, the key stays attached only to a session. */
  readonly lease?: string | LeaseAttachment | null;
  /** The region that made the write, and its log position. Defaults to this region and the current command. */
  readonly region?: RegionId;
  readonly at?: EntryPosition;
  /** The timestamp that the writer assigned, if it differs from the operation's. */
  readonly given?: Stamp;
  /** A lease will delete the value. */
  readonly isLeased?: boolean;
  /** See {@link Run}. */
  readonly earlier?: readonly Operation[] | undefined;
}

/** An entry of another region's log while its writes are applied. */
interface OpenRemoteEntry {
  readonly entry: RegionEntry;
  readonly at: EntryPosition;
  readonly region: RegionId;
  /** The sequence numbers of the writes that a lease will delete. */
  readonly leasedDots: ReadonlySet<number> | null;
  /** The index of the entry's first change among those of the batch. */
  readonly firstChange: number;
}

export interface SettledWrite {
  readonly dot: Dot;
  readonly key: string;
}

interface ValuesParts extends MachineParts {
  readonly leases: Leases;
  /** True while a transaction that takes from the key awaits its decision. */
  readonly isReserved: (key: string) => boolean;
}

/**
 * The values of one partition. Every change also updates the conflict ledger, digests, feed, region log, tombstones and
 * leases. Changes come from local writes, other regions' logs and anti-entropy (`exchanged.ts`).
 */
export class Values {
  /** Tells a halted replica how far a command with many keys had come. */
  lastKeyRead: string | null = null;
  readonly log: RegionLog;
  readonly digests: Digests;
  readonly tombstones: Tombstones;
  readonly retainedDeletes: RetainedDeletes;
  readonly records: KeyRecords;
  readonly legacyTombstones: LegacyTombstones;
  readonly conflicts: ConflictRecorder;
  readonly history: History;
  readonly expiry: ExpiryIndex;
  readonly global: GlobalState;
  readonly #writerRegion: WriterRegion;
  readonly #parts: ValuesParts;
  // Collected while one batch is applied.
  #changes: AppliedChange[] = [];
  #stampsAhead = 0;
  #batch: BatchHeader = { wallMs: 0, clampMs: 0, clusterMs: 0, replica: replicaId(0), valueBytesMax: 0 };
  /** Counts the writes of keys under the reserved prefix. It is not stored, and serves to skip scans of them. */
  reservedWriteCount = 0;
  readonly own: OwnLog;
  /** The value limits of the current batch. */
  #limits: typeof defaultLimits = defaultLimits;

  constructor(parts: ValuesParts) {
    this.#parts = parts;
    this.global = new GlobalState(parts);
    this.history = new History(parts);
    this.conflicts = new ConflictRecorder(parts, this.global, this.history.purges);
    this.expiry = new ExpiryIndex(parts);
    this.#writerRegion = {
      region: parts.region,
      isOwn: (writer) => areRelated(writer, parts.header.origin),
      withholdsShares: () => withholdsShares(parts.header),
      isGone: (writer) => isGone(logOfWriter(parts.header, writer), parts),
      // Anti-entropy can bring a partition its first bounded counter before it has switched to the feature.
      mayReturn: (writer) =>
        (hasRule(parts.header.clusterVersion, 'keepsEvictedShares') ||
          parts.header.features.has(safeEvictionFeature)) &&
        !isReplaced(logOfWriter(parts.header, writer), parts),
      repeatsDemand: () => hasRule(parts.header.clusterVersion, 'repeatsDemand'),
    };
    this.log = new RegionLog(parts.keys, parts.store);
    this.own = new OwnLog(this.log, parts);
    this.digests = new Digests(parts.keys, parts.store);
    this.records = new KeyRecords(parts.keys, parts.store, parts);
    this.legacyTombstones = new LegacyTombstones(parts);
    this.tombstones = new Tombstones(parts.keys, parts.store, this.records);
    this.retainedDeletes = new RetainedDeletes(parts, this.own);
  }

  /** The committed record, tombstones included. */
  read(key: string): KeyRecord | null {
    this.lastKeyRead = key;
    return this.records.read(key);
  }

  begin(batchHeader: BatchHeader): void {
    this.#batch = batchHeader;
    if (this.#limits.valueBytesMax !== batchHeader.valueBytesMax)
      this.#limits = { ...defaultLimits, valueBytesMax: batchHeader.valueBytesMax };
    this.#changes = [];
    this.conflicts.begin(batchHeader.wallMs);
    this.expiry.begin(batchHeader.wallMs);
    this.#stampsAhead = 0;
    this.own.begin(batchHeader.replica);
    this.history.begin(batchHeader.wallMs, this.#parts.header.clusterMs);
  }

  /** Ends a command. Its effects become one entry of the region log. */
  endCommand(): void {
    this.own.endCommand(this.history.note);
    this.history.endRevision();
  }

  end(): { changes: readonly AppliedChange[]; conflicts: readonly ConflictCount[]; stampsAhead: number } {
    this.retainedDeletes.followEvictions();
    this.own.end();
    this.history.end();
    const { header } = this.#parts;
    const isReported = (change: AppliedChange): boolean => isVisible(change, header);
    const changes = this.#changes.every(isReported) ? this.#changes : this.#changes.filter(isReported);
    return { changes, conflicts: this.conflicts.counts, stampsAhead: this.#stampsAhead };
  }

  /** True if `value` is within the batch's size limit for a register. */
  hasRoomFor(value: Uint8Array): boolean {
    return value.length <= this.#batch.valueBytesMax;
  }

  /** True if the value refuses the update, as a bounded counter does when too little is left to take. */
  declines(key: string, request: UpdateRequest): boolean {
    const value = valueAsOf(this.read(key)?.value ?? null, this.expiry.timeMs);
    const type = valueType(value);
    return (
      (type === null || type === request.type) &&
      isRefused(value, request, { dot: this.own.nextDot(), home: this.#writerRegion })
    );
  }

  /** Sets the writer ID for later timestamps, so that a command that waited keeps its proposing leader's ID. */
  setWriter(replica: ReplicaId): void {
    this.#batch = { ...this.#batch, replica };
  }

  /** Returns a timestamp above every timestamp in the partition. */
  nextStamp(aheadMs = 0): Stamp {
    const { header } = this.#parts;
    const { wallMs, clampMs, replica } = this.#batch;
    return stampAfter(header.clock, Math.min(wallMs, clampMs) + aheadMs, replica);
  }

  /**
   * Applies a consistent write, with a timestamp above every timestamp in the partition. `reservedStamp` is a timestamp that
   * was fixed for the write while the key was locked in this region. It is used unless another region has since written
   * a later value. The value size limit does not apply to such a write.
   */
  write(
    key: string,
    request: WriteRequest,
    lease: string | LeaseAttachment | null,
    reservedStamp: Stamp | null = null,
  ): WriteResult {
    const current = this.read(key);
    const isLate =
      reservedStamp !== null && current !== null && compareStamps(valueStamp(current.value), reservedStamp) >= 0;
    const stamp = reservedStamp === null || isLate ? this.nextStamp() : reservedStamp;
    let op: Operation | null;
    try {
      op = prepareOperation(current?.value ?? null, request, {
        dot: this.own.nextDot(),
        stamp,
        limits: reservedStamp === null ? this.#limits : { ...this.#limits, valueBytesMax: Number.MAX_SAFE_INTEGER },
        home: this.#writerRegion,
        timeMs: this.expiry.timeMs,
      });
    } catch (error) {
      if (error instanceof WrongTypeError) return { error: 'WRONG_TYPE' };
      if (error instanceof LimitError || error instanceof RangeError) return { error: 'LIMIT_EXCEEDED' };
      throw error;
    }
    if (op === null) return current === null ? { kind: 'applied', stamp } : resultOf(publishedValue(current));
    this.own.useDot();
    const isLeased = request.type === 'register' && this.#endsWithLease(lease, current);
    this.own.add(key, op, isLeased);
    return resultOf(this.#apply(key, op, { current, lease, isLeased }).value);
  }

  /** A consistent write whose operation is already prepared, with {@link OwnLog.nextDot}. */
  writePrepared(key: string, op: Operation, lease: string | null = null): void {
    const current = this.read(key);
    this.own.useDot();
    const isLeased = op.body.type === 'register' && this.#endsWithLease(lease, current);
    this.own.add(key, op, isLeased);
    this.#apply(key, op, { current, lease, isLeased });
  }

  /** The identity with which the next consistent write is prepared. */
  nextIdentity(): Required<WriteIdentity> {
    const { timeMs } = this.expiry;
    return { dot: this.own.nextDot(), stamp: this.nextStamp(), limits: this.#limits, home: this.#writerRegion, timeMs };
  }

  /** Applies consecutive writes of one key, which were prepared from {@link nextIdentity}. Watchers see one change. */
  writeTogether(key: string, operations: readonly Operation[]): Exclude<WriteResult, { readonly error: unknown }> {
    const from = this.#changes.length;
    for (const op of operations) {
      this.own.useDot();
      this.own.add(key, op);
    }
    const effects = operations.map((op) => ({ key, op }));
    for (const { op, earlier } of runsOf(effects, () => true))
      this.#apply(key, op, { current: this.read(key), earlier });
    dropIntermediate(this.#changes, from);
    const record = this.read(key);
    return record === null ? { kind: 'applied', stamp: this.nextStamp() } : resultOf(publishedValue(record));
  }

  /** True if a lease will delete the register that is written. Below cluster version 0.4, its timestamp shows that instead. */
  #endsWithLease(lease: string | LeaseAttachment | null, current: KeyRecord | null): boolean {
    const { header, leases } = this.#parts;
    const kept = lease === null && current !== null ? this.keptSession(current, current.value) : null;
    const name = lease === null ? kept : typeof lease === 'string' ? lease : lease.lease;
    return name !== null && hasRule(header.clusterVersion, 'valueAttributes') && !leases.releasesKeys(name);
  }

  /** Promotes a pending write whose dot is new: assigns its final timestamp, merges it and returns its receipt. */
  promote(write: Promotion): ReceiptRecord {
    const given = this.#clamp(write.op.stamp);
    const { key, op } = write;
    if (op.body.type === 'deadline') return this.#promoteDeadline(key, { ...op, stamp: given });
    // If the key has a record, a register write is decided by timestamps and by whether it saw that record.
    const wasRemoved = this.#parts.header.takenAway.has(key, op) && !(isRegister(op) && this.read(key) !== null);
    if (wasRemoved) return this.#promoteRemoved(write, given);
    const current = op.body.type === 'document' ? this.read(key) : null;
    if (current === null || !this.#editsCollectedDocument(op, current))
      return this.mergePending(write, given, finalStamp);
    this.settle(op.dot);
    this.conflicts.recordLostWrite(op, { key, reason: 'documentDeleted', winnerStamp: valueStamp(current.value) });
    return { state: 'superseded', stamp: valueVersion(current.value), reason: null };
  }

  #editsCollectedDocument(op: Operation, { value }: KeyRecord): boolean {
    const { clusterVersion, context } = this.#parts.header;
    return (
      op.body.type === 'document' &&
      hasRule(clusterVersion, 'checksDocumentOrigins') &&
      editsCollectedDocument(op, {
        value,
        seen: context,
        isBefore08: !hasRule(clusterVersion, 'readsLongChangeHeaders'),
      })
    );
  }

  /** A change of a deadline holds no value, so the conflict ledger has nothing to keep if it comes too late. */
  #promoteDeadline(key: string, op: Operation): ReceiptRecord {
    const current = this.read(key);
    if (isLostDeadline(op, { current, known: this.#parts.header })) {
      this.settle(op.dot);
      if (current === null || isTombstone(current.value))
        return { state: 'rejected', stamp: null, reason: 'KEY_NOT_FOUND' };
      return { state: 'superseded', stamp: valueVersion(current.value), reason: null };
    }
    this.own.add(key, op);
    const { value } = this.#apply(key, op, { current });
    return { state: valueType(value) === 'register' ? 'promoted' : 'merged', stamp: valueVersion(value), reason: null };
  }

  /**
   * Promotes a write that was removed before it arrived. For example, n1 holds a pending set of k, and n2 holds a
   * delete that saw the set. The delete is promoted first, and its tombstone is collected. When the set arrives, it is
   * settled and reported, but k stays deleted (I11).
   */
  #promoteRemoved(write: Promotion, given: Stamp): ReceiptRecord {
    const { header } = this.#parts;
    const { key } = write;
    const current = this.read(key);
    const remainder = this.remainderOf(write.op, { key, current });
    const stamp = remainder && finalStamp({ ...write, op: remainder }, given, { current, known: header });
    header.takenAway.record(key, write.op.body, header.context);
    const op = remainder === null || stamp === null ? null : { ...remainder, stamp };
    if (op !== null && this.#apply(key, op, { current }).changed) this.own.add(key, op);
    else this.settle(write.op.dot);
    const winnerStamp = current === null ? header.collected : valueStamp(current.value);
    if (write.op.body.type === 'delete') return { state: 'promoted', stamp: op?.stamp ?? null, reason: null };
    this.conflicts.recordLostWrite(write.op, { key, reason: 'superseded', winnerStamp });
    return { state: 'superseded', stamp: current === null ? null : winnerStamp, reason: null };
  }

  /** Merges a pending write. `given` is its clamped timestamp, and `stampOf` chooses the final one. */
  mergePending(promotion: Promotion, given: Stamp, stampOf: typeof finalStamp): ReceiptRecord {
    const { header, region } = this.#parts;
    const { key } = promotion;
    const { dot } = promotion.op;
    if (!header.replicaRegions.has(dot.replica)) header.replicaRegions.set(dot.replica, region);
    const current = this.read(key);
    const { base, baseDeleted = false } = promotion;
    const mayBeCollected = current === null && compareStamps(given, header.collected) <= 0;
    const write =
      mayBeCollected && base !== null && !baseDeleted
        ? { ...promotion, op: { ...promotion.op, body: forCollectedKey(promotion.op.body) } }
        : promotion;
    const stamp = this.#lifted(key, stampOf(write, given, { current, known: header }));
    if (stamp === null) {
      header.takenAway.record(key, write.op.body, header.context);
      header.context.add(dot);
      this.own.settle(dot);
      if (write.op.body.type === 'delete') return { state: 'promoted', stamp: null, reason: null };
      this.conflicts.recordLostWrite(write.op, { key, reason: 'superseded', winnerStamp: header.collected });
      return { state: 'superseded', stamp: null, reason: null };
    }
    const op = { dot, stamp, body: adjustForPromotion(write.op, current?.value ?? null).body };
    const { value, changed, discarded } = this.#apply(key, op, { current, given: write.op.stamp });
    // A write that lost here is not replicated: other regions may have collected the tombstone that beat it.
    const effect = changed ? effectToReplicate(op, { current, value, known: header }) : null;
    if (effect === null) this.own.settle(dot);
    else this.own.add(key, effect);
    const lost = discarded.length > 0 && wasDiscarded(op, discarded);
    // A successor that saw this write was promoted first. That is no conflict, but `superseded` needs a record.
    if (!changed && !lost)
      this.conflicts.recordLostWrite(op, { key, reason: 'superseded', winnerStamp: valueStamp(value) });
    if (lost || !changed) return { state: 'superseded', stamp: valueVersion(value), reason: null };
    return { state: isRegister(op) ? 'promoted' : 'merged', stamp: valueVersion(value), reason: null };
  }

  /** A late write that wins here must also win over the commit of an open request, whose holder may not have seen it (I3). */
  #lifted(key: string, stamp: Stamp | null): Stamp | null {
    if (stamp === null || !this.global.open.has(key)) return stamp;
    const current = this.read(key);
    const isWinner = current === null || compareStamps(stamp, valueStamp(current.value)) > 0;
    return isWinner ? stampMax(stamp, stampAfter(this.#parts.header.clock, 0, stamp.replica)) : stamp;
  }

  /**
   * Handles a duplicate of a write that was promoted with the dot `first`, by applying {@link removalOfOriginal}.
   * Returns false, without settling the dot, if there is nothing to apply.
   */
  replaceOriginal({ key, op }: Promotion, first: Dot): boolean {
    const current = this.read(key);
    const removal = current && removalOfOriginal({ key, op }, first, { current, known: this.#parts.header });
    if (removal === null) return false;
    const replacing = { ...removal, stamp: this.#clamp(removal.stamp) };
    this.#apply(key, replacing, { current });
    this.own.add(key, replacing);
    return true;
  }

  /** An acknowledged write that takes no effect is kept in the ledger, from where it can be restored (I12). */
  reject(write: Promotion): void {
    this.#parts.header.context.add(write.op.dot);
    this.own.settle(write.op.dot);
    this.conflicts.recordLostWrite(write.op, { key: write.key, reason: 'rejected', winnerStamp: write.op.stamp });
  }

  /** Makes the follow-up write, if any, that the value's type requires after a write from another region. */
  applyFollowUp(key: string, value: Value): void {
    if (value.parts.length > 1 && this.#removeLateWrites(key, value)) return;
    const request = this.#parts.header.reseeding === null ? reactionTo(value) : null;
    // The write could give away the reserved share. It is made when the transaction ends.
    if (request !== null && !this.#parts.isReserved(key)) this.write(key, request, null);
  }

  /** Deletes the writes of a merging type that precede this region's blind tombstone. Returns false if there are none. */
  #removeLateWrites(key: string, value: Value): boolean {
    const { header, region } = this.#parts;
    const tombstone = partOf(value, 'register');
    if (tombstone === null || !areRelated(tombstone.dot.replica, header.origin) || !isBlindTombstone(tombstone))
      return false;
    if (!isAtLeast(header.clusterVersion, 9)) return false;
    const isLocal = ({ replica }: Dot): boolean =>
      header.origins.has(logOfWriter(header, replica))
        ? areRelated(replica, header.origin)
        : header.replicaRegions.get(replica) === region;
    const ops = prepareLateRemoval(value, tombstone.stamp, { dot: tombstone.dot, isLocal });
    for (const op of ops) this.writePrepared(key, { ...op, dot: this.own.nextDot() });
    return ops.length > 0;
  }

  /** Erases past values from the history, the feed and the conflict ledger. */
  purge(purges: readonly PurgedKey[]): void {
    for (const { key, below } of purges) this.history.purge(key, below);
    this.conflicts.erase(purges);
  }

  /** Marks a dot as seen without sending an effect to other regions. */
  settle(dot: Operation['dot']): void {
    this.#parts.header.context.add(dot);
    this.own.settle(dot);
  }

  /** Applies the next entry of another region's log. Returns the dots that it settled. */
  applyRemote(entry: RegionEntry, at: EntryPosition, region: RegionId): readonly SettledWrite[] {
    const { header } = this.#parts;
    const remote = this.beginRemote(entry, at, region);
    for (const run of this.#runsOf(entry)) {
      const { key, op } = run;
      // A global write belongs to no region.
      if (entry.fields?.global?.kind !== 'commit') this.observeRemote(op, region);
      // The write already arrived by another route, and may have been deleted and collected since.
      if (header.context.has(op.dot)) continue;
      if (op.body.type === 'register' && !header.takenAway.has(key, op)) this.repeatLaterDelete(key, op);
      const current = this.read(key);
      const remainder = lateEffect({ key, op }, { current, known: header });
      if (remainder === null) header.context.add(op.dot);
      else if (current !== null && this.#editsDeletedDocument(remainder, current)) {
        header.context.add(op.dot);
        this.conflicts.recordLostWrite(op, { key, reason: 'documentDeleted', winnerStamp: valueStamp(current.value) });
      } else this.mergeRemote(run, { remainder, current }, remote);
    }
    return this.endRemote(remote);
  }

  /**
   * Call before a new register from another region is merged. If a collected tombstone would have beaten it, this writes that delete
   * again. The register then loses in the ordinary way, here and in every region that has it.
   */
  repeatLaterDelete(key: string, { dot, stamp }: Pick<Operation, 'dot' | 'stamp'>): void {
    // Global writes have their own order.
    if (this.#parts.header.retainedDeletes === undefined || this.global.isEra(dot.replica)) return;
    const deletion = this.retainedDeletes.deleteAfter(key, stamp, this.read(key)?.value ?? null);
    if (deletion !== null) this.writePrepared(key, { ...deletion, dot: this.own.nextDot() });
  }

  #editsDeletedDocument(op: Operation, current: KeyRecord): boolean {
    const seen = this.#parts.header.context;
    return isOrphan(op, { value: current.value, seen }) || this.#editsCollectedDocument(op, current);
  }

  /** Joins only the writes that need none of the checks for duplicate and late writes. */
  #runsOf({ effects }: RegionEntry): Iterable<Run> {
    const { header } = this.#parts;
    if (effects.length < 2 || !hasRule(header.clusterVersion, 'joinsRemoteWrites')) return effects;
    return runsOf(effects, ({ dot, stamp }) => !header.context.has(dot) && compareStamps(stamp, header.collected) > 0);
  }

  /** Applies what precedes the entry's writes. This and the next three steps are public for the replay of old logs. */
  beginRemote(entry: RegionEntry, at: EntryPosition, region: RegionId): OpenRemoteEntry {
    const { note = null, purge, leased } = entry.fields ?? attachmentIn(entry.settled);
    this.recordSkipped(entry, at.origin);
    const global = entry.fields?.global;
    if (global !== undefined) this.global.apply(global);
    this.publishExpiriesOf(entry.effects);
    this.history.note = note;
    this.history.callerRegion = global?.kind === 'commit' ? global.region : null;
    if (purge !== undefined && this.#parts.owns(purge.key)) this.purge([purge]);
    const leasedDots = leased === undefined ? null : new Set(leased);
    return { entry, at, region, leasedDots, firstChange: this.#changes.length };
  }

  /** Counts the dots that the entry's writer has skipped as seen. */
  recordSkipped({ fields }: RegionEntry, origin: ReplicaId): void {
    if (fields?.skipped !== undefined)
      this.#parts.header.context.addRange(fields.writer ?? origin, fields.skipped.from, fields.skipped.to);
  }

  /** Records what a write shows about its writer, whether or not it takes effect. */
  observeRemote({ stamp, dot }: Operation, region: RegionId): void {
    const { replicaRegions } = this.#parts.header;
    if (stamp.wallMs > this.#batch.clampMs) this.#stampsAhead++;
    // The writer of global writes belongs to no region.
    if (!replicaRegions.has(dot.replica) && !this.global.isEra(dot.replica)) replicaRegions.set(dot.replica, region);
  }

  /** Merges `remainder`, the part of the write that still takes effect, into the key's `current` record. */
  mergeRemote(
    { key, op, earlier }: Run,
    { remainder, current }: { readonly remainder: Operation; readonly current: KeyRecord | null },
    { at, region, leasedDots }: OpenRemoteEntry,
  ): void {
    const { header } = this.#parts;
    const isLeased = leasedDots?.has(op.dot.sequence) === true;
    const { value } = this.#apply(key, remainder, { current, at, region, isLeased, earlier });
    if (op.body.type === 'delete' && op.body.isExpiry === true) this.expiry.deletedElsewhereCount++;
    if (compareStamps(op.stamp, header.collected) <= 0 && !isTombstone(value)) requestComparisons(header);
    if (region !== this.#parts.region) this.applyFollowUp(key, value);
  }

  endRemote({ entry, firstChange }: OpenRemoteEntry): readonly SettledWrite[] {
    const { header } = this.#parts;
    if (entry.effects.length > 1 && hasRule(header.clusterVersion, 'joinsRemoteWrites'))
      dropIntermediate(this.#changes, firstChange);
    this.history.endRevision();
    for (const dot of entry.settled) header.context.add(dot);
    if (entry.fields?.global?.kind === 'commit') this.global.onPrefixAdvanced(entry.fields.global.dot.replica);
    return entry.effects.map(({ key, op }) => ({ dot: op.dot, key }));
  }

  /** Returns `op`, or if another write removed it before it arrived, the delete that remains of it (or null). */
  remainderOf(op: Operation, { key, current }: { key: string; current: KeyRecord | null }): Operation | null {
    const { header } = this.#parts;
    if (!header.takenAway.has(key, op)) return op;
    const remainder = remainingDelete(op, { current, known: header });
    if (remainder === null) header.takenAway.record(key, op.body, header.context);
    return remainder;
  }

  /** Deletes the key's record without leaving a tombstone. Watchers see the deletion with the version `stamp`. */
  remove(key: string, current: KeyRecord, stamp: Stamp): void {
    if (current.lease !== null) this.#parts.leases.detach(current.lease, key);
    this.#recordDisplaced(current.value, null);
    this.digests.replace(key, current.value, null);
    this.history.recordRemove(key, current, stamp);
    this.records.delete(key);
    this.expiry.replace(key, current, null);
    if (current.hiddenAtMs === undefined)
      this.#changes.push({ key, stamp, typed: false, value: null, before: current.value });
  }

  /** Reports the key's expiry or return to watches and the history, if the committed time has caused one. Nothing is replicated. */
  publishExpiry(key: string): void {
    const current = this.read(key);
    if (current === null) return;
    if (isExpired(current.value, this.expiry.timeMs) !== (current.hiddenAtMs !== undefined))
      this.#store(key, current, current, this.#parts.region);
    else if (this.expiry.isDueToMove(current))
      this.records.put(key, { ...current, ...this.expiry.replace(key, current, current.value) });
  }

  /** Moves a hidden value to the end of the queue of those that wait for their deletion. */
  postponeDeletion(key: string, current: KeyRecord): void {
    this.expiry.replace(key, current, null);
    this.records.put(key, { ...current, ...this.expiry.replace(key, null, current.value) });
  }

  /** Starts the revision of another region's writes, after that of the expiries which precede them. */
  publishExpiriesOf(writes: readonly { readonly key: string }[]): void {
    this.history.endRevision();
    if (this.expiry.hasUnpublished) for (const { key } of writes) this.publishExpiry(key);
    this.history.endRevision();
  }

  /** Detaches the key from its session, in a new revision. The value is unchanged, so nothing is replicated. */
  release(key: string, current: KeyRecord): void {
    if (current.lease !== null) this.#parts.leases.detach(current.lease, key);
    const revisions = this.history.recordTouch(key, current, this.#parts.region);
    this.records.put(key, { ...current, lease: null, revisions });
  }

  /** The session that a key keeps when a write without a lease, from any region, gives it `value`. */
  keptSession(current: KeyRecord | null, value: Value): string | null {
    if (current === null || current.lease === null) return null;
    return valueType(value) === 'register' && this.#parts.leases.isSession(current.lease) ? current.lease : null;
  }

  /**
   * Starts a new, empty region log, because other regions have ended the previous one. The new origin depends on the
   * cluster time, so that a region restored from a backup does not reuse an origin that other regions already know.
   */
  startNewLog(outSince: Stamp, isRelated = false): void {
    const { header } = this.#parts;
    this.own.startNewLog(`${header.origin}/${stampToText(outSince)}/${header.clusterMs}`, isRelated);
    header.lastDot = 0;
  }

  #apply(
    key: string,
    op: Operation,
    {
      current,
      lease = null,
      at,
      region = this.#parts.region,
      given = op.stamp,
      isLeased = false,
      earlier,
    }: ApplyContext,
  ): { value: Value; changed: boolean; discarded: readonly Discarded[] } {
    const { header } = this.#parts;
    if (earlier !== undefined)
      for (const { dot, body } of earlier) {
        header.takenAway.record(key, body, header.context);
        header.context.add(dot);
      }
    header.takenAway.record(key, op.body, header.context);
    if (current !== null && current.hiddenAtMs === undefined)
      this.conflicts.recordIfExpiredElsewhere(op, { key, value: current.value, region });
    const before = current?.value ?? null;
    const merged =
      earlier === undefined
        ? applyOperation(before, withOwnBytes(op), header.context)
        : applySetWrites(before, [...earlier, op]);
    header.context.add(op.dot);
    header.clock = stampMax(header.clock, op.stamp);
    if (merged.discarded.length > 0)
      this.conflicts.recordDiscarded(merged.discarded, { key, value: merged.state, region, own: true, op });
    if (current !== null && sameParts(current.value, merged.state))
      return { value: current.value, changed: false, discarded: merged.discarded };
    const value =
      isRegister(op) && merged.state.parts.length === 1 ? merged.state : compactValue(merged.state, header.context);
    const isNewest = equalStamps(valueStamp(value), op.stamp);
    const isSameRegister = current !== null && sameRegister(current.value, value);
    const attachment = isSameRegister ? current : typeof lease === 'object' ? lease : null;
    this.put(
      key,
      {
        value,
        lease:
          attachment !== null ? attachment.lease : typeof lease === 'string' ? lease : this.keptSession(current, value),
        lockIndex: attachment?.lockIndex,
        given: isNewest ? givenStampIfChanged(op, given) : retainedGivenStamp(value, current),
        attributes:
          keptAttributes(value, current) ??
          (hasRule(header.clusterVersion, 'valueAttributes')
            ? attributesOfWrite(value, { dot: op.dot, note: this.history.note, isLeased })
            : undefined),
      },
      current,
      region,
    );
    if (isTombstone(value)) this.#addTombstone(key, value, at ?? this.own.nextPosition());
    return { value, changed: true, discarded: merged.discarded };
  }

  #addTombstone(key: string, value: Value, at: EntryPosition): void {
    const { clusterMs } = this.#parts.header;
    this.tombstones.add(key, value, { clusterMs, positions: () => this.own.positions(), ...at });
  }

  /** Stores a record. `region` is the region that made the write, or null if the record comes from anti-entropy. */
  put(key: string, record: KeyRecord, previous: KeyRecord | null, region: RegionId | null = null): void {
    const { header } = this.#parts;
    header.clock = stampMax(header.clock, valueStamp(record.value));
    recordFeaturesOf(record.value, header);
    if (key.charCodeAt(0) === 0 && !isLockRecordKey(key)) this.reservedWriteCount++;
    if (previous !== null) this.#recordDisplaced(previous.value, record.value);
    if (previous !== null) this.retainedDeletes.onReplaced(key, previous.value, record.value);
    this.digests.replace(key, previous?.value ?? null, record.value);
    if (previous !== null && inheritsPassedDeadline(previous.value, record.value))
      this.conflicts.recordLostToExpiry(key, previous.value, { winner: expiredForm(record.value), region });
    this.#store(key, record, previous, region);
  }

  /** Updates what only this region knows of a value: whether it is hidden, its lease, its revisions and the feed. */
  #store(key: string, record: KeyRecord, previous: KeyRecord | null, region: RegionId | null): void {
    const { leases } = this.#parts;
    const { value, given, lockIndex, attributes } = record;
    const { hiddenAtMs, indexedAtMs } = this.expiry.replace(key, previous, value);
    // Another region can give a deadline to a key that a session holds here. The lock then ends with the value.
    const lease = hiddenAtMs === undefined ? record.lease : null;
    const before = previous?.lease ?? null;
    if (before !== null && before !== lease) leases.detach(before, key);
    if (lease !== null && before !== lease) leases.attach(lease, key);
    const revisions =
      hiddenAtMs === undefined
        ? this.history.recordPut(key, value, previous, region)
        : this.history.recordExpiry(key, value, previous, region);
    const stored = { value, lease, given, revisions, lockIndex, attributes, hiddenAtMs, indexedAtMs };
    this.records.put(key, stored);
    if (previous === null) this.history.removals.onWrite(key);
    // Watchers have seen an expiry as the key's deletion, so only a value makes another event.
    if (previous?.hiddenAtMs === undefined || !isTombstone(publishedValue(stored)))
      this.#changes.push(changeTo(key, stored, previous));
  }

  /**
   * Anti-entropy can deliver a register before its dot is in the causal context. If a concurrent write then wins, no
   * operation names that dot. Without this record, the register would return with its log entry once the winner has been
   * deleted and collected (I11).
   */
  #recordDisplaced(before: Value, after: Value | null): void {
    const { header } = this.#parts;
    const register = before.parts[0];
    if (register?.type !== 'register' || register.value === null || header.context.has(register.dot)) return;
    if (hasRule(header.clusterVersion, 'recordsDisplaced') && !sameRegister(after, before))
      header.takenAway.recordDiscarded(register.dot);
  }

  #clamp(stamp: Stamp): Stamp {
    const { header } = this.#parts;
    if (stamp.wallMs <= this.#batch.clampMs) return stamp;
    const clamped = clampStamp(stamp, this.#batch.clampMs, header.clampFloors.get(stamp.replica) ?? null);
    header.clampFloors.set(stamp.replica, clamped);
    return clamped;
  }
}

function resultOf(value: Value): Exclude<WriteResult, { readonly error: unknown }> {
  const stamp = valueVersion(value);
  const expiresAtMs = deadlineOf(value);
  return expiresAtMs === undefined ? { kind: 'applied', stamp } : { kind: 'applied', stamp, expiresAtMs };
}
