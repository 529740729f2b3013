import type { PartitionId, RegionId, ReplicaId } from '@skerry/base';
import { type Dot, type Operation, skippedDotsMin } from '@skerry/crdt';
import { hasRule } from '../legacy/replay-rules.ts';
import type { GlobalMessage } from '../global/messages.ts';
import type { Note } from '../history/note.ts';
import type { PurgedKey } from '../history/purged-key.ts';
import { attachmentDots } from '../legacy/attachments.ts';
import type { StateHeader } from '../header.ts';
import type { MachineParts } from '../machine-parts.ts';
import { EntryListWriter, type Effect, type RegionEntry, type SequenceRange } from './region-entry.ts';
import { originOf, originState, type OriginState, type RegionLog } from './region-log.ts';
import type { Positions } from './region-record.ts';
import { lastWriterOf, nextWriterOf, unusedRelatedId } from './restarts.ts';
import type { TxnWriteSet } from './write-set.ts';

/*
 * A sole survivor applies its whole Raft log, including entries that a later leader has replaced. Their dots must not name that leader's
 * writes too (I12), so each term skips a range of dots before its first entry in the region log. All regions count the range as seen, which
 * keeps contexts free of holes.
 */

/** The position of an entry: a region log and a sequence number in it. */
export interface EntryPosition {
  readonly origin: ReplicaId;
  readonly sequence: number;
}

/**
 * Builds the entries of this region's own log while a batch of commands is applied. Other regions replicate that log.
 * The effects of each command form one entry, and each write has a dot (the log's writer ID and a sequence number).
 */
export class OwnLog {
  readonly #header: StateHeader;
  readonly #region: RegionId;
  readonly #partition: PartitionId;
  readonly #log: RegionLog;
  /** The entries that the commands of this batch have made, encoded. */
  readonly #entries: EntryListWriter = new EntryListWriter();
  #entryCount = 0;
  /** This field and the following ones describe the entry of the current command. */
  #effects: Effect[] = [];
  #settled: RegionEntry['settled'][number][] = [];
  #isEmpty = true;
  #writeSet: TxnWriteSet | undefined;
  #purge: PurgedKey | undefined;
  #leasedDots: number[] | undefined;
  #skippedDots: SequenceRange | undefined;
  #required: Positions | undefined;
  #global: GlobalMessage | undefined;

  constructor(log: RegionLog, { header, region, partition }: MachineParts) {
    this.#log = log;
    this.#header = header;
    this.#region = region;
    this.#partition = partition;
  }

  begin(founder: ReplicaId): void {
    this.#entryCount = 0;
    if (this.#header.origin === 0) this.startNewLog(founder);
  }

  /** Starts a new, empty log, whose ID is derived from `founder`. With `isRelated`, it joins the family of the previous log. */
  startNewLog(founder: ReplicaId | string, isRelated = false): void {
    const header = this.#header;
    const origin = originOf(this.#region, this.#partition, founder);
    header.origin = isRelated ? unusedRelatedId(header, origin) : origin;
    header.writer = header.restarts = undefined;
    header.origins.set(header.origin, originState(this.#region));
    header.replicaRegions.set(header.origin, this.#region);
  }

  /** The dot of the next consistent write. */
  nextDot(): Dot {
    const header = this.#header;
    return { replica: nextWriterOf(header), sequence: header.lastDot + dotsToSkip(header) + 1 };
  }

  /** Call when a write has used {@link nextDot}. */
  useDot(): void {
    this.#skipDots();
    this.#header.lastDot++;
  }

  #skipDots(): void {
    const header = this.#header;
    const count = dotsToSkip(header);
    if (count === 0) return;
    const writer = nextWriterOf(header);
    // A new writer ID continues the numbering. The previous one skips nothing, because its next dots may name lost writes.
    const isNew = writer !== lastWriterOf(header);
    if (isNew) header.replicaRegions.set((header.writer = writer), this.#region);
    this.#skippedDots = { from: isNew ? 1 : header.lastDot + 1, to: header.lastDot + count };
    header.context.addRange(writer, this.#skippedDots.from, this.#skippedDots.to);
    header.lastDot += count;
    header.dotTerm = header.term;
  }

  /** Adds an effect to the current entry. With `isLeased`, other regions delete the value if they evict this region. */
  add(key: string, op: Operation, isLeased = false): void {
    this.#isEmpty = false;
    if (isLeased) (this.#leasedDots ??= []).push(op.dot.sequence);
    if (this.#header.regions.size > 0) this.#effects.push({ key, op });
  }

  /** Adds the dot of a write that had no effect, so that other regions do not wait for it. */
  settle(dot: Operation['dot']): void {
    this.#isEmpty = false;
    if (this.#header.regions.size > 0) this.#settled.push(dot);
  }

  /**
   * Marks the current command as a part of a cross-partition transaction. It then makes an entry even without effects,
   * because other regions wait for every part.
   */
  markAsTxnPart(writeSet: TxnWriteSet): void {
    this.#writeSet = writeSet;
  }

  purge(purge: PurgedKey): void {
    this.#isEmpty = false;
    this.#purge = purge;
  }

  /** Makes an entry that other regions apply only after they have reached `positions`. */
  require(positions: Positions): void {
    this.#isEmpty = false;
    this.#required = positions;
  }

  /** Adds a message of a global call to the current entry. */
  attach(message: GlobalMessage): void {
    this.#isEmpty = false;
    this.#global = message;
  }

  /**
   * Finishes the current command's entry. `note` is the command's author and message, which the entry carries to other
   * regions.
   */
  endCommand(note: Note | null): void {
    const writeSet = this.#writeSet;
    if (this.#isEmpty && writeSet === undefined) return;
    // The range goes into the term's first entry even if that has no dot. A survivor with stale writes is past that position, so it
    // learns of the range only by anti-entropy, which also undoes those writes.
    this.#skipDots();
    if (this.#header.regions.size > 0) this.#entries.add(this.#buildEntry(note));
    this.#entryCount++;
    this.#writeSet = this.#purge = this.#leasedDots = this.#skippedDots = this.#required = this.#global = undefined;
    this.#isEmpty = true;
    if (this.#effects.length > 0) this.#effects = [];
    if (this.#settled.length > 0) this.#settled = [];
  }

  #buildEntry(note: Note | null): RegionEntry {
    const entry = { effects: this.#effects, settled: this.#settled, whole: this.#writeSet };
    const hasNote = note !== null && this.#effects.length > 0;
    const anyField = this.#purge ?? this.#leasedDots ?? this.#skippedDots ?? this.#required ?? this.#global;
    if (!hasNote && anyField === undefined) return entry;
    const fields = {
      note: hasNote ? note : undefined,
      purge: this.#purge,
      leased: this.#leasedDots,
      skipped: this.#skippedDots,
      writer: this.#skippedDots && this.#header.writer,
      requires: this.#required,
      global: this.#global,
    };
    if (hasRule(this.#header.clusterVersion, 'taggedRecords')) return { ...entry, fields };
    return { ...entry, settled: [...entry.settled, ...attachmentDots(fields)] };
  }

  end(): void {
    const header = this.#header;
    if (header.regions.size > 0 && hasRule(header.clusterVersion, 'skipsDots')) header.dotTerm ??= header.term;
    const own = this.#ownState();
    // Entries from before this region knew another region are counted but not stored. One batch can have both kinds.
    const unstoredCount = this.#entryCount - this.#entries.count;
    if (unstoredCount > 0) {
      // Entries remain if the last other region was removed.
      if (own.bytes > 0) this.#log.clear(header.origin);
      own.bytes = 0;
      own.applied += unstoredCount;
      own.first = own.applied + 1;
    }
    if (this.#entries.count === 0) return;
    const { count, record } = this.#entries.take();
    this.#log.append(this.#header.origin, own, { count, record });
    own.applied += count;
  }

  /** The position that the current command's entry will have. */
  nextPosition(): EntryPosition {
    return { origin: this.#header.origin, sequence: this.#ownState().applied + this.#entryCount + 1 };
  }

  /** The applied positions of the logs that are not retired, including the entries that this batch has made so far. */
  positions(): Positions {
    const { origins, origin } = this.#header;
    const positions = new Map(Array.from(origins, ([one, { applied }]) => [one, applied] as const));
    for (const log of this.#header.retired?.logs ?? []) positions.delete(log);
    return positions.set(origin, this.nextPosition().sequence - 1);
  }

  #ownState(): OriginState {
    const { origin, origins } = this.#header;
    let own = origins.get(origin);
    if (own === undefined) {
      own = originState(this.#region);
      origins.set(origin, own);
    }
    return own;
  }
}

/**
 * The number of dots to skip before the next write. Terms without a committed write count too, because their leaders
 * may have left uncommitted ones.
 */
function dotsToSkip(header: StateHeader): number {
  const { term, dotTerm = term } = header;
  return Math.max(Number(nextWriterOf(header) !== lastWriterOf(header)), term - dotTerm) * skippedDotsMin;
}
