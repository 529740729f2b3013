import { replicaId, type RegionId, type ReplicaId } from '@skerry/base';
import {
  applyOperation,
  clampStamp,
  compactValue,
  compareStamps,
  confirmOperation,
  copyWasReplaced,
  equalStamps,
  isOrphan,
  isRefused,
  isTombstone,
  LimitError,
  observing,
  prepareOperation,
  reactionTo,
  stampAfter,
  stampMax,
  stampToText,
  valueStamp,
  valueType,
  withOwnBytes,
  withoutKey,
  WrongTypeError,
  defaultLimits,
  type Discarded,
  type Dot,
  type Home,
  type Operation,
  type Stamp,
  type UpdateRequest,
  type Value,
  type WriteRequest,
} from '@skerry/crdt';
import type { Promotion } from '../promotion/promotion.ts';
import { Digests } from './digests.ts';
import { isGone, isReplaced } from '../regions/ended-logs.ts';
import { goesByNames, noteUse, safeEvictionFeature } from '../features.ts';
import { History } from '../history/history.ts';
import { isFinalized } from '../cluster-version.ts';
import { attachmentIn } from '../legacy/attachments.ts';
import { attributesOfWrite, keptAttributes } from './attributes.ts';
import { changeTo, isVisible, type AppliedChange } from './feed.ts';
import { LegacyTombstones } from '../legacy/tombstones.ts';
import { keptGiven, renamedFrom, type Holding, type KeyRecord } from './key-record.ts';
import { KeyRecords } from './key-records.ts';
import { effectOf, finalStamp, lateEffect, leftHere } from './late-writes.ts';
import type { Leases } from '../leases/leases.ts';
import type { MachineParts, BatchHeader } from '../machine-parts.ts';
import { isAmong, Losers, type ConflictCount } from './losers.ts';
import { isRegister, sameParts, sameRegister } from './same.ts';
import type { ReceiptRecord } from '../promotion/receipts.ts';
import { OwnLog, type Place } from '../regions/own-log.ts';
import type { RegionEntry } from '../regions/region-entry.ts';
import { RegionLog } from '../regions/region-log.ts';
import { requestComparisons } from '../regions/uncompared.ts';
import { Tombstones } from './tombstones.ts';

export type WriteResult =
  | { readonly kind: 'applied'; readonly stamp: Stamp }
  | { readonly error: 'WRONG_TYPE' | 'LIMIT_EXCEEDED' };

/** How an operation comes to be applied. */
interface Circumstances {
  readonly current: KeyRecord | null;
  /** A lease to attach, or the exact holding. Without either, the key keeps only a session. */
  readonly lease?: string | Holding | null;
  /** The region that made it, and its place in that region's log. Default: this region, and the command at hand. */
  readonly region?: RegionId;
  readonly at?: Place;
  /** The stamp that its writer gave it, if that was another. */
  readonly given?: Stamp;
  /** A lease will delete the value. */
  readonly isLeased?: boolean;
}

interface ValuesParts extends MachineParts {
  readonly leases: Leases;
}

/**
 * The values of one partition, and everything that changing one entails: the ledger, the digests, the feed, the region
 * log, tombstones, leases. Three ways lead in: a write of this region, an entry of another region's log, and a state that
 * was exchanged (`exchanged.ts`).
 */
export class Values {
  readonly log: RegionLog;
  readonly digests: Digests;
  readonly tombstones: Tombstones;
  readonly records: KeyRecords;
  readonly legacyTombstones: LegacyTombstones;
  readonly losers: Losers;
  readonly history: History;
  readonly #home: Home;
  readonly #parts: ValuesParts;
  // Collected while one batch is applied.
  #changes: AppliedChange[] = [];
  #stampsAhead = 0;
  #reading: BatchHeader = { wallMs: 0, clampMs: 0, clusterMs: 0, replica: replicaId(0), valueBytesMax: 0 };
  /** Counts the writes of keys under the reserved prefix. It is not stored, and serves to skip scans of them. */
  reservedWrites = 0;
  readonly own: OwnLog;
  /** Those of the reading. */
  #limits: typeof defaultLimits = defaultLimits;

  constructor(parts: ValuesParts) {
    this.#parts = parts;
    this.losers = new Losers(parts);
    this.history = new History(parts);
    this.#home = {
      region: parts.region,
      isGone: (log) => isGone(log, parts),
      mayReturn: (log) => parts.header.features.has(safeEvictionFeature) && !isReplaced(log, parts),
    };
    this.log = new RegionLog(parts.keys, parts.store);
    this.own = new OwnLog(this.log, parts);
    this.digests = new Digests(parts.keys, parts.store);
    this.records = new KeyRecords(parts.keys, parts.store, parts.owns);
    this.legacyTombstones = new LegacyTombstones(parts);
    this.tombstones = new Tombstones(parts.keys, parts.store, this.records);
  }

  /** The committed record, tombstones included. */
  read(key: string): KeyRecord | null {
    return this.records.read(key);
  }

  begin(reading: BatchHeader): void {
    this.#reading = reading;
    if (this.#limits.valueBytesMax !== reading.valueBytesMax)
      this.#limits = { ...defaultLimits, valueBytesMax: reading.valueBytesMax };
    this.#changes = [];
    this.losers.begin(reading.wallMs);
    this.#stampsAhead = 0;
    this.own.begin(reading.replica);
    this.history.begin(reading.wallMs, this.#parts.header.clusterMs);
  }

  /** One command is done: what it came to is one entry of the region log. */
  endCommand(): void {
    this.own.endCommand(this.history.note);
    this.history.endRevision();
  }

  end(): { changes: readonly AppliedChange[]; conflicts: readonly ConflictCount[]; stampsAhead: number } {
    this.own.end();
    this.history.end();
    const { collected } = this.#parts.header;
    const isShown = (change: AppliedChange): boolean => isVisible(change, collected);
    const changes = this.#changes.every(isShown) ? this.#changes : this.#changes.filter(isShown);
    return { changes, conflicts: this.losers.counts, stampsAhead: this.#stampsAhead };
  }

  /** A register may hold `value`, by the limit that came with the batch. */
  hasRoomFor(value: Uint8Array): boolean {
    return value.length <= this.#reading.valueBytesMax;
  }

  /** The key has less than the write would take. */
  declines(key: string, request: UpdateRequest): boolean {
    const value = this.read(key)?.value ?? null;
    const type = valueType(value);
    return (
      (type === null || type === request.type) &&
      isRefused(value, request, { dot: this.own.nextDot(), home: this.#home })
    );
  }

  /** What follows in the batch was proposed by this leader, or has such a mark. */
  speakAs(replica: ReplicaId): void {
    this.#reading = { ...this.#reading, replica };
  }

  /** Above every stamp of the partition. */
  nextStamp(): Stamp {
    const { header } = this.#parts;
    const stamp = stampAfter(header.clock, this.#reading.wallMs, this.#reading.replica);
    return stamp;
  }

  /**
   * A consistent write: its stamp is above every stamp of the partition, so above the committed one. `promised`: the one that it was told
   * to have, while nobody in this region could write the key. It is too late if another region did; and no limit holds any more.
   */
  write(
    key: string,
    request: WriteRequest,
    lease: string | Holding | null,
    promised: Stamp | null = null,
  ): WriteResult {
    const current = this.read(key);
    const isLate = promised !== null && current !== null && compareStamps(valueStamp(current.value), promised) >= 0;
    const stamp = promised === null || isLate ? this.nextStamp() : promised;
    let op: Operation | null;
    try {
      op = prepareOperation(current?.value ?? null, request, {
        dot: this.own.nextDot(),
        stamp,
        limits: promised === null ? this.#limits : { ...this.#limits, valueBytesMax: Number.MAX_SAFE_INTEGER },
        home: this.#home,
      });
    } catch (error) {
      if (error instanceof WrongTypeError) return { error: 'WRONG_TYPE' };
      if (error instanceof LimitError || error instanceof RangeError) return { error: 'LIMIT_EXCEEDED' };
      throw error;
    }
    if (op === null) return { kind: 'applied', stamp: current === null ? stamp : valueStamp(current.value) };
    this.own.useDot();
    const isLeased = request.type === 'register' && this.#endsWithLease(lease, current);
    this.own.add(key, op, isLeased);
    return { kind: 'applied', stamp: valueStamp(this.#apply(key, op, { current, lease, isLeased }).value) };
  }

  /** A consistent write whose operation is already prepared, with {@link OwnLog.nextDot}. */
  writePrepared(key: string, op: Operation): void {
    this.own.useDot();
    this.own.add(key, op);
    this.#apply(key, op, { current: this.read(key) });
  }

  /** True if a lease will delete the register that is written. Before the finalization, its timestamp shows that instead. */
  #endsWithLease(lease: string | Holding | null, current: KeyRecord | null): boolean {
    const { header, leases } = this.#parts;
    const kept = lease === null && current !== null ? this.keptSession(current, current.value) : null;
    const name = lease === null ? kept : typeof lease === 'string' ? lease : lease.lease;
    return name !== null && isFinalized(header.clusterVersion) && !leases.releases(name);
  }

  /** A promotion: the final stamp, the merge, and what the receipt says of it. Its dot is new. */
  promote(write: Promotion): ReceiptRecord {
    const given = this.#clamp(write.op.stamp);
    const { key, op } = write;
    // Of a register that is there, stamps decide, and whether the write saw it.
    const isTaken = this.#parts.header.takenAway.has(key, op) && !(isRegister(op) && this.read(key) !== null);
    return isTaken ? this.#takeTaken(write, given) : this.takeLate(write, given, finalStamp);
  }

  /**
   * n1 holds a set of k, and n2, which knows it, a delete of k. The delete is promoted first, and its tombstone is forgotten. Then the set
   * comes: it is settled and told of, and k stays away (I11).
   */
  #takeTaken(write: Promotion, given: Stamp): ReceiptRecord {
    const { header } = this.#parts;
    const { key } = write;
    const current = this.read(key);
    const left = this.notTaken(write.op, { key, current });
    const stamp = left && finalStamp({ ...write, op: left }, given, { current, known: header });
    header.takenAway.note(key, write.op.body, header.context);
    const op = left === null || stamp === null ? null : { ...left, stamp };
    if (op !== null && this.#apply(key, op, { current }).changed) this.own.add(key, op);
    else this.settle(write.op.dot);
    const winnerStamp = current === null ? header.collected : valueStamp(current.value);
    if (write.op.body.type === 'delete') return { state: 'promoted', stamp: op?.stamp ?? null, reason: null };
    this.losers.write(write.op, { key, reason: 'superseded', winnerStamp });
    return { state: 'superseded', stamp: current === null ? null : winnerStamp, reason: null };
  }

  /** `given`: the stamp that it comes with. */
  takeLate(late: Promotion, given: Stamp, stampOf: typeof finalStamp): ReceiptRecord {
    const { header, region } = this.#parts;
    const { key } = late;
    const { dot } = late.op;
    if (!header.replicaRegions.has(dot.replica)) header.replicaRegions.set(dot.replica, region);
    const current = this.read(key);
    const { base, baseDeleted = false } = late;
    const isForgotten = current === null && compareStamps(given, header.collected) <= 0;
    const write =
      isForgotten && base !== null && !baseDeleted
        ? { ...late, op: { ...late.op, body: withoutKey(late.op.body) } }
        : late;
    const stamp = stampOf(write, given, { current, known: header });
    if (stamp === null) {
      header.takenAway.note(key, write.op.body, header.context);
      header.context.add(dot);
      this.own.settle(dot);
      if (write.op.body.type === 'delete') return { state: 'promoted', stamp: null, reason: null };
      this.losers.write(write.op, { key, reason: 'superseded', winnerStamp: header.collected });
      return { state: 'superseded', stamp: null, reason: null };
    }
    const op = { dot, stamp, body: confirmOperation(write.op, current?.value ?? null).body };
    const { value, changed, discarded } = this.#apply(key, op, { current, given: write.op.stamp });
    // What lost here changes nothing anywhere, and may meet no tombstone any more elsewhere.
    const effect = changed ? effectOf(op, { current, value, known: header }) : null;
    if (effect === null) this.own.settle(dot);
    else this.own.add(key, effect);
    const lost = discarded.length > 0 && isAmong(op, discarded);
    // Its own successor was promoted first and had seen it: no conflict, but its receipt says superseded, so it is kept.
    if (!changed && !lost) this.losers.write(op, { key, reason: 'superseded', winnerStamp: valueStamp(value) });
    if (lost || !changed) return { state: 'superseded', stamp: valueStamp(value), reason: null };
    return { state: isRegister(op) ? 'promoted' : 'merged', stamp: valueStamp(value), reason: null };
  }

  /**
   * `write` is a second copy of one that was promoted as `first`. If a write that observed this copy has been applied already,
   * it was meant to replace that one too, but could not name it: so the copy takes effect, as what replaces `first` and is
   * replaced itself. False: nobody has seen it, or `first` is gone. Its dot is then not settled yet.
   */
  replaceFirst({ key, op }: Promotion, first: Dot): boolean {
    const current = this.read(key);
    if (current === null || !copyWasReplaced(current.value, op, first)) return false;
    const body = observing(op.body, first);
    if (body === null) return false;
    const replacing = { ...op, body, stamp: this.#clamp(op.stamp) };
    this.#apply(key, replacing, { current });
    this.own.add(key, replacing);
    return true;
  }

  /** An acknowledged write that takes no effect is kept in the ledger, from where it can be restored (I12). */
  reject(write: Promotion): void {
    this.#parts.header.context.add(write.op.dot);
    this.own.settle(write.op.dot);
    this.losers.write(write.op, { key: write.key, reason: 'rejected', winnerStamp: write.op.stamp });
  }

  /** Another region has written: a type may have this one do something. */
  react(key: string, value: Value): void {
    const request = this.#parts.header.reseeding === null ? reactionTo(value) : null;
    if (request !== null) this.write(key, request, null);
  }

  /** Its dot is settled already; other regions need not know it. */
  settle(dot: Operation['dot']): void {
    this.#parts.header.context.add(dot);
    this.own.settle(dot);
  }

  /** One entry of another region's log, in its turn. Answers the dots that it settled. */
  applyRemote(
    entry: RegionEntry,
    at: Place,
    { region, isEnded }: { region: RegionId; isEnded: boolean },
  ): readonly { dot: Operation['dot']; key: string }[] {
    const { header } = this.#parts;
    const isByNames = goesByNames(header);
    const { note = null, purge, leased } = entry.fields ?? attachmentIn(entry.settled);
    const skipped = entry.fields?.skipped;
    if (skipped !== undefined) header.context.addRange(at.origin, skipped.from, skipped.to);
    const leasedDots = leased === undefined ? null : new Set(leased);
    this.history.endRevision();
    this.history.note = note;
    if (purge !== undefined && this.#parts.owns(purge.key)) this.history.purge(purge.key, purge.below);
    for (const { key, op } of entry.effects) {
      if (op.stamp.wallMs > this.#reading.clampMs) this.#stampsAhead++;
      if (!header.replicaRegions.has(op.dot.replica)) header.replicaRegions.set(op.dot.replica, region);
      // It came another way before, and may be deleted and forgotten since.
      if ((isEnded || isByNames) && header.context.has(op.dot)) continue;
      const current = this.read(key);
      let left: Operation | null = op;
      if (isByNames) left = lateEffect({ key, op }, { current, known: header });
      else if (isEnded) left = this.notTaken(op, { key, current });
      if (left === null) header.context.add(op.dot);
      else if (isByNames && current !== null && isOrphan(left, { value: current.value, seen: header.context })) {
        header.context.add(op.dot);
        this.losers.write(op, { key, reason: 'documentDeleted', winnerStamp: valueStamp(current.value) });
      } else if (
        isEnded &&
        !isByNames &&
        (current === null || isTombstone(current.value)) &&
        this.#mayBeDeleted(left)
      ) {
        header.takenAway.note(key, op.body, header.context);
        this.losers.write(op, { key, reason: 'superseded', winnerStamp: header.collected });
      } else {
        const isLeased = leasedDots?.has(op.dot.sequence) === true;
        const { value } = this.#apply(key, left, { current, at, region, isLeased });
        if (compareStamps(op.stamp, header.collected) <= 0 && !isTombstone(value)) requestComparisons(header);
        if (region !== this.#parts.region) this.react(key, value);
      }
    }
    this.history.endRevision();
    for (const dot of entry.settled) header.context.add(dot);
    return entry.effects.map(({ key, op }) => ({ dot: op.dot, key }));
  }

  /** The write; of one that was taken away by what came first, and may be forgotten, what is left to do. null: nothing. */
  notTaken(op: Operation, { key, current }: { key: string; current: KeyRecord | null }): Operation | null {
    const { header } = this.#parts;
    if (!header.takenAway.has(key, op)) return op;
    const left = leftHere(op, { current, known: header });
    if (left === null) header.takenAway.note(key, op.body, header.context);
    return left;
  }

  /** The key has no record from now on. `stamp`: the version under which watchers hear of that. */
  remove(key: string, current: KeyRecord, stamp: Stamp): void {
    if (current.lease !== null) this.#parts.leases.detach(current.lease, key);
    this.digests.replace(key, current.value, null);
    this.history.remove(key, current, stamp);
    this.records.delete(key);
    this.#changes.push({ key, stamp, typed: false, value: null, before: current.value });
  }

  /** Detaches the key from its session, in a new revision. The value and its version stay, so other regions are not told. */
  release(key: string, current: KeyRecord): void {
    if (current.lease !== null) this.#parts.leases.detach(current.lease, key);
    const revisions = this.history.touch(key, current, this.#parts.region);
    this.records.put(key, { ...current, lease: null, revisions });
  }

  /** The session that a key keeps when a write without a lease, from any region, gives it `value`. */
  keptSession(current: KeyRecord | null, value: Value): string | null {
    if (current === null || current.lease === null) return null;
    return valueType(value) === 'register' && this.#parts.leases.isSession(current.lease) ? current.lease : null;
  }

  /**
   * A new log, as of an empty region: the one before was ended by others. Its name differs from that of an earlier one which
   * followed on the same, and is known to others after all nodes were put back to a backup.
   */
  renameOrigin(outSince: Stamp): void {
    const { header } = this.#parts;
    this.own.rename(`${header.origin}/${stampToText(outSince)}/${header.clusterMs}`);
    header.lastDot = 0;
  }

  #apply(
    key: string,
    op: Operation,
    { current, lease = null, at, region = this.#parts.region, given = op.stamp, isLeased = false }: Circumstances,
  ): { value: Value; changed: boolean; discarded: readonly Discarded[] } {
    const { header } = this.#parts;
    header.takenAway.note(key, op.body, header.context);
    const merged = applyOperation(current?.value ?? null, withOwnBytes(op), header.context);
    header.context.add(op.dot);
    header.clock = stampMax(header.clock, op.stamp);
    if (merged.discarded.length > 0)
      this.losers.record(merged.discarded, { key, value: merged.state, region, own: true, op });
    if (current !== null && sameParts(current.value, merged.state))
      return { value: current.value, changed: false, discarded: merged.discarded };
    const value =
      isRegister(op) && merged.state.parts.length === 1 ? merged.state : compactValue(merged.state, header.context);
    const isNewest = equalStamps(valueStamp(value), op.stamp);
    const stays = current !== null && sameRegister(current.value, value);
    const exact = stays ? current : typeof lease === 'object' ? lease : null;
    this.put(
      key,
      {
        value,
        lease: exact !== null ? exact.lease : typeof lease === 'string' ? lease : this.keptSession(current, value),
        lockIndex: exact?.lockIndex,
        given: isNewest ? renamedFrom(op, given) : keptGiven(value, current),
        attributes:
          keptAttributes(value, current) ??
          (isFinalized(header.clusterVersion)
            ? attributesOfWrite(value, { dot: op.dot, note: this.history.note, isLeased })
            : undefined),
      },
      current,
      region,
    );
    if (isTombstone(value)) this.#addTombstone(key, value, at ?? this.own.place());
    return { value, changed: true, discarded: merged.discarded };
  }

  #addTombstone(key: string, value: Value, at: Place): void {
    const { clusterMs } = this.#parts.header;
    this.tombstones.add(key, value, { clusterMs, positions: () => this.own.positions(), ...at });
  }

  /** `region`: where the write was made; null: it comes by state exchange. */
  put(key: string, record: KeyRecord, previous: KeyRecord | null, region: RegionId | null = null): void {
    const { leases, header } = this.#parts;
    const before = previous?.lease ?? null;
    if (before !== null && before !== record.lease) leases.detach(before, key);
    if (record.lease !== null && before !== record.lease) leases.attach(record.lease, key);
    header.clock = stampMax(header.clock, valueStamp(record.value));
    noteUse(record.value, header);
    if (key.charCodeAt(0) === 0) this.reservedWrites++;
    this.digests.replace(key, previous?.value ?? null, record.value);
    const { value, lease, given, lockIndex, attributes } = record;
    const revisions = this.history.put(key, value, previous, region);
    this.records.put(key, { value, lease, given, revisions, lockIndex, attributes });
    this.#changes.push(changeTo(key, record.value, previous?.value ?? null));
  }

  /**
   * Of an ended log: the tombstone that beats this may be gone, as it waited for that region no more; one that is there may
   * be of an earlier delete of the same log. Whoever took the entry first still had it, so if the write stands there it comes
   * by state exchange. Its dot stays unseen until then: a context that held it would make a removal of it.
   */
  #mayBeDeleted({ body, stamp }: Operation): boolean {
    return body.type !== 'delete' && compareStamps(stamp, this.#parts.header.collected) <= 0;
  }

  #clamp(stamp: Stamp): Stamp {
    const { header } = this.#parts;
    if (stamp.wallMs <= this.#reading.clampMs) return stamp;
    const clamped = clampStamp(stamp, this.#reading.clampMs, header.clampFloors.get(stamp.replica) ?? null);
    header.clampFloors.set(stamp.replica, clamped);
    return clamped;
  }
}
