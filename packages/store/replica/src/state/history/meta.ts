import { bool, count, record, text, type Field } from '../encoding/record.ts';

/** The part of the state header that describes a partition's history. */
export interface HistoryMeta {
  /** Counts how often history was switched on or off in this region, so that a late command cannot undo a newer one. */
  generation: number;
  isEnabled: boolean;
  /** The latest revision. It never falls, not even while history is off. */
  revision: number;
  /** The revision at which history was last enabled. Registers that are older report it as their own. */
  baseRevision: number;
  /** The oldest revision at which all keys can be read: the log has every change after it. Some may reach further back (`floors.ts`). */
  oldestRevision: number;
  /** The wall-clock time of `oldestRevision`; 0 if the partition had no data before it. */
  oldestMs: number;
  /** The wall-clock time of `baseRevision`; 0 if it is unknown. */
  baseMs: number;
  /** The front ends may not read below this revision. The native history ignores it. */
  compactedRevision: number;
  /** The revision at which the region continued after its last restore from a backup; 0: it was never restored. */
  restoredRevision: number;
  /** The revision of the latest deletion that has neither a tombstone nor a marker (`removals.ts`). */
  lastRemoval: number;
  /** The size of the log and its index, and the leader's limit for it. */
  bytes: number;
  bytesMax: number;
  /** The first revision and the cluster time of the oldest stored chunk, or of an earlier one, while `bytes` is above 0. */
  firstStored: number;
  firstStoredClusterMs: number;
  /** A scrub is one pass over the log; see `commands.ts`. One is due while `scrubsDone` is below `scrubsWanted`. */
  scrubsDone: number;
  scrubsWanted: number;
  /**
   * The name of the last chunk that the running scrub has processed ('' if none is running), and the last revision that
   * it must process.
   */
  scrubbedTo: string;
  scrubUntil: number;
}

/** A restore skips at least this many revisions, because clients may have seen revisions that the backup does not have. */
export const restoreGap: number = 2 ** 30;

const clockBaseMs = 1_700_000_000_000;
const revisionsPerMsMax = 128;
/** Storage keys hold revisions of 48 bits, so a wrong clock must not use them up. */
const clockRevisionMax = 2 ** 47;

/**
 * A revision that no earlier incarnation of the region can have reached by this time, even one that was restored from
 * the same backup.
 */
export function revisionByClock(wallMs: number): number {
  return Math.min((wallMs - clockBaseMs) * revisionsPerMsMax, clockRevisionMax);
}

type ExtendedMeta = Pick<HistoryMeta, 'baseMs' | 'restoredRevision' | 'lastRemoval'>;
type BaseMeta = Omit<HistoryMeta, keyof ExtendedMeta>;

/** The header stores these after {@link historyMetaLayout}, depending on its version. */
export const extendedMetaLayout: Field<ExtendedMeta> = record<ExtendedMeta>({
  baseMs: count,
  restoredRevision: count,
  lastRemoval: count,
});

export const historyMetaLayout: Field<BaseMeta> = record<BaseMeta>({
  generation: count,
  isEnabled: bool,
  revision: count,
  baseRevision: count,
  oldestRevision: count,
  oldestMs: count,
  compactedRevision: count,
  bytes: count,
  bytesMax: count,
  firstStored: count,
  firstStoredClusterMs: count,
  scrubsDone: count,
  scrubsWanted: count,
  scrubbedTo: text,
  scrubUntil: count,
});

export function emptyHistoryMeta(): HistoryMeta {
  return {
    generation: 0,
    isEnabled: false,
    revision: 0,
    baseRevision: 0,
    oldestRevision: 0,
    oldestMs: 0,
    baseMs: 0,
    compactedRevision: 0,
    restoredRevision: 0,
    lastRemoval: 0,
    bytes: 0,
    bytesMax: 0,
    firstStored: 0,
    firstStoredClusterMs: 0,
    scrubsDone: 0,
    scrubsWanted: 0,
    scrubbedTo: '',
    scrubUntil: 0,
  };
}

/** Requests a scrub of the whole log, and returns its number. A running one has already passed some chunks, so it does not count. */
export function requestScrub(meta: HistoryMeta): number {
  meta.scrubsWanted = meta.scrubsDone + (meta.scrubbedTo === '' ? 1 : 2);
  return meta.scrubsWanted;
}
