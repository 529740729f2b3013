import { equalBytes, type RegionId } from '@skerry/base';
import {
  equalStamps,
  isTombstoneOfExpiry,
  partOf,
  registerValue,
  visiblePart,
  deadlineOf,
  expiredForm,
  valueVersion,
  type Stamp,
  type Value,
} from '@skerry/crdt';
import { hasRule } from '../legacy/replay-rules.ts';
import { leaseOriginOf } from '../leases/lease-owner.ts';
import type { MachineParts } from '../machine-parts.ts';
import type { Change } from '../watch/feed.ts';
import type { KeyRecord, KeyRevisions } from '../values/key-record.ts';
import { ChangeLog } from './change-log.ts';
import { isIndexed, type LoggedChange, type RegisterVersion } from './chunk.ts';
import { Floors } from './floors.ts';
import { KeyBlocks } from './key-blocks.ts';
import type { HistoryMeta } from './meta.ts';
import { isAtLeast } from '../upgrades/cluster-version.ts';
import { FeedPurges } from '../watch/feed-purges.ts';
import type { Note } from './note.ts';
import { Purges } from './purges.ts';
import { RemovalMarkers } from './removals.ts';
import { surplusOf, trim } from './trimming.ts';
import { areRelated } from '../regions/restart-record.ts';

type OpenChange = { -readonly [Name in keyof LoggedChange]: LoggedChange[Name] };

/** System keys contain U+0000, which also separates the key from the revision in the index. */
export function hasHistory(key: string): boolean {
  return !key.includes('\0');
}

/** How a change alters the number of registers. */
export function countDeltaOf({ previous, deletedAs }: LoggedChange): number {
  return Number(deletedAs === null) - Number(previous !== null);
}

function markDeleted(change: OpenChange, tombstone: Value): KeyRevisions {
  change.deletedAs = valueVersion(tombstone);
  change.keepsValue = false;
  return { modRevision: change.revision, createRevision: 0, changeCount: 0 };
}

/** Assigns revisions to the changes of one partition's registers, and appends them to the log. */
export class History {
  readonly meta: HistoryMeta;
  readonly log: ChangeLog;
  readonly floors: Floors;
  readonly purges: Purges;
  readonly feedPurges: FeedPurges;
  readonly removals: RemovalMarkers;
  readonly blocks: KeyBlocks;
  /** The author and message of the write that is being applied. */
  note: Note | null = null;
  /** The caller's region if that write is global, because another region's log may carry it. */
  callerRegion: RegionId | null = null;
  /** The changes of the latest Raft entry, for watches. */
  appended: LoggedChange[] = [];
  /** The changes of the open revision, one per key. Most revisions have only one, which needs no map. */
  #firstChange: OpenChange | null = null;
  readonly #otherChanges: Map<string, OpenChange> = new Map();
  readonly #header: MachineParts['header'];
  #keepsRevision = false;
  #bytesBefore = 0;

  constructor(parts: MachineParts) {
    this.#header = parts.header;
    this.meta = parts.header.history;
    this.log = new ChangeLog(parts);
    this.floors = new Floors(parts);
    this.purges = new Purges(parts);
    this.feedPurges = new FeedPurges(parts);
    this.blocks = new KeyBlocks(this.meta);
    this.removals = new RemovalMarkers(parts, this.blocks);
  }

  /** Call before a Raft entry is applied. */
  begin(wallMs: number, clusterMs: number): void {
    this.log.time = { wallMs, clusterMs };
    this.#bytesBefore = this.meta.bytes;
    if (this.appended.length > 0) this.appended = [];
  }

  /**
   * Call after a Raft entry is applied. Trimming here keeps the history within its limit however fast writes arrive.
   */
  end(): void {
    const { meta, log } = this;
    this.endRevision();
    log.flush();
    this.removals.flush();
    if (surplusOf(this) > 0) trim(this, { addedBytes: Math.max(0, meta.bytes - this.#bytesBefore) });
  }

  /** Erases the key's values that have a timestamp below `below`, and hides them from watches. */
  purge(key: string, below: Stamp): void {
    // Without history, the conflict ledger still needs the record.
    if (this.meta.isEnabled || isAtLeast(this.#header.clusterVersion, 9)) this.purges.add(key, below);
    this.feedPurges.add(key, below);
  }

  /** True if a watch must not deliver the change. The feed's purges lack those that 0.3 applied, or that came with a snapshot. */
  isPurged({ key, stamp, value }: Omit<Change, 'typed'>): boolean {
    return value !== null && (this.feedPurges.hides(key, stamp) || this.purges.hides(key, stamp));
  }

  /** The register version that is visible in a key's record, or null if there is none. */
  versionOf(key: string, record: KeyRecord | null): RegisterVersion | null {
    const part = record === null || record.hiddenAtMs !== undefined ? null : visiblePart(record.value);
    if (record === null || part?.type !== 'register') return null;
    const { value } = part;
    const { revisions } = record;
    const { baseRevision } = this.meta;
    const stamp = valueVersion(record.value);
    // Only the region that wrote the value has its lease.
    const isLeased =
      record.lease !== null ||
      (!areRelated(part.dot.replica, this.#header.origin) && leaseOriginOf(key, record) !== null);
    const hasRevisions = revisions !== undefined && revisions.modRevision >= baseRevision;
    return {
      modRevision: hasRevisions ? revisions.modRevision : baseRevision,
      createRevision: hasRevisions ? revisions.createRevision : baseRevision,
      changeCount: hasRevisions ? revisions.changeCount : 1,
      stamp,
      value,
      isLeased,
      expiresAtMs: deadlineOf(record.value),
      lease: record.lease ?? undefined,
      flags: part.flags === undefined || part.flags === 0n ? undefined : String(part.flags),
      lockIndex: record.lockIndex === 0 ? undefined : record.lockIndex,
    };
  }

  /** Records that a write from `region` gives the key `value`. Returns the revisions for its new record; a tombstone keeps its deletion's. */
  recordPut(key: string, value: Value, current: KeyRecord | null, region: RegionId | null): KeyRevisions | undefined {
    if (!this.meta.isEnabled || !hasHistory(key)) return undefined;
    const before = this.versionOf(key, current);
    const bytes = registerValue(value);
    if (bytes === null)
      return before === null
        ? current?.revisions
        : markDeleted(this.#openChange(key, before, { region, value }), value);
    // A merge can rewrite hidden parts of the value without changing the register that readers see.
    if (before?.value != null && equalStamps(before.stamp, valueVersion(value)) && equalBytes(before.value, bytes))
      return current?.revisions;
    return this.#recordWrite(key, before, { region, value });
  }

  /** Like {@link recordPut}, for a value that has reached its deadline. */
  recordExpiry(
    key: string,
    value: Value,
    current: KeyRecord | null,
    region: RegionId | null,
  ): KeyRevisions | undefined {
    if (!this.meta.isEnabled || !hasHistory(key)) return undefined;
    const before = this.versionOf(key, current);
    if (before === null) return current?.revisions;
    const change = this.#openChange(key, before, { region, value });
    change.isExpiry = true;
    return markDeleted(change, expiredForm(value));
  }

  /** Records that a register keeps its value and timestamp but loses its session. Returns its new revisions. */
  recordTouch(key: string, current: KeyRecord, region: RegionId): KeyRevisions | undefined {
    if (!this.meta.isEnabled || !hasHistory(key)) return undefined;
    return this.#recordWrite(key, this.versionOf(key, current), { region, value: current.value });
  }

  #recordWrite(
    key: string,
    before: RegisterVersion | null,
    source: { region: RegionId | null; value: Value },
  ): KeyRevisions {
    const change = this.#openChange(key, before, source);
    change.deletedAs = null;
    change.isExpiry = undefined;
    const { revision, previous } = change;
    const bytes = hasRule(this.#header.clusterVersion, 'sampledHistory') ? registerValue(source.value) : null;
    change.keepsValue =
      bytes !== null && previous?.value != null && !isIndexed(change) && equalBytes(previous.value, bytes);
    return {
      modRevision: revision,
      // A key that was deleted earlier in this revision is new. Its change count continues, because the index relies on
      // it.
      createRevision: before?.createRevision ?? revision,
      changeCount: (previous?.changeCount ?? 0) + 1,
    };
  }

  /** Records that the key's record is removed without a tombstone. */
  recordRemove(key: string, current: KeyRecord, stamp: Stamp): void {
    const before = this.meta.isEnabled && hasHistory(key) ? this.versionOf(key, current) : null;
    if (before === null) return this.onCollected(key, current);
    const deletion = this.#openChange(key, before, { region: null, value: null });
    deletion.deletedAs = stamp;
    deletion.keepsValue = false;
    this.#recordRemoval(key, deletion.revision);
  }

  /**
   * Call when a record without a visible register is dropped, because the revision of its deletion is dropped with it.
   */
  onCollected(key: string, { value, revisions }: KeyRecord): void {
    this.#recordRemoval(key, revisions?.modRevision ?? 0, isTombstoneOfExpiry(value));
  }

  /**
   * Remembers the revision of a dropped deletion. Release 0.3 keeps one revision for all keys, which also suffices
   * where no front end can run: without history, and after a split.
   */
  #recordRemoval(key: string, revision: number, hadExpired = false): void {
    const { clusterVersion, split } = this.#header;
    if (hasRule(clusterVersion, 'removalsByKey') && this.meta.isEnabled && split.modulus <= 1)
      this.removals.add(key, revision, hadExpired);
    else this.meta.lastRemoval = Math.max(this.meta.lastRemoval, revision);
  }

  /** Makes the open revision take its number, even if its writes cancel each other. */
  keepRevision(): void {
    this.#keepsRevision = this.#firstChange !== null;
  }

  /** Ends the open revision. It takes a number only if it changed a register, or is kept. */
  endRevision(): void {
    this.note = this.callerRegion = null;
    if (this.#firstChange === null) return;
    if (this.#keepsRevision) this.meta.revision = this.#firstChange.revision;
    this.#keepsRevision = false;
    this.#append(this.#firstChange);
    this.#firstChange = null;
    if (this.#otherChanges.size === 0) return;
    for (const change of this.#otherChanges.values()) this.#append(change);
    this.#otherChanges.clear();
  }

  #append(change: LoggedChange): void {
    this.blocks.onChange(change, countDeltaOf(change));
    // The key was created and deleted within the revision.
    if (change.previous === null && change.deletedAs !== null) return;
    this.log.append(change);
    this.appended.push(change);
    this.meta.revision = change.revision;
  }

  #openChange(
    key: string,
    before: RegisterVersion | null,
    { region, value }: { region: RegionId | null; value: Value | null },
  ): OpenChange {
    const first = this.#firstChange;
    const open = first === null || first.key === key ? first : (this.#otherChanges.get(key) ?? null);
    if (open !== null) return open;
    const previous = this.purges.redact(key, before);
    const writer = region === null ? (partOf(value, 'register')?.dot.replica ?? null) : null;
    const change = {
      key,
      revision: this.meta.revision + 1,
      region: this.callerRegion ?? region,
      writer,
      note: this.note,
      deletedAs: null,
      isExpiry: undefined,
      previous,
      keepsValue: false,
    };
    if (first === null) this.#firstChange = change;
    else this.#otherChanges.set(key, change);
    return change;
  }
}
