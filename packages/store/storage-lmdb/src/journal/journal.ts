import { StorageCorruptError } from '@skerry/replica';
import { OutOfSpaceError, type JournalDisk } from './disk.ts';
import {
  contentEnd,
  encodeFilePage,
  encodeRecord,
  fileNameOf,
  pageBytes,
  readJournalFile,
  recordBytes,
  type FoundFile,
} from './format.ts';
import type { JournalState } from './state.ts';

export interface JournalOptions {
  readonly disk: JournalDisk;
  readonly state: JournalState;
  /** The size of each journal file. A file is larger if a single batch needs more. */
  readonly fileBytes: number;
}

interface AppendOptions {
  readonly endsFile?: boolean;
  readonly savesSpace?: boolean;
  readonly mayAddFile?: boolean;
}

interface ReadFile extends FoundFile {
  readonly file: number;
  readonly content: Buffer;
}

/** The batches of a journal file that may not have been checkpointed yet, in the order in which they were appended. */
export interface FileBatches {
  readonly file: number;
  readonly batches: readonly Buffer[];
}

export interface OpenJournal {
  readonly journal: Journal;
  readonly found: readonly FileBatches[];
}

export async function makeJournal({ disk, state, fileBytes }: JournalOptions): Promise<void> {
  for (const file of await checkUnusedFiles(disk)) await disk.remove(file);
  await disk.create(state.first, encodeFilePage({ journal: state.journal, file: state.first }, fileBytes), fileBytes);
}

/**
 * Lists the journal files of a directory whose tree refers to no journal. A crash may have left files that were
 * created but never used. A file with a record means that the tree was rolled back, by an older copy or a damaged meta
 * page. In that case, the function throws {@link StorageCorruptError}.
 */
export async function checkUnusedFiles(disk: JournalDisk): Promise<readonly number[]> {
  const files = await disk.list();
  for (const file of files)
    if (contentEnd(await disk.read(file), pageBytes) > pageBytes)
      throw new StorageCorruptError(
        'the journal has records, but the database predates the journal',
        `data.mdb and ${fileNameOf(file)}`,
      );
  return files;
}

/**
 * Reads the files that are not checkpointed. Throws {@link StorageCorruptError} if acknowledged data is damaged or
 * missing.
 */
export async function readJournal(disk: JournalDisk, state: JournalState): Promise<readonly ReadFile[]> {
  const there = await disk.list();
  const last = Math.max(...there);
  const files: ReadFile[] = [];
  for (let file = state.first; file <= last || files.at(-1)?.isClosed !== false; file++) {
    if (!there.includes(file)) throw missing(file);
    const content = await disk.read(file);
    const found = readJournalFile(content, { journal: state.journal, file });
    // A file that follows an unclosed file was only preallocated, so it must be empty.
    if (files.at(-1)?.isClosed === false && contentEnd(content, pageBytes) > pageBytes) throw unended(file);
    files.push({ ...found, file, content });
  }
  return files;
}

/**
 * The write-ahead log. It stores the submitted batches in order, in files that are written once, sequentially, and
 * removed after they are checkpointed. One record is written at a time, and batches submitted meanwhile share the next
 * record.
 */
export class Journal {
  /** The state at the time when the journal was opened. */
  readonly state: JournalState;
  readonly #options: JournalOptions;
  /** The number of the oldest existing file. */
  #first: number;
  #file: number;
  #fileBytes: number;
  /** The offset of the next record. `#count` is the number of batches that precede it in the file. */
  #at: number;
  #count: number;
  /** The size of the preallocated next file, or 0 if there is none. */
  #nextBytes: number;
  /** The creation of the next file, while it is in progress. */
  #making: Promise<void> | null = null;

  private constructor(options: JournalOptions, files: readonly ReadFile[]) {
    const open = files.findIndex(({ isClosed }) => !isClosed);
    const { file, content, end, batches } = files[open] as ReadFile;
    this.state = options.state;
    this.#options = options;
    this.#first = options.state.first;
    this.#file = file;
    this.#fileBytes = content.length;
    this.#at = end;
    this.#count = batches.length;
    this.#nextBytes = files[open + 1]?.content.length ?? 0;
  }

  /** Opens an existing journal, and returns it with the batches that it contains. */
  static async open(options: JournalOptions): Promise<OpenJournal> {
    const { disk, state } = options;
    const files = await readJournal(disk, state);
    for (const file of await disk.list()) if (file < state.first) await disk.remove(file);
    for (const file of files) await settle(disk, file);
    return { journal: new Journal(options, files), found: files };
  }

  /** The size of a new file, unless a batch needs more. */
  get fileBytes(): number {
    return this.#options.fileBytes;
  }

  /**
   * The approximate disk space of all journal files. It underestimates older files that were enlarged for a large
   * batch.
   */
  get bytes(): number {
    return (this.#file - this.#first) * this.#options.fileBytes + this.#fileBytes + this.#nextBytes;
  }

  /**
   * Writes the payload as one record, syncs it, and returns its file number. Throws `OutOfSpaceError` if the disk is
   * full and nothing was written. After any other error, the state of the disk is unknown. Calls must not overlap.
   * - `endsFile`: the record starts the next file, if that exists already.
   * - `savesSpace`: the next file is not created in advance while an older one waits for its checkpoint.
   * - `mayAddFile`: if false, a record that needs a new file fails as on a full disk.
   */
  async append(
    payload: readonly Uint8Array[],
    { endsFile = false, savesSpace = false, mayAddFile = true }: AppendOptions = {},
  ): Promise<number> {
    const bytes = recordBytes(payload.reduce((sum, { length }) => sum + length, 0));
    const endsEarly = endsFile && this.#nextBytes >= bytes + 2 * pageBytes;
    const endsFull = this.#at + bytes + pageBytes > this.#fileBytes;
    if (endsFull && !mayAddFile && this.#nextBytes === 0)
      throw new OutOfSpaceError('the next journal file must wait for a checkpoint');
    if (endsEarly || endsFull) await this.#goOn(bytes);
    await this.#write('batch', this.#count + 1, payload);
    this.#count++;
    this.#at += bytes;
    // Create the next file in advance. If the disk is full, the append that needs the file reports the error.
    if (this.#at > this.#fileBytes / 4 && !(savesSpace && this.#first < this.#file)) void this.prepareNext();
    return this.#file;
  }

  /** Creates the next file, and returns whether it exists now. */
  prepareNext(): Promise<boolean> {
    return this.#makeNext(0).then(
      () => true,
      () => false,
    );
  }

  /** Removes the files up to `last`, which have been durably checkpointed. Some of them may contain no batch. */
  async free(last: number): Promise<void> {
    for (; this.#first <= last; this.#first++) await this.#options.disk.remove(this.#first);
  }

  async close(): Promise<void> {
    await this.#making?.catch(() => {});
    this.#options.disk.close();
  }

  /** Closes the current file and switches to the next, which is made large enough for a record of `bytes`. */
  async #goOn(bytes: number): Promise<void> {
    await this.#making?.catch(() => {});
    await this.#makeNext(bytes);
    await this.#write('end', this.#count, []);
    this.#file++;
    this.#fileBytes = this.#nextBytes;
    this.#nextBytes = 0;
    this.#at = pageBytes;
    this.#count = 0;
  }

  #makeNext(recordBytesMin: number): Promise<void> {
    const { disk, state, fileBytes } = this.#options;
    const bytes = Math.max(fileBytes, recordBytesMin + 2 * pageBytes);
    if (this.#nextBytes >= bytes) return Promise.resolve();
    const file = this.#file + 1;
    this.#making ??= disk
      .create(file, encodeFilePage({ journal: state.journal, file }, bytes), bytes)
      .then(() => {
        this.#nextBytes = bytes;
      })
      .finally(() => {
        this.#making = null;
      });
    return this.#making;
  }

  #write(kind: 'batch' | 'end', count: number, payload: readonly Uint8Array[]): Promise<void> {
    const { disk, state } = this.#options;
    const at = this.#at;
    return disk.write(
      this.#file,
      at,
      encodeRecord({ journal: state.journal, file: this.#file }, { kind, at, count }, payload),
    );
  }
}

/**
 * Rewrites the last record of a file, and zeroes any torn write after it. If the previous process was killed, or exited
 * because its sync failed, the record may be in the page cache but not on disk, and a sync alone would not detect that.
 * The record was never acknowledged, but readers will now treat it as durable.
 */
async function settle(disk: JournalDisk, { file, content, last, end }: ReadFile): Promise<void> {
  const dirtyEnd = contentEnd(content, end);
  content.fill(0, end, dirtyEnd);
  await disk.write(file, last, [content.subarray(last, dirtyEnd)]);
}

function missing(file: number): StorageCorruptError {
  return new StorageCorruptError('a journal file is missing', fileNameOf(file));
}

function unended(file: number): StorageCorruptError {
  return new StorageCorruptError(
    `the journal continues in ${fileNameOf(file)}, but the previous file is incomplete`,
    fileNameOf(file - 1),
  );
}
