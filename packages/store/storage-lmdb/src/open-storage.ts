import { StorageFailedError, type StorageEvents } from '@skerry/replica';
import { defaultGroupCommitLimits, type GroupCommitLimits } from './group-commit.ts';
import { errorNumber, errorNumberOf } from './environment.ts';
import { FolderWatch } from './folder-watch.ts';
import { formatVersion } from './identity.ts';
import { ensureJournal } from './journal/carry-over.ts';
import { FolderDisk, OutOfSpaceError } from './journal/disk.ts';
import { Journal } from './journal/journal.ts';
import { JournalStorage } from './journal/journal-storage.ts';
import { LmdbStorage, type FolderStorage } from './lmdb-storage.ts';
import { openFolder, type OpenFolder, type OpenFolderOptions } from './open-folder.ts';

export interface OpenStorageOptions extends OpenFolderOptions {
  readonly events: StorageEvents;
  /**
   * With less free space than this, the storage calls `onFull(true)` but still accepts writes. The default is 16 MiB or
   * two journal files, whichever is larger. With 0, it reports a full disk only when a write fails.
   */
  readonly reserveBytes?: number;
  /** The interval between checks of the free disk space. Default 1 s. */
  readonly spacePollMs?: number;
  /** The interval between checks that the directory still has the open files. Default 1 s. */
  readonly filePollMs?: number;
  readonly groupCommitLimits?: Partial<GroupCommitLimits>;
  /** The size of each journal file. Default 8 MiB. */
  readonly journalFileBytes?: number;
}

const mebibyte = 1_024 * 1_024;
const defaultReserveBytes = 16 * mebibyte;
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
    const fileBytes = options.journalFileBytes ?? defaultJournalFileBytes;
    const state = await ensureJournal(opened, fileBytes).catch(tellingOfRoom(opened, 'for a journal'));
    const disk = new FolderDisk(opened.folder);
    await disk.removeUnfinished();
    const journal = await Journal.open({ disk, state, fileBytes });
    const { tellFull, events } = joinFull(options.events);
    const onFailed = (failure: StorageFailedError): void => options.events.onFailed?.(failure);
    const pollMs = options.filePollMs ?? defaultFilePollMs;
    const watch = new FolderWatch({ ...opened, journal: disk, pollMs, onLost: onFailed });
    const tree = treeOf({ ...opened, identity: { ...opened.identity, formatVersion } }, { ...options, events });
    return new JournalStorage({
      ...journal,
      tree,
      limits: limitsOf(options),
      onFull: tellFull,
      watch,
      onFailed,
    });
  });
}

/** Returns the directory's LMDB storage, without the journal. */
export function treeOf(opened: OpenFolder, options: OpenStorageOptions): LmdbStorage {
  return new LmdbStorage({
    ...opened,
    events: options.events,
    reserveBytes: options.reserveBytes ?? Math.max(defaultReserveBytes, 2 * (options.journalFileBytes ?? 0)),
    spacePollMs: options.spacePollMs ?? defaultSpacePollMs,
    groupCommitLimits: limitsOf(options),
  });
}

function limitsOf({ groupCommitLimits }: OpenStorageOptions): GroupCommitLimits {
  return { ...defaultGroupCommitLimits, ...groupCommitLimits };
}

/** Turns a failed write into an error that says what the space was `wanted` for. */
export function tellingOfRoom({ folder }: OpenFolder, wanted: string): (cause: unknown) => never {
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
 * Combines the disk-full reports of the tree and the journal. The disk counts as full while either reports it as full.
 */
function joinFull(events: StorageEvents): {
  readonly events: StorageEvents;
  readonly tellFull: (full: boolean) => void;
} {
  const says = { tree: false, other: false };
  const tell = (part: keyof typeof says, full: boolean): void => {
    const before = says.tree || says.other;
    says[part] = full;
    if (before !== (says.tree || says.other)) events.onFull(full);
  };
  return {
    events: { onFull: (full) => tell('tree', full), onCorrupt: (problem) => events.onCorrupt(problem) },
    tellFull: (full) => tell('other', full),
  };
}
