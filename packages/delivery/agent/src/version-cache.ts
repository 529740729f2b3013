import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { ByteReader, ByteWriter } from '@skerry/base';
import { lockFileName, lockFolder, DirectoryInUseError } from '@skerry/directory-lock';
import { CliError } from '@skerry/processes';
import { isDiskFull, isUnchanged, lstatOrNull, replaceFile, systemDisk, type Disk, type Fingerprint } from './disk.ts';
import type { FileSet } from './file-set.ts';
import type { Log } from './log.ts';
import { applyChanges, encodeChanges } from './spare-copy.ts';
import type { Origin } from './versioned-directory.ts';

/** The last good stored version, as Skerry stores it. Nothing in it derives from a decrypted file. */
export interface CachedVersion extends Origin {
  readonly values: FileSet;
  /** The encryption formats by which the layers were merged. */
  readonly decrypts: readonly string[];
}

export interface CacheOptions {
  /** The path of `--dir`. */
  readonly dir: string;
  readonly log: Log;
  readonly disk?: Disk | undefined;
}

const fileName = 'stored-version';
const magic = 'skerry-agent-cache';
const formatVersion = 1;
const setgid = 0o2000;

/**
 * The directory of `--cache`, which outlives a `--dir` in memory. Its one file is replaced atomically. The file has a line with the format
 * and a checksum, then the origin as JSON, and then the values in the encoding of the spare copy.
 *
 * A failure to write the cache never fails a version. It is logged, and `maintain` retries.
 */
export class VersionCache {
  /** The absolute path of the file. */
  readonly path: string;
  readonly #directory: string;
  readonly #log: Log;
  readonly #disk: Disk;
  #releaseLock: (() => void) | null = null;
  /** The version that the file should hold. Null until this process has a good one. */
  #wanted: CachedVersion | null = null;
  /** The file as this process left it, or null if it does not hold `#wanted`. */
  #written: Fingerprint | null = null;
  /** The last failure to write, until a write succeeds. */
  #problem: string | null = null;

  private constructor(directory: string, { log, disk = systemDisk }: CacheOptions) {
    this.#directory = resolve(directory);
    this.path = join(this.#directory, fileName);
    this.#log = log;
    this.#disk = disk;
  }

  /** Creates and locks the directory. Throws if it overlaps `--dir`, belongs to another agent, or can never hold a cache. */
  static async open(directory: string, options: CacheOptions): Promise<VersionCache> {
    const cache = new VersionCache(directory, options);
    const [own, files] = [join(cache.#directory, '/'), join(resolve(options.dir), '/')];
    if (own.startsWith(files) || files.startsWith(own))
      throw new CliError('--cache and --dir must not contain each other; put --cache on a disk, and --dir in memory');
    try {
      await cache.#ensureLocked();
    } catch (error) {
      const { message } = error as Error;
      if (error instanceof DirectoryInUseError) throw new CliError(`each agent needs its own --cache: ${message}`);
      // A host whose disk has become full or read-only must still start.
      if (!isDiskFull(error) && lstatOrNull(cache.path) === null)
        throw new CliError(`cannot use --cache ${directory}: ${message}; choose a directory that the agent can write`);
    }
    return cache;
  }

  close(): void {
    this.#releaseLock?.();
    this.#releaseLock = null;
  }

  /** When the file was written, or null if there is none. */
  get savedMs(): number | null {
    return lstatOrNull(this.path)?.mtimeMs ?? null;
  }

  /** Returns null if there is no file, and throws if the file cannot be used. */
  read(): CachedVersion | null {
    let descriptor: number;
    try {
      // Opening a named pipe would block the agent, and a link could lead to another agent's cache.
      descriptor = fs.openSync(this.path, fs.constants.O_RDONLY | fs.constants.O_NONBLOCK | fs.constants.O_NOFOLLOW);
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code === 'ENOENT') return null;
      throw new Error(`it cannot be read (${code})`, { cause: error });
    }
    try {
      const problem = trustProblem(fs.fstatSync(descriptor), fs.statSync(this.#directory));
      if (problem !== null) throw new Error(problem);
      return decode(fs.readFileSync(descriptor));
    } finally {
      fs.closeSync(descriptor);
    }
  }

  /** Never rejects. */
  async save(version: CachedVersion): Promise<void> {
    this.#wanted = version;
    this.#written = null;
    await this.maintain();
  }

  /** Writes the file again if the last write failed, or if the file has changed since. Never rejects. */
  async maintain(): Promise<void> {
    const stats = lstatOrNull(this.path);
    if (this.#wanted === null || (stats !== null && isUnchanged(this.#written, stats))) return;
    try {
      await this.#ensureLocked();
      await replaceFile(this.#disk, { path: this.path, draft: `${this.path}.draft` }, encode(this.#wanted));
      await this.#disk.sync(this.#directory);
      this.#written = lstatOrNull(this.path);
      if (this.#problem !== null) this.#log('cache', `the cache ${this.path} is up to date again`);
      this.#problem = null;
    } catch (error) {
      // The code omits the random names of lock files, which would make the same problem look new.
      const { code, message } = error as NodeJS.ErrnoException;
      const problem = error instanceof DirectoryInUseError ? message : (code ?? message);
      const effect = 'until a retry succeeds, a start without Skerry finds an older version or none';
      if (problem !== this.#problem)
        this.#log('problem', `cannot write the cache ${this.path} (${problem}); ${effect}`, { kind: 'cache' });
      this.#problem = problem;
    }
  }

  async #ensureLocked(): Promise<void> {
    if (this.#releaseLock !== null && lstatOrNull(join(this.#directory, lockFileName)) !== null) return;
    this.close();
    if (lstatOrNull(this.#directory) === null) {
      const parent = dirname(this.#directory);
      fs.mkdirSync(parent, { recursive: true });
      this.#disk.mkdir(this.#directory, 0o700);
      await this.#disk.sync(parent);
    }
    this.#releaseLock = lockFolder(this.#directory);
  }
}

/** A user who can write the cache can choose the application's environment, and so run code as the application. */
function trustProblem(file: fs.Stats, directory: fs.Stats): string | null {
  if (!file.isFile()) return 'it is not a regular file';
  if (file.uid !== 0 && file.uid !== process.geteuid?.()) return `it belongs to another user (${file.uid})`;
  // A pod's `fsGroup` sets this bit on a volume's directories, and lets the group write its files.
  const forbidden = (directory.mode & setgid) === 0 ? 0o022 : 0o002;
  return (file.mode & forbidden) === 0 ? null : 'other users can write it; if you trust it, give it the mode 600';
}

function headOf(body: Uint8Array): string {
  return `${magic} ${formatVersion} ${createHash('sha256').update(body).digest('hex')}\n`;
}

function encode({ values, prefix, layers, home, memory, decrypts }: CachedVersion): Buffer {
  const origin = new ByteWriter().text(JSON.stringify({ prefix, layers, home, memory, decrypts })).finish();
  const body = Buffer.concat([origin, encodeChanges(new Map(), values)]);
  return Buffer.concat([Buffer.from(headOf(body)), body]);
}

function decode(content: Buffer): CachedVersion {
  const bodyStart = content.indexOf('\n') + 1;
  const [head, body] = [content.toString('latin1', 0, bodyStart), content.subarray(bodyStart)];
  const [name, version] = head.split(' ', 2);
  if (name === magic && Number(version) > formatVersion) throw new Error('it was written by a later release');
  if (head !== headOf(body)) throw new Error('it is damaged');
  const reader = new ByteReader(body);
  const origin = JSON.parse(reader.text()) as Omit<CachedVersion, 'values'>;
  const values = new Map<string, Uint8Array>();
  applyChanges(reader, values);
  return { ...origin, values };
}
