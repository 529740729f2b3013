import type { RegionId } from '@skerry/base';
import {
  compareStamps,
  deadlineOf,
  equalDots,
  equalStamps,
  isBlindTombstone,
  operationDelta,
  partOf,
  visiblePart,
  removesContent,
  valueDots,
  valueVersion,
  writesContent,
  type Discarded,
  type Dot,
  type Operation,
  type Stamp,
  type Value,
} from '@skerry/crdt';
import type { ConflictReason } from '@skerry/api';
import { hasRule } from '../legacy/replay-rules.ts';
import { isAtLeast } from '../upgrades/cluster-version.ts';
import type { GlobalState } from '../global/global-state.ts';
import type { MachineParts } from '../machine-parts.ts';
import type { PurgedKey } from '../history/purged-key.ts';
import type { Purges } from '../history/purges.ts';
import { logOfWriter } from '../regions/restarts.ts';
import { conflictKey, decodeConflict, encodeConflict, type ConflictRecord } from './ledger.ts';

/** The fields of a conflict that label its metric. The ledger has the details. */
export interface ConflictCount {
  readonly reason: ConflictReason;
  readonly loserRegion: RegionId | null;
  readonly winnerRegion: RegionId | null;
}

/** Writes the conflict ledger of one partition, which records every value that loses a merge (I12). */
export class ConflictRecorder {
  readonly #parts: MachineParts;
  readonly #global: GlobalState;
  readonly #purges: Purges;
  #wallMs = 0;
  /** Collected while one batch is applied. */
  #counts: ConflictCount[] = [];

  constructor(parts: MachineParts, global: GlobalState, purges: Purges) {
    this.#parts = parts;
    this.#global = global;
    this.#purges = purges;
  }

  /** Starts a batch. `wallMs` is the batch's wall-clock time. */
  begin(wallMs: number): void {
    this.#wallMs = wallMs;
    this.#counts = [];
  }

  get counts(): readonly ConflictCount[] {
    return this.#counts;
  }

  /**
   * Records the values that a merge discarded. `own` is true if the merge applied the operation `op`, and false if it
   * merged a state from anti-entropy.
   */
  recordDiscarded(
    discarded: readonly Discarded[],
    { key, value, region, own, op }: { key: string; value: Value; region: RegionId; own: boolean; op?: Operation },
  ): void {
    const recordsDeadlines = hasRule(this.#parts.header.clusterVersion, 'ledgerHasDeadlines');
    for (const { reason, loser, stamp, winnerStamp, field } of discarded) {
      if (this.#isGlobalSuccession(loser, value)) continue;
      if (this.#losesNothing(loser, value)) continue;
      const visible = field?.winner ?? visiblePart(value);
      const isIncoming = own && op !== undefined && isWrittenBy(loser, op);
      const winner = reason === 'otherType' || field ? visible : value.parts.find(({ type }) => type === 'register');
      const regions = this.#regionsOf(loser, winner, { region, isIncoming });
      const sharesDeadline = (field !== undefined || reason === 'siblingLimit') && recordsDeadlines;
      this.add({
        key,
        ...(sharesDeadline && { expiresAtMs: deadlineOf(value) }),
        ...(field && { field: field.name }),
        loser: { parts: [loser] },
        loserStamp: stamp,
        winnerStamp,
        ...regions,
        winner: visible === null || visible.type === 'document' ? null : { parts: [visible] },
        reason: reason === 'laterStamp' ? (isIncoming ? 'superseded' : 'overwrote') : reason,
      });
    }
  }

  /**
   * True if one global write has replaced another, which is no conflict in whatever order they arrive. A winner without a
   * writer stands for a deletion whose tombstone was collected.
   */
  #isGlobalSuccession(loser: Discarded['loser'], winner: Value): boolean {
    const era = loser.type === 'register' ? this.#global.writerOf({ parts: [loser] })?.replica : undefined;
    const writer = era === undefined ? undefined : partOf(winner, 'register')?.dot.replica;
    return writer !== undefined && (writer === era || writer === 0);
  }

  /**
   * True if a tombstone has lost, and it or the winner is the blind tombstone of a consistent delete. Caches leave many of those,
   * which would push real conflicts out of the ledger. It is also true if the winner repeats the same delete (`retained-deletes.ts`).
   */
  #losesNothing(loser: Discarded['loser'], value: Value): boolean {
    const { origins, clusterVersion } = this.#parts.header;
    if (loser.type !== 'register' || loser.value !== null || !isAtLeast(clusterVersion, 9)) return false;
    const winner = partOf(value, 'register');
    if (winner?.value === null && equalStamps(winner.stamp, loser.stamp)) return true;
    return [loser, winner].some(
      (part) =>
        part !== null && isBlindTombstone(part) && origins.has(logOfWriter(this.#parts.header, part.dot.replica)),
    );
  }

  /** The dot of a single write identifies its region. For other values, only the region of the incoming write is known. */
  #regionsOf(
    loser: Discarded['loser'],
    winner: Discarded['loser'] | null | undefined,
    { region, isIncoming }: { region: RegionId; isIncoming: boolean },
  ): Pick<ConflictRecord, 'loserRegion' | 'winnerRegion'> {
    const { replicaRegions } = this.#parts.header;
    const regionOf = (part: typeof winner): RegionId | null => {
      const dots = part?.type === 'register' ? [part.dot] : part?.type === 'map' ? valueDots({ parts: [part] }) : [];
      return dots.length === 1 ? (replicaRegions.get((dots[0] as Dot).replica) ?? null) : null;
    };
    if (isIncoming) return { loserRegion: region, winnerRegion: regionOf(winner) };
    return { loserRegion: regionOf(loser), winnerRegion: regionOf(winner) ?? region };
  }

  /** Records the content that `op` is about to remove because it had expired for its writer, although it is alive here. */
  recordIfExpiredElsewhere(
    op: Operation,
    { key, value, region }: { key: string; value: Value; region: RegionId },
  ): void {
    const { body, dot } = op;
    const removal = writesContent(body)
      ? body.clears
      : body.type === 'delete' && body.isExpiry === true
        ? body
        : undefined;
    const loser = removal === undefined ? null : visiblePart(value);
    if (removal === undefined || loser === null || !removesContent(removal, loser, dot)) return;
    this.recordLostToExpiry(key, value, { winner: operationDelta(op), region });
  }

  /** Records a value that was alive here until it merged with that of `region`, in which it had expired. */
  recordLostToExpiry(key: string, value: Value, { winner, region }: { winner: Value; region: RegionId | null }): void {
    const [loser, visible] = [visiblePart(value), visiblePart(winner)];
    // An extension of the deadline is an ordinary write, whose loss is recorded.
    if (loser === null || (loser.deadlines === undefined && this.#isGlobalSuccession(loser, winner))) return;
    this.add({
      key,
      reason: 'overwrote',
      loser: { parts: [loser] },
      loserStamp: valueVersion(value),
      loserRegion:
        loser.type === 'register' ? (this.#parts.header.replicaRegions.get(loser.dot.replica) ?? null) : null,
      winner: visible === null || visible.type === 'document' ? null : { parts: [visible] },
      winnerStamp: valueVersion(winner),
      winnerRegion: region,
    });
  }

  /** Records a write that has no effect at all. */
  recordLostWrite(
    op: Operation,
    { key, reason, winnerStamp }: { key: string; reason: ConflictReason; winnerStamp: Stamp },
  ): void {
    if (op.body.type === 'deadline') return;
    this.add({
      key,
      reason,
      loser: {
        parts: operationDelta(op).parts.filter(({ type }) => op.body.type === 'delete' || type === op.body.type),
      },
      loserStamp: op.stamp,
      loserRegion: this.#parts.header.replicaRegions.get(op.dot.replica) ?? this.#parts.region,
      winner: null,
      winnerStamp,
      winnerRegion: null,
    });
  }

  add(record: Omit<ConflictRecord, 'clusterMs' | 'timeMs'>): void {
    const { conflicts, clusterMs, clusterVersion } = this.#parts.header;
    this.#counts.push({ reason: record.reason, loserRegion: record.loserRegion, winnerRegion: record.winnerRegion });
    // A purged value can arrive after its purge, from a region that was disconnected.
    if (this.#purges.hides(record.key, record.loserStamp) && isAtLeast(clusterVersion, 9)) return;
    this.#parts.store.defer(
      this.#parts.keys.conflict(conflicts.next++),
      encodeConflict({ ...record, timeMs: this.#wallMs, clusterMs }),
    );
  }

  /** Deletes the records of the purged keys, except for conflicts between later writes. The ledger is small, so it needs no index by key. */
  erase(purges: readonly PurgedKey[]): void {
    const { header, keys, store } = this.#parts;
    if (purges.length === 0 || !isAtLeast(header.clusterVersion, 9)) return;
    const belowByKey = new Map(purges.map(({ key, below }) => [key, below]));
    const erased: string[] = [];
    for (const { key: name, value } of store.scan(keys.range('o'))) {
      const below = belowByKey.get(conflictKey(value));
      if (below === undefined) continue;
      const { loserStamp, winnerStamp, reason } = decodeConflict(value);
      // A rejected write can be later than the current value, which `below` spares.
      if (reason === 'rejected' || compareStamps(loserStamp, below) < 0 || compareStamps(winnerStamp, below) <= 0)
        erased.push(name);
    }
    for (const name of erased) store.deferDelete(name);
  }
}

/** True if all that the operation wrote was discarded. */
export function wasDiscarded(op: Operation, discarded: readonly Discarded[]): boolean {
  if (discarded.some(({ loser, reason }) => reason === 'otherType' && loser.type === op.body.type)) return true;
  const lost = discarded.filter(({ loser, reason }) => reason !== 'otherType' && isWrittenBy(loser, op)).length;
  return lost > 0 && (op.body.type !== 'map' || lost === op.body.fields.length);
}

/** True if `op` wrote the losing value. */
function isWrittenBy(loser: Discarded['loser'], op: Operation): boolean {
  if (loser.type === 'register') return equalDots(loser.dot, op.dot);
  if (loser.type !== 'document' && loser.type !== 'map') return false;
  return loser.writes.entries.values().some(({ dot }) => equalDots(dot, op.dot));
}
