import { type Stats, watch, type FSWatcher } from 'node:fs';
import { dirname } from 'node:path';
import {
  contentOrNull,
  fingerprintOf,
  forEachInSlices,
  isUnchanged,
  lstatOrNull,
  namesIn,
  targetOrNull,
  type Disk,
  type Fingerprint,
} from './disk.ts';
import { digestOf, directoriesOf, isDirectoryPath, isSameContent, type FileSet } from './file-set.ts';
import type { Permissions } from './permissions.ts';

/** The most directories to watch. The operating system limits file watches, and the application needs some too. */
const directoriesMax = 1_000;

export interface TreeContext {
  readonly disk: Disk;
  readonly permissions: Permissions;
}

/** The first difference between a version's directory and its files. */
export interface Damage {
  /** The path within the version. It is empty for the directory itself. */
  readonly path: string;
  readonly kind: 'is missing' | 'was replaced' | 'was edited' | 'has other permissions';
}

const parallelSyncsMax = 4;
/** A routine check examines this many files and directories, unless there is a sign of a change. */
const sampleSize = 250;

/** The directory of one version. The agent never changes the content of its files; a repair writes another directory. */
export class VersionTree {
  /** The name ends with the digest of the files and a random suffix. */
  readonly name: string;
  /** The absolute path. The volume layout moves a directory when it switches to it. */
  root: string;
  readonly #context: TreeContext;
  /** The expected files. For a directory of an earlier process, this is null until the agent receives them. */
  #files: FileSet | null = null;
  #directories: readonly string[] = [];
  /** The directories, followed by the files. */
  #entries: readonly string[] = [];
  /** The index of the entry with which the next sample starts. */
  #sampleStart = 0;
  readonly #hint = new ChangeHint();
  /** The files that had the right content when they were last read. */
  readonly #verified = new Map<string, Fingerprint | null>();

  constructor(name: string, root: string, context: TreeContext) {
    this.name = name;
    this.root = root;
    this.#context = context;
  }

  get digest(): string {
    return this.name.slice(this.name.lastIndexOf('.') + 1).split('-')[0] ?? '';
  }

  get files(): FileSet | null {
    return this.#files;
  }

  /** Sets the files that the directory should hold. Their digest must be the one in the directory's name. */
  expect(files: FileSet): void {
    if (this.#files === null) {
      this.#directories = directoriesOf(files);
      this.#entries = [...this.#directories, ...[...files.keys()].filter((path) => !isDirectoryPath(path))];
    }
    this.#files = files;
  }

  /** Reads the files of an earlier process. Throws unless they have the digest in the name. */
  async read(paths: readonly string[], salt: string | undefined): Promise<FileSet> {
    const files = await this.readAsFound(paths);
    if (digestOf(files, salt) !== this.digest) throw new Error(`a file in ${this.root} was edited`);
    this.expect(files);
    return files;
  }

  async readAsFound(paths: readonly string[]): Promise<FileSet> {
    const files = new Map<string, Uint8Array>();
    await forEachInSlices(paths, (path) => {
      const content = isDirectoryPath(path) ? new Uint8Array() : contentOrNull(this.pathOf(path));
      if (content === null) throw new Error(`${this.pathOf(path)} is missing or unreadable`);
      files.set(path, content);
    });
    return files;
  }

  /**
   * Creates the directory. A file that one of `sources` holds intact becomes a hard link. The entries that others added to
   * `predecessor`, an earlier directory of the same files, are carried over.
   */
  async write(files: FileSet, sources: readonly VersionTree[], predecessor: VersionTree | null): Promise<void> {
    const { disk, permissions } = this.#context;
    this.expect(files);
    const unsynced = this.#directories.map((path) => this.pathOf(path));
    await forEachInSlices(unsynced, (path) => permissions.createDirectory(path));
    await forEachInSlices(files, ([path, content]) => {
      if (isDirectoryPath(path) || sources.some((source) => this.#link(source, path, content))) return;
      permissions.createFile(this.pathOf(path), path, content);
      unsynced.push(this.pathOf(path));
    });
    if (predecessor !== null) await this.#carryOver(predecessor);
    unsynced.push(dirname(this.root));
    while (unsynced.length > 0) await Promise.all(unsynced.splice(0, parallelSyncsMax).map((path) => disk.sync(path)));
  }

  /** Compares the directory with its files. It reads only the files whose metadata changed since the last call. */
  damage(): Promise<Damage | null> {
    return this.#firstDamage(this.#entries);
  }

  /** Like `damage`, for a check that repeats. While a large version shows no sign of a change, each call examines the next part of it. */
  async routineDamage(): Promise<Damage | null> {
    if (this.#entries.length <= sampleSize) return this.damage();
    let entries = this.#entries;
    if (this.#hint.isQuiet) {
      entries = entries.slice(this.#sampleStart, this.#sampleStart + sampleSize);
      this.#sampleStart = entries.length < sampleSize ? 0 : this.#sampleStart + sampleSize;
    } else this.#hint.restart(this.#directories.map((path) => this.pathOf(path)));
    const damage = await this.#firstDamage(entries);
    if (damage !== null) this.#hint.stop();
    return damage;
  }

  close(): void {
    this.#hint.stop();
  }

  /** True if the file at `path` has `content`, both on disk and in the expected files. `stats` is its metadata. */
  holds(path: string, content: Uint8Array, stats: Stats): boolean {
    if (!this.#mayHold(path, content) || stats.size !== content.length) return false;
    if (isUnchanged(this.#verified.get(path), stats)) return true;
    const fingerprint = fingerprintOf(stats);
    if (contentOrNull(this.pathOf(path), stats)?.equals(content) !== true) return false;
    if (this.#files !== null) this.#verified.set(path, fingerprint);
    return true;
  }

  pathOf(path: string): string {
    return path === '' ? this.root : `${this.root}/${path}`;
  }

  #mayHold(path: string, content: Uint8Array): boolean {
    return this.#files === null || isSameContent(this.#files.get(path), content);
  }

  async #firstDamage(entries: readonly string[]): Promise<Damage | null> {
    let first: Damage | null = null;
    await forEachInSlices(entries, (path) => {
      if (first !== null) return;
      const content = path === '' ? undefined : this.#files?.get(path);
      const kind = content === undefined ? this.#directoryDamage(path) : this.#fileDamage(path, content);
      if (kind !== null) first = { path, kind };
    });
    return first;
  }

  #directoryDamage(path: string): Damage['kind'] | null {
    const stats = lstatOrNull(this.pathOf(path));
    if (stats === null) return 'is missing';
    if (!stats.isDirectory()) return 'was replaced';
    return this.#context.permissions.fitsDirectory(stats) ? null : 'has other permissions';
  }

  #fileDamage(path: string, content: Uint8Array): Damage['kind'] | null {
    const stats = lstatOrNull(this.pathOf(path));
    if (stats === null) return 'is missing';
    if (!stats.isFile()) return 'was replaced';
    if (!this.#context.permissions.fitsFile(path, stats)) return 'has other permissions';
    return this.holds(path, content, stats) ? null : 'was edited';
  }

  /** The file is verified after it is linked, so that an edit in between cannot go unnoticed. */
  #link(source: VersionTree, path: string, content: Uint8Array): boolean {
    const { disk } = this.#context;
    if (!source.#mayHold(path, content)) return false;
    try {
      disk.link(source.pathOf(path), this.pathOf(path));
    } catch {
      // The source is gone, or the file system has no hard links, so the caller writes a copy instead. An error with
      // any other cause recurs during that write, and is thrown there.
      return false;
    }
    if (this.#fileDamage(path, content) === null) return true;
    disk.unlink(this.pathOf(path));
    return false;
  }

  async #carryOver(predecessor: VersionTree): Promise<void> {
    const own = new Set([...this.#directories, ...(this.#files?.keys() ?? [])]);
    const directories = this.#directories.filter((path) => lstatOrNull(predecessor.pathOf(path))?.isDirectory());
    // The loop also visits the directories that it appends.
    for (const directory of directories) {
      await forEachInSlices(namesIn(predecessor.pathOf(directory)), (name) => {
        const path = directory === '' ? name : `${directory}/${name}`;
        if (!own.has(path) && this.#copyEntry(predecessor.pathOf(path), this.pathOf(path))) directories.push(path);
      });
    }
  }

  /** Returns true if the entry is a directory, which is created empty. */
  #copyEntry(from: string, to: string): boolean {
    const { disk } = this.#context;
    const stats = lstatOrNull(from);
    if (stats === null) return false;
    if (stats.isDirectory()) {
      disk.mkdir(to, 0o700);
      disk.chmod(to, (stats.mode & 0o7777) | 0o700);
      return true;
    }
    try {
      disk.link(from, to);
    } catch {
      // Linux refuses a hard link to another user's file, so the entry is copied. An unreadable entry is skipped,
      // because it must not prevent the repair.
      const [target, content] = [targetOrNull(from), contentOrNull(from)];
      if (target !== null) disk.symlink(target, to);
      else if (content !== null) disk.create(to, content, stats.mode & 0o777);
    }
    return false;
  }
}

/**
 * Notices changes in directories through the operating system, so that an idle agent need not examine thousands of files. It is
 * only a hint: there is no event for a change through another hard link, or from another host.
 */
class ChangeHint {
  #watchers: FSWatcher[] = [];
  #isQuiet = false;

  /** True if the directories are watched, and nothing has happened in them. */
  get isQuiet(): boolean {
    return this.#isQuiet;
  }

  /** Forgets earlier events, and watches these directories if it can. */
  restart(directories: readonly string[]): void {
    this.stop();
    if (directories.length > directoriesMax) return;
    const stop = (): void => this.stop();
    try {
      for (const path of directories) this.#watchers.push(watch(path, { persistent: false }, stop).on('error', stop));
      this.#isQuiet = true;
    } catch {
      // A directory is missing, or no watch is left. The caller then examines every file.
      stop();
    }
  }

  stop(): void {
    for (const watcher of this.#watchers.splice(0)) watcher.close();
    this.#isQuiet = false;
  }
}
