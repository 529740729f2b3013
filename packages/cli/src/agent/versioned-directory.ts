import { randomBytes } from 'node:crypto';
import { chmod, lstat, mkdir, open, readdir, readFile, readlink, rename, rm, symlink } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { lockFolder, StorageOpenError } from '@skerry/storage-lmdb';
import { CliError } from '../exit-code.ts';
import { digestOf, isDirectoryPath, parentsOf, type FileSet } from './file-set.ts';

export interface DirectoryOptions {
  readonly prefix: string;
  readonly fileMode: number;
}

/** The content of `stored.json`. It lists the paths, because a check or the application may add files to a version. */
interface StoredRecord extends DirectoryOptions {
  readonly version: string;
  readonly paths: readonly string[];
}

/**
 * The files behind `--dir`. For `/srv/shop`, they are:
 *
 *     /srv/shop                          a relative link to the version in use
 *     /srv/.shop.skerry/versions/NAME    a version; NAME is the digest of its files and a random suffix
 *     /srv/.shop.skerry/stored.json      names the last good stored version
 *     /srv/.shop.skerry/reload-pending   exists from before a switch until its reload has succeeded
 *
 * Nothing refers to a version until it is complete, and each step is synced before the next one.
 */
export class VersionedDirectory {
  /** The absolute path of the link. */
  readonly path: string;
  /** The version that the link points to. */
  current: string | null = null;
  /** The last stored version that passed its check. */
  stored: string | null = null;
  isReloadPending = false;
  readonly #statePath: string;
  readonly #options: DirectoryOptions;
  readonly #directoryMode: number;
  /** The version before `current`. It is kept for a reader that resolved the link just before the switch. */
  #previous: string | null = null;
  /** The versions that this process wrote or verified, by digest. */
  readonly #known = new Map<string, string>();
  /** The version of an earlier process whose files were found unchanged. */
  #verified: string | null = null;
  #record: StoredRecord | null = null;
  #unlock: () => void = () => {};

  private constructor(path: string, options: DirectoryOptions) {
    this.path = resolve(path);
    this.#statePath = join(dirname(this.path), `.${basename(this.path)}.skerry`);
    this.#options = options;
    // A class of users that may read the files may also enter the directories.
    const readable = options.fileMode & 0o044;
    this.#directoryMode = 0o700 | readable | (readable >> 2);
  }

  /** Locks the directory against other agents. Throws if the path holds anything that an agent did not create. */
  static async open(path: string, options: DirectoryOptions): Promise<VersionedDirectory> {
    const directory = new VersionedDirectory(path, options);
    try {
      await directory.#load();
      return directory;
    } catch (error) {
      directory.close();
      if (error instanceof CliError) throw error;
      if (error instanceof StorageOpenError) throw new CliError(`another agent manages ${path}: ${error.message}`);
      throw new CliError(`cannot use --dir ${path}: ${(error as Error).message}`);
    }
  }

  async #load(): Promise<void> {
    const current = await this.#linkedVersion();
    await mkdir(this.#state('versions'), { recursive: true });
    this.#unlock = lockFolder(this.#statePath);
    for (const path of [this.#statePath, this.#state('versions')]) await chmod(path, this.#directoryMode);
    await syncDirectory(dirname(this.path));
    this.current = current;
    this.#record = parseRecord(await unlessMissing(readFile(this.#state('stored.json'), 'utf8')));
    this.stored = this.#record?.version ?? null;
    this.isReloadPending = (await unlessMissing(lstat(this.#state('reload-pending')))) !== null;
  }

  async #linkedVersion(): Promise<string | null> {
    const stats = await unlessMissing(lstat(this.path));
    if (stats === null) return null;
    const target = stats.isSymbolicLink() ? await readlink(this.path) : null;
    if (target !== null && target === this.#targetOf(basename(target))) return basename(target);
    const kind = target === null ? (stats.isDirectory() ? 'a directory' : 'a file') : `a link to ${target}`;
    throw new CliError(
      `${this.path} is ${kind}, but the agent must create --dir as its own symbolic link; nothing was changed. ` +
        `Move it away${stats.isDirectory() ? `, or use a path inside it, such as ${join(this.path, 'current')}` : ''}.`,
    );
  }

  close(): void {
    this.#unlock();
  }

  /** Reads the stored version that an earlier process left, if there is one. Throws if it cannot be used. */
  async readStored(): Promise<FileSet | undefined> {
    if (this.#record === null) return undefined;
    const { version, paths, prefix, fileMode } = this.#record;
    if (prefix !== this.#options.prefix) throw new Error(`it holds the prefix ${prefix}`);
    const files = new Map<string, Uint8Array>();
    for (const path of paths)
      files.set(path, isDirectoryPath(path) ? new Uint8Array() : await readFile(join(this.pathOf(version), path)));
    const digest = digestOf(files);
    if (!version.startsWith(digest)) throw new Error(`a file in ${this.pathOf(version)} was edited`);
    this.#verified = version;
    if (fileMode === this.#options.fileMode) this.#known.set(digest, version);
    return files;
  }

  /** Whether the current version is known to have the same files as another, whatever their permissions. */
  hasSameContent(version: string): boolean {
    return this.current === this.#verified && this.current?.split('-')[0] === version.split('-')[0];
  }

  pathOf(version: string): string {
    return this.#state('versions', version);
  }

  /** Returns the version with these files, and writes it if necessary. The paths must have passed `fileSetProblem`. */
  async write(files: FileSet): Promise<string> {
    const digest = digestOf(files);
    const known = this.#known.get(digest);
    if (known !== undefined) return known;
    const version = `${digest}-${randomBytes(4).toString('hex')}`;
    const root = this.pathOf(version);
    const directories = ['', ...new Set([...files.keys()].flatMap(parentsOf))].map((path) => join(root, path));
    try {
      for (const path of directories) {
        await mkdir(path);
        await chmod(path, this.#directoryMode);
      }
      for (const [path, content] of files)
        if (!isDirectoryPath(path)) await writeSynced(join(root, path), content, this.#options.fileMode);
      for (const path of [...directories, this.#state('versions')]) await syncDirectory(path);
    } catch (error) {
      await rm(root, { recursive: true, force: true });
      throw error;
    }
    this.#known.set(digest, version);
    return version;
  }

  async markStored(version: string, files: FileSet): Promise<void> {
    if (version === this.stored) return;
    const record: StoredRecord = { ...this.#options, version, paths: [...files.keys()] };
    await this.#replace(this.#state('stored.json'), (draft) => writeSynced(draft, JSON.stringify(record), 0o600));
    this.stored = version;
  }

  async switchTo(version: string): Promise<void> {
    await this.#replace(this.path, (draft) => symlink(this.#targetOf(version), draft));
    this.#previous = this.current;
    this.current = version;
  }

  async setReloadPending(isPending: boolean): Promise<void> {
    if (isPending === this.isReloadPending) return;
    if (isPending) await this.#replace(this.#state('reload-pending'), (draft) => writeSynced(draft, '', 0o600));
    else await rm(this.#state('reload-pending'), { force: true });
    this.isReloadPending = isPending;
  }

  /** Removes all versions except `wanted` and the current, previous and stored ones. */
  async removeUnused(wanted: string | null = null): Promise<void> {
    const used = new Set([wanted, this.current, this.#previous, this.stored]);
    for (const [digest, version] of this.#known) if (!used.has(version)) this.#known.delete(digest);
    for (const version of await readdir(this.#state('versions')))
      if (!used.has(version)) await rm(this.pathOf(version), { recursive: true, force: true });
  }

  #state(...names: readonly string[]): string {
    return join(this.#statePath, ...names);
  }

  /** The link is relative, so containers can mount its volume at different paths. */
  #targetOf(version: string): string {
    return join(basename(this.#statePath), 'versions', version);
  }

  async #replace(path: string, create: (draft: string) => Promise<void>): Promise<void> {
    const draft = this.#state('draft');
    await rm(draft, { force: true });
    await create(draft);
    await rename(draft, path);
    await syncDirectory(dirname(path));
  }
}

/** A damaged record counts as missing, so that the agent still starts. */
function parseRecord(text: string | null): StoredRecord | null {
  try {
    return JSON.parse(text ?? '') as StoredRecord | null;
  } catch {
    return null;
  }
}

async function unlessMissing<T>(operation: Promise<T>): Promise<T | null> {
  try {
    return await operation;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw error;
  }
}

async function writeSynced(path: string, content: Uint8Array | string, mode: number): Promise<void> {
  const file = await open(path, 'wx', 0o600);
  try {
    await file.writeFile(content);
    // The umask would narrow a mode that is passed to `open`.
    await file.chmod(mode);
    await file.sync();
  } finally {
    await file.close();
  }
}

async function syncDirectory(path: string): Promise<void> {
  const directory = await open(path, 'r');
  try {
    await directory.sync();
  } finally {
    await directory.close();
  }
}
