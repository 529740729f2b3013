import { commitGroup } from '../environment.ts';
import {
  formatVersion,
  formatWithoutJournal,
  readIdentityRecord,
  writeIdentityFile,
  writeIdentityRecord,
} from '../identity.ts';
import type { OpenFolder } from '../open-folder.ts';
import { encodeBatch, type EncodedBatch } from '../record.ts';
import { decodeJournalBatch, writesOf } from './batch.ts';
import { FolderDisk } from './disk.ts';
import { emptyRuns } from './format-7.ts';
import { encodeFilePage, pageBytes } from './format.ts';
import { makeJournal, readJournal } from './journal.ts';
import { encodeJournalState, newJournalState, readJournalState, type JournalState } from './state.ts';

/** The approximate size of one transaction. */
const groupBytes = 4 * 1_024 * 1_024;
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

/** Checkpoints the whole journal into LMDB, and replaces the journal with one small empty file. */
export async function checkpointAll({ folder, environment }: Pick<Folder, 'folder' | 'environment'>): Promise<void> {
  const state = readJournalState(environment);
  if (state === null) return;
  const disk = new FolderDisk(folder);
  let group: EncodedBatch[] = [];
  for (const content of (await readJournal(disk, state)).flatMap(({ batches }) => batches)) {
    group.push(encodeBatch([...writesOf(decodeJournalBatch(content))]));
    if (group.reduce((sum, { bytes }) => sum + bytes, 0) < groupBytes) continue;
    await commitGroup(environment, group);
    group = [];
  }
  const files = await disk.list();
  const first = Math.max(...files) + 1;
  await disk.create(first, encodeFilePage({ journal: state.journal, file: first }, emptyFileBytes), emptyFileBytes);
  await commitGroup(environment, [...group, encodeJournalState({ ...state, first })]);
  for (const file of files) await disk.remove(file);
  // `list` syncs the directory. The deleted files must not reappear after LMDB stops referring to the journal.
  await disk.list();
}
