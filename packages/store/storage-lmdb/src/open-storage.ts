import {
  mayNeedMigration,
  StorageFailedError,
  storedFacts,
  type StorageEvents,
  type StorageReader,
} from '@skerry/replica';
import { diskSpaceSync } from './disk-space.ts';
import { defaultGroupCommitLimits, type GroupCommitLimits } from './group-commit.ts';
import { errorNumber, errorNumberOf } from './environment.ts';
import { FolderWatch } from './folder-watch.ts';
import { noVerifiedKeys } from './guard.ts';
import { formatVersion, formatWithoutJournal, type StorageIdentity } from './identity.ts';
import { ensureJournal } from './journal/carry-over.ts';
import { FolderDisk, OutOfSpaceError } from './journal/disk.ts';
import { Journal } from './journal/journal.ts';
import { JournalStorage } from './journal/journal-storage.ts';
import { LmdbReader } from './lmdb-reader.ts';
import { LmdbStorage, type FolderStorage } from './lmdb-storage.ts';
import { openFolder, type OpenFolder, type OpenFolderOptions } from './open-folder.ts';
import { readOnlyView } from './read-only-view.ts';

export interface OpenStorageOptions extends OpenFolderOptions {
  readonly events: StorageEvents;
  /**
   * With less space than this, the storage reports that it is full but still accepts writes. The default is 2% of the disk
   * up to 256 MiB, but at least 16 MiB and two journal files. With 0, it reports a full disk only when a write fails.
   */
  readonly reserveBytes?: number;
  /** The interval between checks of the free disk space, while there are writes or space is short. Default 1 s. */
  readonly spacePollMs?: number;
  /** The interval between checks that the directory still has the open files, while there are writes. Default 1 s. */
  readonly filePollMs?: number;
  readonly groupCommitLimits?: Partial<GroupCommitLimits>;
  /** The size of each journal file. Default 8 MiB. */
  readonly journalFileBytes?: number;
  /** Called before anything is written, if the directory has data that needs a migration. A rejection leaves it unchanged. */
  readonly beforeMigration?: (data: StorageReader, identity: StorageIdentity) => Promise<void>;
}

const mebibyte = 1_024 * 1_024;
const reserveBytesMin = 16 * mebibyte;
const reserveBytesMax = 256 * mebibyte;
const reserveShare = 0.02;
const defaultSpacePollMs = 1_000;
const defaultFilePollMs = 1_000;
const defaultJournalFileBytes = 8 * mebibyte;

/**
 * Opens or creates the storage in a data directory, and adds a journal if there is none. Throws:
 * - `StorageOpenError`, with a code.
 * - `StorageFailedError` if the disk has no space for the journal.
 * - `StorageCorruptError` if the directory is corrupt. The node must then be rebuilt from its peers: call
 *   `retireFolder`, and open the directory again.
 */
export function openStorage(options: OpenStorageOptions): Promise<FolderStorage> {
  return openFolder(options, async (opened) => {
    await announceMigration(opened, options);
    const fileBytes = options.journalFileBytes ?? defaultJournalFileBytes;
    const state = await ensureJournal(opened, fileBytes).catch(tellingOfRoom(opened, 'for a journal'));
    const disk = new FolderDisk(opened.folder);
    await disk.removeUnfinished();
    const journal = await Journal.open({ disk, state, fileBytes });
    const { onFull, onWaiting, events } = joinFull(options.events);
    const onFailed = (failure: StorageFailedError): void => options.events.onFailed?.(failure);
    const pollMs = options.filePollMs ?? defaultFilePollMs;
    const watch = new FolderWatch({ ...opened, journal: disk, pollMs, onLost: onFailed });
    // The conversion of that format writes records.
    const verified = opened.identity.formatVersion === formatWithoutJournal ? noVerifiedKeys : opened.verified;
    const tree = treeOf(
      { ...opened, verified, identity: { ...opened.identity, formatVersion } },
      { ...options, events },
    );
    const storage = new JournalStorage({
      ...journal,
      tree,
      limits: limitsOf(options),
      space: tree.space,
      onFull,
      onWaiting,
      watch,
      onWrite: () => {
        watch.onWrite();
        tree.onWrite();
      },
      onFailed,
    });
    tree.onSpacePolled = () => storage.reclaimSpace();
    return storage;
  });
}

async function announceMigration(opened: OpenFolder, { beforeMigration }: OpenStorageOptions): Promise<void> {
  // The version only rises, so the database usually decides without the journal.
  if (beforeMigration === undefined || !mayNeedMigration(new LmdbReader(opened.environment, () => {}, null))) return;
  const data = await readOnlyView(opened);
  if (mayNeedMigration(data) && !storedFacts(data, opened.identity.replica).isEmpty)
    await beforeMigration(data, opened.identity);
}

/** Returns the directory's LMDB storage, without the journal. */
export function treeOf(opened: OpenFolder, options: OpenStorageOptions): LmdbStorage {
  return new LmdbStorage({
    ...opened,
    events: options.events,
    reserveBytes: options.reserveBytes ?? Math.max(reserveOf(opened.folder), 2 * (options.journalFileBytes ?? 0)),
    spacePollMs: options.spacePollMs ?? defaultSpacePollMs,
    groupCommitLimits: limitsOf(options),
  });
}

/** Deletes write before they free anything, so a disk that holds more keys needs a larger reserve. */
function reserveOf(folder: string): number {
  const capacityBytes = diskSpaceSync(folder)?.capacityBytes ?? 0;
  return Math.max(reserveBytesMin, Math.min(reserveBytesMax, capacityBytes * reserveShare));
}

function limitsOf({ groupCommitLimits }: OpenStorageOptions): GroupCommitLimits {
  return { ...defaultGroupCommitLimits, ...groupCommitLimits };
}

/** Turns a failed write into an error that says what the space was `wanted` for. */
function tellingOfRoom({ folder }: OpenFolder, wanted: string): (cause: unknown) => never {
  return (cause) => {
    const number = errorNumberOf(cause);
    const isFull = cause instanceof OutOfSpaceError || number === errorNumber.enospc || number === errorNumber.edquot;
    if (!isFull && number === null) throw cause;
    const what = isFull
      ? `does not have enough disk space ${wanted}: free some space`
      : `cannot be written (${(cause as Error).message}): check its disk`;
    throw new StorageFailedError(`${folder} ${what} and try again. No data was lost`, { cause });
  };
}

/**
 * Combines the reports of the tree and the journal. The disk is full while either says so. The journal continues while
 * only the tree waits for space, so writes are stalled only once the journal waits too.
 */
function joinFull(events: StorageEvents): {
  readonly events: StorageEvents;
  readonly onFull: (full: boolean) => void;
  readonly onWaiting: (isWaiting: boolean) => void;
} {
  const state = { isTreeFull: false, isTreeWaiting: false, isJournalFull: false, isJournalWaiting: false };
  let reported = { full: false, isStalled: false };
  const update = (change: Partial<typeof state>): void => {
    const { isTreeFull, isTreeWaiting, isJournalFull, isJournalWaiting } = Object.assign(state, change);
    const [full, isStalled] = [isTreeFull || isJournalFull, isJournalFull || (isJournalWaiting && isTreeWaiting)];
    if (full === reported.full && isStalled === reported.isStalled) return;
    reported = { full, isStalled };
    events.onFull(full, isStalled);
  };
  return {
    events: {
      onFull: (isTreeFull, isTreeWaiting = isTreeFull) => update({ isTreeFull, isTreeWaiting }),
      onCorrupt: (problem) => events.onCorrupt(problem),
    },
    onFull: (isJournalFull) => update({ isJournalFull }),
    onWaiting: (isJournalWaiting) => update({ isJournalWaiting }),
  };
}
