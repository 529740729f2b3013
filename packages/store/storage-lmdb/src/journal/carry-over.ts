import { compareText } from '@skerry/base';
import type { StorageWrite } from '@skerry/replica';
import { commitGroup } from '../environment.ts';
import {
  formatVersion,
  formatWithoutJournal,
  readIdentityRecord,
  writeIdentityFile,
  writeIdentityRecord,
} from '../identity.ts';
import type { OpenFolder } from '../open-folder.ts';
import { encodeBatch, encodeCompressing, type EncodedBatch } from '../record.ts';
import { decodeJournalBatch, writesOf } from './batch.ts';
import { FolderDisk } from './disk.ts';
import { emptyRuns } from './format-7.ts';
import { encodeFilePage, pageBytes } from './format.ts';
import { makeJournal, readJournal } from './journal.ts';
import { encodeJournalState, newJournalState, readJournalState, type JournalState } from './state.ts';

/** The size of an empty journal file: one header page and one page for the end record. */
const emptyFileBytes = 2 * pageBytes;

type Folder = Pick<OpenFolder, 'folder' | 'environment' | 'identity'>;

/**
 * Creates an empty journal if the directory has none. After a crash between any two steps, the next open resumes from
 * there. Versions without journal support read the identity file first. That file therefore gets the new format number
 * before the journal accepts a batch, and so before any record is compressed.
 */
export async function ensureJournal(
  { folder, environment, identity }: Folder,
  fileBytes: number,
): Promise<JournalState> {
  if (identity.formatVersion === formatWithoutJournal) await emptyRuns(environment);
  const there = readJournalState(environment);
  const state = there ?? newJournalState();
  // Create the journal before the format changes, so that the directory stays as it was if the disk is full.
  if (there === null) await makeJournal({ disk: new FolderDisk(folder), state, fileBytes });
  // The identity file changes before the database. The `--downgrade` of releases up to 0.5 changed it last.
  if (identity.formatVersion !== formatVersion) writeIdentityFile(folder, { ...identity, formatVersion });
  if (readIdentityRecord(environment)?.formatVersion !== formatVersion)
    writeIdentityRecord(environment, { ...identity, formatVersion });
  if (there === null) await commitGroup(environment, [encodeJournalState(state)]);
  return state;
}

/**
 * Replaces the journal with one small empty file. `store` must commit `writes`, which are in key order, to the tree in one atomic step,
 * and await `beforeCommit` before that step.
 */
export async function carryOverJournal(
  { folder, environment, identity }: Folder,
  store: (writes: EncodedBatch, beforeCommit: () => Promise<void>) => Promise<void>,
): Promise<void> {
  const state = readJournalState(environment);
  if (state === null) return store(encodeBatch([]), async () => {});
  const disk = new FolderDisk(folder);
  const newest = new Map<string, StorageWrite>();
  for (const content of (await readJournal(disk, state)).flatMap(({ batches }) => batches))
    for (const write of writesOf(decodeJournalBatch(content))) newest.set(write.key, write);
  const encode = identity.formatVersion === formatVersion ? encodeCompressing : encodeBatch;
  const records = encode([...newest.values()].sort((a, b) => compareText(a.key, b.key)));
  const files = await disk.list();
  const first = Math.max(...files) + 1;
  // The storage's own records come first.
  const own = encodeJournalState({ ...state, first });
  const writes = {
    keys: [...own.keys, ...records.keys],
    values: [...own.values, ...records.values],
    bytes: own.bytes + records.bytes,
  };
  const firstPage = encodeFilePage({ journal: state.journal, file: first }, emptyFileBytes);
  await store(writes, () => disk.create(first, firstPage, emptyFileBytes));
  for (const file of files) await disk.remove(file);
  // `list` syncs the directory. The deleted files must not reappear after LMDB stops referring to the journal.
  await disk.list();
}
