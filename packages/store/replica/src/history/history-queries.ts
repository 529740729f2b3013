import { equalBytes, type RegionId } from '@skerry/base';
import { equalStamps, stampToText, valueVersion, valueType } from '@skerry/crdt';
import type { Answer, HistoryEntry, HistoryOperation, RangeEntry, RangeOperation } from '@skerry/api';
import type { RegisterVersion } from '../state/history/chunk.ts';
import type { Floor } from '../state/history/floors.ts';
import { restoreGap } from '../state/history/meta.ts';
import { HistoryReader, TrimmedMeanwhile, type HistoryEvent, type Steps } from '../state/history/reader.ts';
import type { StateMachine } from '../state/state-machine.ts';
import { conflictKey } from '../state/values/ledger.ts';
import { errorAnswer } from '../writes/answers.ts';
import {
  entryBytes,
  formatPositions,
  parsePositions,
  positionAfter,
  type HistoryQuery,
  type HistoryPosition,
} from './history-pages.ts';
import { isoTime } from './iso-time.ts';
import { pageBytesMax } from '../reads/merge.ts';
import { isWithin, type Narrowed } from '../reads/narrowed.ts';
import type { SuccessorHints } from './successor-hints.ts';
import { deadlineField } from '../state/values/view.ts';
import { valueAt } from '../state/machine.ts';

/* The response to a history query in a region that records no history. */

export const historyDisabled = {
  kind: 'error',
  code: 'HISTORY_DISABLED',
  detail: 'this region records no history; turn it on with `skerry history enable`',
} as const;

interface QueryContext {
  readonly partitionCount: number;
  /** The node's time. Without it, every recorded time counts as right, and every deadline as passed. */
  readonly nowMs?: number;
  /** Shared by the queries of a node. */
  readonly hints?: SuccessorHints;
}

/** Computes one partition's response to a `history`, `range` or `historyStatus` operation. */
export function* answerQuery(state: StateMachine, operation: HistoryQuery, context: QueryContext): Steps<Answer> {
  const { isEnabled: enabled, revision, bytes } = state.header.history;
  if (operation.kind === 'historyStatus') {
    const { oldestRevision, oldestMs } = floorOf(state, { ...operation, key: operation.prefix ?? '', prefix: true });
    const status = { partition: state.partition, enabled, revision, oldestRevision, oldestMs, bytes };
    return { kind: 'historyStatus', partitions: [status] };
  }
  if (!enabled) return historyDisabled;
  return yield* operation.kind === 'range'
    ? rangePage(state, operation, context.nowMs ?? Infinity)
    : historyPage(state, operation, context);
}

type QueriedKeys = Pick<HistoryOperation, 'key' | 'prefix'> & Narrowed;

/** Only the keys that the caller may read count, because the floors of others would reveal their names. */
function floorOf({ values: { history } }: StateMachine, { key, prefix, within }: QueriedKeys): Floor {
  return prefix ? history.floors.under(within ?? [key]) : history.floors.of(key, false);
}

function trimmedError(state: StateMachine, operation: QueriedKeys, what: string): Answer {
  const { oldestRevision, oldestMs } = floorOf(state, operation);
  const isPartial = oldestRevision > floorOf(state, { key: operation.key, prefix: false }).oldestRevision;
  const advice = isPartial ? '. Only busy keys under this prefix have lost those changes, so try a longer prefix' : '';
  const time = oldestMs === 0 ? '' : `, from ${isoTime(oldestMs)}`;
  return errorAnswer(
    'HISTORY_TRIMMED',
    `${what} is older than the history; the oldest revision kept is ${oldestRevision}${time}${advice}`,
  );
}

/** The revision at which a range reads its keys, or the reason why it cannot. */
function* revisionToRead(state: StateMachine, operation: RangeOperation, nowMs: number): Steps<number | Answer> {
  const { key, prefix, timeMs } = operation;
  const meta = state.header.history;
  const { oldestRevision, oldestMs } = floorOf(state, operation);
  const reader = new HistoryReader(state);
  if (timeMs !== undefined && timeMs < oldestMs) return trimmedError(state, operation, isoTime(timeMs));
  if (operation.recordedOnly === true && timeMs !== undefined && timeMs < meta.baseMs)
    return errorAnswer(
      'HISTORY_TRIMMED',
      `${isoTime(timeMs)} is before the history began; the oldest revision kept is ${oldestRevision}, from ${isoTime(meta.baseMs)}`,
    );
  const requested = operation.revision ?? reader.revisionAt(timeMs ?? 0, nowMs, oldestRevision);
  const lastKept = state.header.revisionBeforeRestore ?? meta.restoredRevision - restoreGap;
  const isLost = requested > lastKept && requested < meta.restoredRevision;
  if (isLost)
    return errorAnswer('REVISION_UNKNOWN', `revision ${requested} was lost when this region was restored or rebuilt`);
  if (requested > meta.revision)
    return errorAnswer(
      'REVISION_UNKNOWN',
      `revision ${requested} does not exist yet; the latest one is ${meta.revision}`,
    );
  if (requested >= oldestRevision) return requested;
  // A key's oldest retained value predates the oldest revision, and is listed under the revision that wrote it.
  const oldest = prefix ? null : yield* reader.versionAt(key, oldestRevision);
  const isKept = oldest !== null && oldest.modRevision <= requested;
  return isKept ? oldestRevision : trimmedError(state, operation, `revision ${requested}`);
}

function* rangePage(state: StateMachine, operation: RangeOperation, nowMs: number): Steps<Answer> {
  const { key, prefix, timeMs, limit } = operation;
  const revision = yield* revisionToRead(state, operation, nowMs);
  if (typeof revision !== 'number') return revision;
  const reader = new HistoryReader(state);
  const entries: RangeEntry[] = [];
  let bytes = 0;
  for (let keys = prefix ? reader.keysAfter(key, operation.after) : [key]; keys.length > 0; yield) {
    for (const one of keys) {
      if (entries.length >= limit || bytes >= pageBytesMax)
        return { kind: 'range', entries, next: entries.at(-1)?.key ?? null, timeout: false };
      const past = state.owns(one) ? yield* reader.versionAt(one, revision) : null;
      const entry = operation.changedOnly
        ? (changedEntry(one, past, reader.current(one)) ?? hiddenEntry(state, one))
        : past && rangeEntry(one, past);
      if (entry === null) continue;
      const isUnknown =
        past === null &&
        timeMs !== undefined &&
        (yield* arrivedLate(reader, one, { region: state.regions.own, revision, timeMs }));
      const isOtherType = entry.current?.version === null && valueType(valueAt(state, one)) !== null;
      const isExpired = operation.changedOnly && entry.expiresAtMs !== undefined && entry.expiresAtMs <= nowMs;
      entries.push({
        ...entry,
        ...(isExpired && { expired: true }),
        ...(isUnknown && { arrivedLate: true }),
        ...(isOtherType && { otherType: true }),
      });
      bytes += one.length + (entry.value?.length ?? 0) + (entry.current?.value?.length ?? 0);
    }
    // Trimming removes the only trace of a deleted key, so the next step could miss that key.
    if (revision < floorOf(state, operation).oldestRevision) throw new TrimmedMeanwhile();
    keys = prefix ? reader.keysAfter(key, keys.at(-1) as string) : [];
  }
  return { kind: 'range', entries, next: null, timeout: false };
}

/** True if a key that `region` lacked at `timeMs` may have existed in another one. */
function* arrivedLate(
  reader: HistoryReader,
  key: string,
  { region, revision, timeMs }: { region: RegionId; revision: number; timeMs: number },
): Steps<boolean> {
  const creation = yield* reader.changeAfter(key, revision);
  if (creation === null || creation.region === region) return false;
  const created = yield* reader.versionAt(key, creation.revision);
  return creation.region === null || (created?.stamp.wallMs ?? 0) <= timeMs;
}

function rangeEntry(key: string, version: RegisterVersion | null): RangeEntry {
  const { createRevision = 0, modRevision = 0, changeCount = 0, flags } = version ?? {};
  const entry = {
    key,
    ...valueFields(version),
    purged: version?.value === null,
    createRevision,
    modRevision,
    changeCount,
  };
  return flags === undefined ? entry : { ...entry, flags };
}

function changedEntry(key: string, past: RegisterVersion | null, current: RegisterVersion | null): RangeEntry | null {
  const isSame =
    past?.value == null || current?.value == null
      ? past === current
      : past.flags === current.flags &&
        past.expiresAtMs === current.expiresAtMs &&
        equalBytes(past.value, current.value);
  if (isSame) return null;
  return {
    ...rangeEntry(key, past),
    current: valueFields(current),
    ...((past?.isLeased === true || current?.isLeased === true) && { leased: true }),
  };
}

/** Lists a hidden register, so that a rollback removes it. An extension could otherwise bring it back. */
function hiddenEntry(state: StateMachine, key: string): RangeEntry | null {
  const record = state.owns(key) ? state.values.read(key) : null;
  if (record?.hiddenAtMs === undefined || valueType(record.value) !== 'register') return null;
  return { ...rangeEntry(key, null), current: valueFields(null) };
}

/** Copies the value, because a view would keep its whole chunk in memory. */
function valueFields(version: RegisterVersion | null): Pick<RangeEntry, 'value' | 'version' | 'expiresAtMs'> {
  return {
    value: version?.value?.slice() ?? null,
    version: version === null ? null : stampToText(version.stamp),
    ...deadlineField(version?.expiresAtMs),
  };
}

function* historyPage(
  state: StateMachine,
  operation: HistoryOperation,
  { partitionCount, hints }: QueryContext,
): Steps<Answer> {
  const { key, prefix, limit, sinceMs, before } = operation;
  const meta = state.header.history;
  const { oldestRevision, oldestMs } = floorOf(state, operation);
  if (sinceMs !== undefined && sinceMs <= oldestMs && oldestRevision > meta.baseRevision)
    return trimmedError(state, operation, isoTime(sinceMs));
  const cursor = before === undefined ? null : parsePositions(before);
  if (before !== undefined && (cursor === null || (prefix && cursor.partitionCount !== partitionCount)))
    return errorAnswer(
      'CURSOR_INVALID',
      'before is not the next of an earlier page, or partitions have split since; start again',
    );
  const cursorPosition = prefix ? cursor?.positions.get(state.partition) : [...(cursor?.positions.values() ?? [])][0];
  const conflicts = !prefix && cursor === null && (yield* hasConflicts(state, key));
  const page = { kind: 'history', entries: [] as HistoryEntry[], next: null, conflicts, timeout: false } as const;
  if (cursor !== null && cursorPosition === undefined) return page;
  const from =
    cursorPosition !== undefined && cursorPosition.revision <= meta.revision
      ? cursorPosition
      : { revision: meta.revision, skip: 0 };
  if (from.revision < oldestRevision && prefix) return trimmedError(state, operation, `revision ${from.revision}`);
  let reached: HistoryPosition | undefined;
  let bytes = 0;
  const changes = prefix
    ? changesOfPrefix(state, operation, { from: from.revision, hints })
    : changesOfKey(state, operation, from.revision);
  for (const entry of changes) {
    if (entry === undefined) {
      yield;
      continue;
    }
    if (page.entries.length >= limit || bytes >= pageBytesMax) {
      const position = { revision: entry.revision, skip: reached?.revision === entry.revision ? reached.skip : 0 };
      return { ...page, next: formatPositions(new Map([[state.partition, position]]), partitionCount) };
    }
    reached = positionAfter(reached, entry);
    if (entry.revision === from.revision && reached.skip <= from.skip) continue;
    page.entries.push(entry);
    bytes += entryBytes(entry);
  }
  return page;
}

/** Yields history entries, and `undefined` wherever the work may pause. */
type Entries = Generator<HistoryEntry | void, void, undefined>;

/** Follows the key's own chain, so the cost does not depend on the changes of other keys. */
function* changesOfKey(state: StateMachine, { key, sinceMs = 0 }: HistoryOperation, from: number): Entries {
  const reader = new HistoryReader(state);
  const { floors } = state.values.history;
  let revision = Math.max(from, floors.of(key, false).oldestRevision);
  for (let version = yield* reader.versionAt(key, revision); ; yield) {
    if (version !== null && floors.hides(key, version.modRevision)) {
      if (version.stamp.wallMs >= sinceMs && version.modRevision <= from) yield baselineEntry(state, key, version);
      return;
    }
    const change =
      version === null ? reader.deletionBefore(key, revision) : reader.change(key, version.modRevision, version);
    if (change === null || change.wallMs < sinceMs) return;
    yield entryOf(state, { change, version });
    version = change.previous;
    revision = change.revision - 1;
  }
}

function* changesOfPrefix(
  state: StateMachine,
  operation: HistoryOperation & Narrowed,
  { from, hints }: { readonly from: number; readonly hints: SuccessorHints | undefined },
): Entries {
  const isListed = (key: string): boolean => key.startsWith(operation.key) && isWithin(key, operation);
  const reader = new HistoryReader(state);
  /** For each key that was listed, the version that its next entry wrote. */
  const versions: Map<string, RegisterVersion | null> = new Map();
  const { within = [operation.key], sinceMs = 0, afterRevisions } = operation;
  const end = { prefixes: within, sinceMs, after: afterRevisions?.[state.partition] ?? 0 };
  for (const changes of reader.changesDescending(isListed, from, end)) {
    for (const change of changes) {
      const { key, revision, previous } = change;
      const known = versions.get(key);
      const version =
        known === undefined
          ? yield* reader.versionWrittenBy(change, hints?.get(state.partition, key, revision))
          : known;
      versions.set(key, reader.completed(change, version).previous);
      if (previous !== null) hints?.set(state.partition, key, { revision: previous.modRevision, successor: revision });
      yield entryOf(state, { change, version });
    }
    yield;
  }
}

function entryOf({ partition, header }: StateMachine, { change, version }: HistoryEvent): HistoryEntry {
  const { key, revision, wallMs: timeMs, writer, note, deletedAs } = change;
  const region = change.region ?? (writer === null ? null : (header.replicaRegions.get(writer) ?? null));
  const stamp = deletedAs ?? version?.stamp;
  return {
    key,
    revision,
    partition,
    timeMs,
    region,
    author: note?.author ?? null,
    message: note?.message ?? null,
    value: version?.value?.slice() ?? null,
    version: stamp === undefined ? '' : stampToText(stamp),
    ...(version?.flags !== undefined && { flags: version.flags }),
    ...deadlineField(version?.expiresAtMs),
    deleted: deletedAs !== null,
    ...(change.isExpiry === true && { expired: true }),
    purged: version?.value === null,
    baseline: false,
  };
}

function baselineEntry(state: StateMachine, key: string, version: RegisterVersion): HistoryEntry {
  const { modRevision: revision, stamp } = version;
  const current = state.values.read(key);
  const isCurrent = current !== null && equalStamps(valueVersion(current.value), stamp);
  const change = {
    key,
    revision,
    wallMs: stamp.wallMs,
    region: null,
    writer: null,
    note: isCurrent ? (current.attributes?.note ?? null) : null,
    deletedAs: null,
    previous: null,
  };
  return { ...entryOf(state, { change, version }), baseline: true };
}

const conflictsPerStep = 256;

/** The ledger is small, so it needs no index by key. */
function* hasConflicts(state: StateMachine, key: string): Steps<boolean> {
  for (let below = state.header.conflicts.next; below > state.header.conflicts.first; yield) {
    const end = below - conflictsPerStep;
    for (const { number, record } of state.conflictsBelow(below)) {
      if (number < end) break;
      if (conflictKey(record) === key) return true;
    }
    below = end;
  }
  return false;
}
