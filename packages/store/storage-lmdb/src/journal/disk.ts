import { closeSync, constants, fdatasync, fstatSync, open as openDescriptor, statSync, writev } from 'node:fs';
import { open, readdir, readFile, rename, rm, stat } from 'node:fs/promises';
import { Buffer } from 'node:buffer';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { fileIdOf, overwritten, replaced } from '../file-identity.ts';
import { freeBytes } from '../disk-space.ts';
import { fileNameOf } from './format.ts';

/** The disk is full. Nothing was written, and the operation can be retried. */
export class OutOfSpaceError extends Error {
  override readonly name = 'OutOfSpaceError';
}

/** Access to the files of a journal, by file number. An operation is durable once its promise resolves. */
export interface JournalDisk {
  /** Returns the numbers of the existing files. */
  list(): Promise<readonly number[]>;
  read(file: number): Promise<Buffer>;
  /**
   * Atomically creates or replaces a file of size `bytes`, which contains `page` followed by zeros. Throws
   * {@link OutOfSpaceError} if the disk is full.
   */
  create(file: number, page: Uint8Array, bytes: number): Promise<void>;
  write(file: number, at: number, pieces: readonly Uint8Array[]): Promise<void>;
  /** Removes the file if it exists. */
  remove(file: number): Promise<void>;
  close(): void;
}

/**
 * On Linux, O_DSYNC is reliable, so one call both writes and syncs. On other systems each write is followed by an
 * explicit sync (macOS, for example, leaves the data in the drive's cache).
 */
const syncsOnWrite = process.platform === 'linux';
const writeFlags = constants.O_WRONLY | (syncsOnWrite ? constants.O_DSYNC : 0);
const createFlags = constants.O_WRONLY | constants.O_CREAT | constants.O_TRUNC;
const fillBytes = 256 * 1_024;
const zeros = pageAligned(fillBytes);
const fillsPerWrite = 64;
const writePieces = promisify(writev);
const openToWrite = promisify(openDescriptor);
const sync = promisify(fdatasync);

const noRoom = 'not enough disk space for the journal';
const namePattern = /^journal-(\d+)$/;

/** The start of a write. A file is written only once, so these bytes stay. */
interface Witness {
  readonly at: number;
  readonly bytes: Buffer;
}

const witnessBytes = 32;

/** What a journal file must be like when it is found by its name. */
interface KnownFile {
  /** Null until the file is opened for writing. */
  readonly id: string | null;
  /** The latest write at the time of the last check, and the latest write now. Overwriting the file with an older copy erases them. */
  checked: Witness | null;
  last: Witness | null;
}

export class FolderDisk implements JournalDisk {
  readonly #folder: string;
  /** The descriptors of the files that are open for writing, by file number. */
  readonly #open: Map<number, number> = new Map();
  readonly #known: Map<number, KnownFile> = new Map();
  readonly #folderId: string;

  constructor(folder: string) {
    this.#folder = folder;
    this.#folderId = fileIdOf(statSync(folder, { bigint: true }));
  }

  /** Throws unless the files that were created or written are still found by their names, with what was written. */
  async verify(): Promise<void> {
    for (const [file, known] of Array.from(this.#known)) {
      await verifyFile(this.#path(file), known).catch((error: unknown) => {
        // The journal may itself have removed or replaced the file meanwhile.
        if (this.#known.get(file) === known) throw error;
      });
    }
  }

  async list(): Promise<readonly number[]> {
    // A killed process may have left directory entries that are not yet on disk, so sync them first.
    await this.#syncNames();
    return (await readdir(this.#folder)).flatMap((name) => namePattern.exec(name)?.[1] ?? []).map(Number);
  }

  /** Removes the files that `create` had not finished at a crash. They hold nothing that was acknowledged. */
  async removeUnfinished(): Promise<void> {
    for (const name of await readdir(this.#folder))
      if (/^journal-\d+\.new$/.test(name)) await rm(join(this.#folder, name), { force: true });
  }

  read(file: number): Promise<Buffer> {
    return readFile(this.#path(file));
  }

  async create(file: number, page: Uint8Array, bytes: number): Promise<void> {
    const path = this.#pathToChange(file);
    // Fail early. Each attempt would otherwise fill the disk temporarily, which could make LMDB's writes fail too.
    if ((freeBytes(this.#folder) ?? bytes) < bytes) throw new OutOfSpaceError(noRoom);
    try {
      await makeFile(`${path}.new`, page, bytes);
    } catch (error) {
      await rm(`${path}.new`, { force: true });
      const { code } = error as NodeJS.ErrnoException;
      if (code !== 'ENOSPC' && code !== 'EDQUOT') throw error;
      throw new OutOfSpaceError(noRoom, { cause: error });
    }
    this.#forget(file);
    await rename(`${path}.new`, path);
    this.#known.set(file, { id: null, checked: null, last: null });
    await this.#syncNames();
  }

  /** Writes asynchronously, so that a hung disk does not block the event loop. */
  async write(file: number, at: number, pieces: readonly Uint8Array[]): Promise<void> {
    const descriptor = this.#open.get(file) ?? (await this.#openFile(file));
    await writeAll(descriptor, pieces, at);
    if (!syncsOnWrite) await sync(descriptor);
    const known = this.#known.get(file);
    if (known === undefined || pieces[0] === undefined) return;
    known.last = { at, bytes: Buffer.from(pieces[0].subarray(0, witnessBytes)) };
  }

  async #openFile(file: number): Promise<number> {
    const descriptor = await openToWrite(this.#pathToChange(file), writeFlags);
    this.#open.set(file, descriptor);
    this.#known.set(file, { id: fileIdOf(fstatSync(descriptor, { bigint: true })), checked: null, last: null });
    return descriptor;
  }

  async remove(file: number): Promise<void> {
    this.#forget(file);
    await rm(this.#pathToChange(file), { force: true });
  }

  close(): void {
    for (const file of this.#open.keys()) this.#forget(file);
  }

  async #syncNames(): Promise<void> {
    const folder = await open(this.#folder, 'r');
    try {
      await folder.sync();
    } finally {
      await folder.close();
    }
  }

  #forget(file: number): void {
    this.#known.delete(file);
    const descriptor = this.#open.get(file);
    if (descriptor === undefined) return;
    this.#open.delete(file);
    closeSync(descriptor);
  }

  #path(file: number): string {
    return join(this.#folder, fileNameOf(file));
  }

  /** A directory that has taken the place of this one may belong to another process, so it must stay untouched. */
  #pathToChange(file: number): string {
    if (fileIdOf(statSync(this.#folder, { bigint: true })) !== this.#folderId) throw replaced(this.#folder);
    return this.#path(file);
  }
}

async function verifyFile(path: string, known: KnownFile): Promise<void> {
  const witnesses = [...new Set([known.checked, known.last])].filter((witness) => witness !== null);
  known.checked = known.last;
  const id = fileIdOf(await stat(path, { bigint: true }));
  if (known.id === null) return;
  if (id !== known.id) throw replaced(path);
  const file = await open(path, 'r');
  try {
    for (const { at, bytes } of witnesses) {
      const { buffer, bytesRead } = await file.read(Buffer.alloc(bytes.length), 0, bytes.length, at);
      if (bytesRead < bytes.length || !buffer.equals(bytes)) throw overwritten(path);
    }
  } finally {
    await file.close();
  }
}

async function writeAll(descriptor: number, pieces: readonly Uint8Array[], at: number): Promise<void> {
  const length = pieces.reduce((sum, piece) => sum + piece.length, 0);
  let { bytesWritten: written } = await writePieces(descriptor, pieces, at);
  // After a short write, writing the rest either succeeds or reports the cause.
  const whole = written < length ? Buffer.concat(pieces) : null;
  while (whole !== null && written < length)
    written += (await writePieces(descriptor, [whole.subarray(written)], at + written)).bytesWritten;
}

/**
 * The zeros are written out, so that later writes need no allocation and change no metadata. They bypass the page cache where that is
 * possible: Linux would keep them in large folios, and each later write of one page would have to go through a whole folio.
 */
async function makeFile(path: string, page: Uint8Array, bytes: number): Promise<void> {
  try {
    await fillFile(path, { page, bytes, flags: createFlags | (constants.O_DIRECT ?? 0) });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EINVAL') throw error;
    await fillFile(path, { page, bytes, flags: createFlags });
  }
}

/** Uses few calls: each waits for a turn of the event loop, and an overloaded leader would fill its journal before this file is ready. */
async function fillFile(
  path: string,
  { page, bytes, flags }: { readonly page: Uint8Array; readonly bytes: number; readonly flags: number },
): Promise<void> {
  const file = await open(path, flags, 0o600);
  try {
    const first = pageAligned(page.length);
    first.set(page);
    for (let at = 0; at < bytes;) {
      const pieces = at === 0 ? [first] : [];
      let end = at === 0 ? page.length : at;
      while (end < bytes && pieces.length < fillsPerWrite) {
        const piece = zeros.subarray(0, Math.min(bytes - end, fillBytes));
        pieces.push(piece);
        end += piece.length;
      }
      await writeAll(file.fd, pieces, at);
      at = end;
    }
    await file.sync();
  } finally {
    await file.close();
  }
}

/** Direct I/O needs aligned memory. V8 maps a resizable buffer in whole pages, whereas it takes others from `malloc`. */
function pageAligned(bytes: number): Uint8Array {
  const Resizable = ArrayBuffer as new (bytes: number, options: { readonly maxByteLength: number }) => ArrayBuffer;
  return new Uint8Array(new Resizable(bytes, { maxByteLength: bytes }));
}
